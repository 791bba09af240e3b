package checkpoint

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
)

// A Kind of event.
type Kind string

const (
	// Missing: there is no file, because this is the first start, or because it was lost.
	// The state starts empty.
	Missing Kind = "missing"
	// Removed: somebody has removed the file while this program ran, and the state starts
	// empty. Without StartEmpty this is ErrRemoved.
	Removed Kind = "removed"
	// Damaged: nothing in the file is as it was written, and the state starts empty.
	Damaged Kind = "damaged"
	// FellBack: the newest version is damaged, and the one before it is used, or else what
	// Options.Export wrote. Lost is what only the newest had.
	FellBack Kind = "fell back"
	// Dropped: the file has something that T has no place for, and that the next Update
	// drops. Another release has written it, or a field has got another name.
	Dropped Kind = "dropped"
	// Imported: Options.Import has read the file, or it has the format State 1. The next
	// Update replaces it.
	Imported Kind = "imported"
)

// An Event is not an error, but an operator should see it.
type Event struct {
	Kind Kind
	Path string   // the file
	Err  error    // what is wrong with a damaged file
	Copy string   // where the file is kept if something in it is lost; empty until an Update replaces it
	Lost []string // members of the file, such as "v2.claims.a.node"

	// Key is the name of the file in its store.
	//
	// Deprecated: Use Path.
	Key string
}

// String returns a line for a log.
func (e Event) String() string {
	text := e.Path + ": " + map[Kind]string{
		Missing:  "there is no file yet, or it was lost: the state starts empty",
		Removed:  "the file was removed while this program ran",
		Damaged:  "the state starts empty",
		FellBack: "the newest version is damaged, the one before it is used",
		Dropped:  "the file has what this program does not know, and an update drops it",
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
		text += ": " + strings.Join(e.Lost[:min(most, len(e.Lost))], ", ")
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
