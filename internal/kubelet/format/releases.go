package format

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// generationOf returns the code that k runs, or nil if it does not know the file.
func generationOf[S any](all []Generation[S], k release.Kubelet) (found *Generation[S]) {
	for i := range all {
		if g := &all[i]; g.Since <= k.Release && (g.Gate == 0 || k.On(g.Gate)) {
			found = g
		}
	}
	return found
}

// writes reports whether kubelets of g write v.
func (g *Generation[S]) writes(v *Version[S]) bool { return g.Writes.Name == v.Name }

// hasWriter reports whether any release writes v.
func (f *File[S]) hasWriter(v *Version[S]) bool {
	return slices.ContainsFunc(f.kind.Generations(), func(g Generation[S]) bool { return g.writes(v) })
}

// WrittenBy returns the version that a kubelet writes, or nil.
func WrittenBy[S any](kind Kind[S], k release.Kubelet) *Version[S] {
	if g := generationOf(kind.Generations(), k); g != nil {
		return g.Writes
	}
	return nil
}

// Readers returns the release ranges that try to read v, as text. unchecked are those that skip the check if the
// stored checksum is 0.
func Readers[S any](k Kind[S], v *Version[S]) (all, unchecked []string) {
	whoTries := func(onlyUnchecked bool) []string {
		isAttempt := func(a Attempt[S]) bool { return a.Version.Name == v.Name && (a.ZeroPasses || !onlyUnchecked) }
		return describeGenerations(k.Generations(), true, func(g *Generation[S]) bool { return slices.ContainsFunc(g.Attempts, isAttempt) })
	}
	return whoTries(false), whoTries(true)
}

// Writers returns the release ranges that write v, as text such as "1.18–1.36".
func Writers[S any](k Kind[S], v *Version[S]) []string {
	return describeGenerations(k.Generations(), false, func(g *Generation[S]) bool { return g.writes(v) })
}

// describeGenerations returns the release ranges of the generations for which does is true, and merges adjacent
// ranges. A range that needs a feature gate gets "with GATE". If strictly is set, a range that needs a gate to be
// off gets "without GATE".
func describeGenerations[S any](all []Generation[S], strictly bool, does func(*Generation[S]) bool) []string {
	words := []string{}
	var open *release.Span
	flush := func() {
		if open != nil {
			words = append(words, open.String())
		}
		open = nil
	}
	for i := range all {
		g := &all[i]
		if !does(g) {
			continue
		}
		span := release.Span{From: g.Since}
		known := release.All()
		if next := slices.IndexFunc(all, func(h Generation[S]) bool { return h.Since > g.Since }); next >= 0 && all[next].Since <= known[len(known)-1].Minor {
			span.To = all[next].Since - 1
		}
		// The same releases with the gate set otherwise.
		twin := slices.IndexFunc(all, func(h Generation[S]) bool { return h.Since == g.Since && h.Gate != g.Gate })
		differs := twin >= 0 && !does(&all[twin])
		switch {
		case differs && g.Gate != 0:
			flush()
			words = append(words, span.String()+" with "+g.Gate.Names()[0])
		case differs && strictly:
			flush()
			words = append(words, span.String()+" without "+all[twin].Gate.Names()[0])
		case open != nil && open.Has(span.From):
		case open != nil && open.To+1 == span.From:
			open.To = span.To
		default:
			flush()
			open = &span
		}
	}
	flush()
	return words
}
