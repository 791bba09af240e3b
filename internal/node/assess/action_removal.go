package assess

import (
	"cmp"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// A keyRemoval has the parts of an instruction that removes a key from a map in a file.
type keyRemoval struct {
	// lead is the text before the key. Removals with the same lead share one line.
	lead, key string
	// emptiedMap is the map that has to go too, because it is in a drop-in and has no key left.
	emptiedMap string
	ed         editor
}

// removalText returns one instruction for removals that have the same lead.
func removalText(removals ...*keyRemoval) string {
	var keys []string
	var emptiedMap string
	for _, r := range removals {
		keys = append(keys, r.key)
		emptiedMap = cmp.Or(r.emptiedMap, emptiedMap)
	}
	text := removals[0].lead + words.And(keys...)
	if emptiedMap != "" {
		text += ", and remove " + emptiedMap + " too once it is empty (an empty field erases the keys of earlier files)"
	}
	return text
}

// withRemovalAfter returns a copy of an action that removes a key, with the text for the file as the earlier steps leave it.
func (a Action) withRemovalAfter(earlier []Action) Action {
	var edits []config.Edit
	for _, step := range earlier {
		if step.edit != nil && !step.Instead {
			edits = append(edits, *step.edit)
		}
	}
	removal := *a.removal
	removal.emptiedMap = removal.ed.Node.Source.EmptiedMap(*a.edit, edits, removal.ed.Start.Release)
	a.Text = strings.Replace(a.Text, removalText(a.removal), removalText(&removal), 1) // keep any words before the instruction
	a.removal = &removal
	return a
}
