package checkpoint

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
)

// Kind says what an [Event] is about.
type Kind string

const (
	// Missing means that there is no file, so the state starts empty. Either this is the first start, or the file was lost.
	Missing Kind = "missing"
	// Removed means that the file was removed while this program was running, so the state starts empty. It is reported only with
	// Options.StartEmpty; otherwise the call fails with ErrRemoved.
	Removed Kind = "removed"
	// Damaged means that no version in the file is intact, so the state starts empty. It is reported only with Options.StartEmpty.
	Damaged Kind = "damaged"
	// FellBack means that the newest version is damaged. The State uses the previous version instead or, failing that, the data that
	// Options.Export wrote. Event.Lost lists the data that only the newest version had.
	FellBack Kind = "fell back"
	// Dropped means that the file contains data that T has no field for. The next Update drops that data. Either another release
	// wrote the file, or a field was renamed.
	Dropped Kind = "dropped"
	// Imported means that Options.Import read the file, or that the file has the earlier format State 1. The next Update rewrites
	// the file in the current format.
	Imported Kind = "imported"
)

// An Event reports something about the file that is not an error, but that an operator should know. See [Options.Observe].
type Event struct {
	Kind Kind
	Path string   // the path of the file
	Err  error    // what is wrong with a damaged file
	Copy string   // the path of a copy of the file before the loss; empty until an Update replaces the file
	Lost []string // the JSON members that are lost, such as "v2.claims.a.node"
}

// String returns a line for a log.
func (e Event) String() string {
	text := e.Path + ": " + map[Kind]string{
		Missing:  "there is no file, so the state starts empty; this is normal at the first use",
		Removed:  "the file was removed while this program was running",
		Damaged:  "the state starts empty",
		FellBack: "the newest version is damaged, so the previous version is used",
		Dropped:  "the file contains data that this program does not know, and an update drops that data",
		Imported: "the file of the old program was imported",
	}[e.Kind]
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	if e.Copy != "" {
		text += "; the old file is kept as " + e.Copy
	}
	const most = 20
	if len(e.Lost) > 0 {
		text += "; affected members: " + strings.Join(e.Lost[:min(most, len(e.Lost))], ", ")
	}
	if len(e.Lost) > most {
		text += fmt.Sprintf(" and %d more", len(e.Lost)-most)
	}
	return text
}

func logEvent(e Event) {
	level := slog.LevelWarn
	if e.Kind == Missing || e.Kind == Imported {
		level = slog.LevelInfo
	}
	slog.Log(context.Background(), level, e.String())
}
