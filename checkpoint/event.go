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
	// FellBack means that the newest version is damaged, so the State uses the previous version or the data that Options.Export
	// wrote. By default, the State does so only if the file proves that nothing is lost. With Options.StartEmpty, data that only the
	// newest version had can be lost. Event.Lost then lists that data, as far as it can still be read.
	FellBack Kind = "fell back"
	// Dropped means that the file contains data that T has no field for. The next Update drops that data. Either another release
	// wrote the file, or a field was renamed. After an import, it names the outdated versions that the old program has kept.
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
		FellBack: "the newest version is damaged, so another copy of the value in the file is used",
		Dropped:  "the file contains data that this program does not know, and an update drops that data",
		Imported: "the file of the old program was imported",
	}[e.Kind]
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	if e.Copy != "" {
		text += "; the old file is kept as " + e.Copy
	}
	if len(e.Lost) > 0 {
		text += "; affected members: " + listMembers(e.Lost)
	}
	return text
}

// listMembers returns the first paths of a list for a message.
func listMembers(paths []string) string {
	const most = 20
	text := strings.Join(paths[:min(most, len(paths))], ", ")
	if len(paths) > most {
		text += fmt.Sprintf(" and %d more", len(paths)-most)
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
