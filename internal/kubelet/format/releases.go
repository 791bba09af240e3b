package format

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// generationOf returns the generation, a range of releases with the same code, that kubelet k belongs to. That is the
// last one in all that has started by k's release, and whose feature gate, if any, k has on. It returns nil if k does
// not use this kind of file.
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

// WrittenBy returns the version that kubelet k writes, or nil if k does not use this kind of file.
func WrittenBy[S any](kind Kind[S], k release.Kubelet) *Version[S] {
	if g := generationOf(kind.Generations(), k); g != nil {
		return g.Writes
	}
	return nil
}

// Readers returns the release ranges that try to read version v, as text such as "1.18–1.36". unchecked are the ranges
// among them that accept a stored checksum of 0 without checking it.
func Readers[S any](k Kind[S], v *Version[S]) (all, unchecked []string) {
	reads := func(g *Generation[S]) bool {
		return slices.ContainsFunc(g.Attempts, func(a Attempt[S]) bool { return a.Version.Name == v.Name })
	}
	readsUnchecked := func(g *Generation[S]) bool {
		return slices.ContainsFunc(g.Attempts, func(a Attempt[S]) bool { return a.Version.Name == v.Name && a.ZeroPasses })
	}
	const showDisabledGates = true
	all = describeGenerations(k.Generations(), showDisabledGates, reads)
	unchecked = describeGenerations(k.Generations(), showDisabledGates, readsUnchecked)
	return all, unchecked
}

// Writers returns the release ranges that write v, as text such as "1.18–1.36".
func Writers[S any](k Kind[S], v *Version[S]) []string {
	const showDisabledGates = false
	return describeGenerations(k.Generations(), showDisabledGates, func(g *Generation[S]) bool { return g.writes(v) })
}

// describeGenerations returns, as text, the releases of the generations for which include returns true. A generation is
// a range of releases that read a file with the same code. Adjacent ranges are merged into one.
//
// A feature gate can split a release into two generations, which are called twins. If include selects both, the text
// does not name the gate. If it selects only one, the text for the release 1.36 is:
//
//   - "1.36 with GATE" for the twin that has the gate on;
//   - "1.36 without GATE" for the twin that has it off, or just "1.36" if showDisabledGates is false.
func describeGenerations[S any](all []Generation[S], showDisabledGates bool, include func(*Generation[S]) bool) []string {
	ranges := []string{}
	var pending *release.Span // the range that the next generation may still extend
	flush := func() {
		if pending != nil {
			ranges = append(ranges, pending.String())
		}
		pending = nil
	}
	for i := range all {
		g := &all[i]
		if !include(g) {
			continue
		}
		span := g.span(all)
		// The twin is the generation of the same releases with the other setting of a feature gate.
		twin := slices.IndexFunc(all, func(other Generation[S]) bool { return other.Since == g.Since && other.Gate != g.Gate })
		dependsOnGate := twin >= 0 && !include(&all[twin])
		hasGateOn := g.Gate != 0
		isCoveredByTwin := pending != nil && pending.Has(span.From) // both twins are included, and g is the second
		extendsPending := pending != nil && pending.To+1 == span.From
		switch {
		case dependsOnGate && hasGateOn:
			flush()
			ranges = append(ranges, span.String()+" with "+g.Gate.Names()[0])
		case dependsOnGate && showDisabledGates:
			flush()
			ranges = append(ranges, span.String()+" without "+all[twin].Gate.Names()[0])
		case isCoveredByTwin: // there is nothing to add
		case extendsPending:
			pending.To = span.To
		default:
			flush()
			pending = &span
		}
	}
	flush()
	return ranges
}

// span returns the releases of g, which end before the next of all generations starts. The span has no end if no known
// release belongs to a later generation.
func (g *Generation[S]) span(all []Generation[S]) release.Span {
	known := release.All()
	newest := known[len(known)-1].Minor
	next := slices.IndexFunc(all, func(other Generation[S]) bool { return other.Since > g.Since })
	if next < 0 || all[next].Since > newest {
		return release.Span{From: g.Since}
	}
	return release.Span{From: g.Since, To: all[next].Since - 1}
}
