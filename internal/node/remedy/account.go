package remedy

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// WithAccounts returns a copy of c in which each step has its Edit and Effect. They come from the bytes before and after the
// step, so they also show what the step did not set out to do. That takes time, so call it only for a plan that is shown.
func WithAccounts(c Change) Change {
	c.Steps = slices.Clone(c.Steps)
	old := c.Old
	for i := range c.Steps {
		c.Steps[i].setAccount(old)
		if c.Steps[i].mayHideResize {
			c.Steps[i].Effect = append(c.Steps[i].Effect, "if a pod has a pending resize, the kubelet may reject pods when they return")
		}
		old = c.Steps[i].newBytes
	}
	return c
}

const unconfirmedEntries = "no checksum confirms these entries, so any edit of them is kept"

// setAccount sets s.Edit and s.Effect. old is the file before the step.
func (s *Step) setAccount(old []byte) {
	if s.Does == Renew { // its line says that nothing is kept
		return
	}
	if s.original != nil {
		old = s.original
	}
	before, after := readCopies(old, s.file.Kind), readCopies(s.newBytes, s.file.Kind)
	if s.Does == Reseal {
		s.Edit = s.describeEdit(before, after)
		return
	}
	if s.Does == Restore && before.older == nil && diagnosis.HalfMended(s.Undone) != nil {
		before = readCopies(diagnosis.HalfMended(s.Undone), s.file.Kind)
	}
	if s.Does == Salvage && !before.isPartial && !before.confirmed {
		s.Edit = []string{unconfirmedEntries}
	}
	s.Effect = s.describeEffect(before, after)
	if s.Does != Restore {
		return
	}
	switch damage := s.Undone; {
	case damage.Kind == kubelet.KindPair && len(s.Effect) == 0 && len(s.valuesSetBack()) == 0: // decoding hides these changes
		s.Effect = []string{"undo this damage: " + s.file.Cause(*damage)}
	case damage.Kind == kubelet.KindHalves && (before.content == nil || before.older == nil):
		s.Effect = append(s.Effect, "any edit of the damaged copy is lost; ckpt cannot read that copy to show the edit")
	}
}

// describeEffect lists the changes of both copies of the state, apart from those that the step's own line names.
func (s *Step) describeEffect(before, after copies) []string {
	changes := s.compare(before.content, after.content)
	if before.isPartial { // what seems to be new may be in the part that cannot be read
		changes = slices.DeleteFunc(changes, edits.IsAddition)
	}
	isKnown := map[kubelet.Change]bool{}
	for _, c := range changes {
		isKnown[c] = true
	}
	ofOlderCopy := s.compare(before.older, cmp.Or(after.older, withoutNewerFields(after.content)))
	// Only a restoration looks at the older copy. Any other step overwrites it without a word.
	ofOlderCopy = slices.DeleteFunc(ofOlderCopy, func(c kubelet.Change) bool { return isKnown[c] || (s.Does == Restore && s.names(c)) })
	inOlderCopy := func(c kubelet.Change) string { return "in the copy for older kubelets, " + s.file.Planned(c) }
	changes = slices.DeleteFunc(changes, s.names)
	if (s.Does == Rebuild || s.Does == Assign) && before.confirmed {
		changes = slices.DeleteFunc(changes, edits.IsOfTotals) // they follow from the entries
		if s.Does == Rebuild && !hasEntries(before.content) {  // as for a missing file, the step's basis counts the new entries
			changes = nil
		}
	}
	return append(summarise(changes, s.file.Planned), summarise(ofOlderCopy, inOlderCopy)...)
}

func hasEntries(content any) bool {
	for range holdings.Entries(content) {
		return true
	}
	return false
}

// describeEdit lists how a resealed file differs from the part of the earlier file that a checksum confirms.
func (s *Step) describeEdit(before, after copies) []string {
	if before.intact == nil {
		return []string{"ckpt cannot tell what was edited; if you have a copy from before the edit, compare the two with ckpt diff"}
	}
	if !before.confirmed {
		lines := summarise(s.compare(before.intact, withoutNewerFields(after.content)), s.file.Made)
		return append(lines, "ckpt cannot tell what was edited in the fields that only newer kubelets read")
	}
	if changes := s.compare(before.content, after.content); len(changes) > 0 {
		return summarise(changes, s.file.Made)
	}
	return []string{"the content has the same meaning as before"}
}

// compare returns the differences that ckpt diff finds, by entry and without secrets. It returns none if a content is nil.
func (s *Step) compare(before, after any) []kubelet.Change {
	if before == nil || after == nil {
		return nil
	}
	return secret.Changes(s.file.ByEntry(kubelet.Changes(before, after)))
}

// summarise returns a line for each change. The last line of a long list counts the rest.
func summarise(changes []kubelet.Change, describe func(kubelet.Change) string) []string {
	const maxLines = 10
	if len(changes) <= maxLines {
		return collections.MapSlice(changes, describe)
	}
	shown, rest := changes[:maxLines-1], changes[maxLines-1:]
	return append(collections.MapSlice(shown, describe), fmt.Sprintf("and %d more changes", len(rest)))
}
