package config

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// gateText has a line for each feature gate that a kubelet since 1.29 knows: those of
// pkg/features/kube_features.go and of the packages that a kubelet is linked with.
//
//go:embed feature_gates.txt
var gateText string

// gateState is a feature gate's maturity, default and dependencies from one release on.
type gateState struct {
	from   string // a release such as 1.33, or the patch to which the gate was backported, such as 1.32.3
	class  Class
	stage  string   // alpha, beta, ga or deprecated
	on     bool     // by default
	locked bool     // to the default
	gone   bool     // the gate has been removed
	needs  []string // gates without which it cannot be on
}

// gateTable returns the history of each gate in gateText: its states, oldest first.
var gateTable = sync.OnceValue(func() map[string][]gateState {
	table := map[string][]gateState{}
	for words := range tableRows(gateText) {
		for _, word := range words[2:] {
			table[words[0]] = append(table[words[0]], parseGateState(word, Class(words[1])))
		}
	}
	return table
})

// dependentGates are the gates that need others in some release, sorted.
var dependentGates = sync.OnceValue(func() (names []string) {
	for name, states := range gateTable() {
		if slices.ContainsFunc(states, func(s gateState) bool { return len(s.needs) > 0 }) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
})

// parseGateState parses one entry of the feature gate table, such as 1.36=beta,on,locked,needs:GATE+GATE or
// 1.37=gone.
func parseGateState(word string, class Class) gateState {
	from, facts, _ := strings.Cut(word, "=")
	s := gateState{from: from, class: class}
	for fact := range strings.SplitSeq(facts, ",") {
		needs, isNeeds := strings.CutPrefix(fact, "needs:")
		switch {
		case isNeeds:
			s.needs = strings.Split(needs, "+")
		case fact == "on", fact == "off":
			s.on = fact == "on"
		case fact == "locked":
			s.locked = true
		case fact == "gone":
			s.gone = true
		default:
			s.stage = fact
		}
	}
	return s
}

// gateOf returns the state of a feature gate in a release, and whether the release has the gate. The release may be a
// full version; without a patch number it stands for its newest patch.
//
// The state says something even if exists is false. For a removed gate, state.gone is set and state.on is its last
// default. If only a later patch of the release adds the gate, state.from is that patch.
func gateOf(release, gate string) (state gateState, exists bool) {
	for _, next := range gateTable()[gate] {
		isReached := kubelet.Span{From: next.from}.Has(release) // a Span ignores patch numbers
		if !isReached {
			continue
		}
		if next.gone && state.on { // a removed gate keeps its last default
			next.on = true
		}
		state, exists = next, !next.gone
	}
	if isEarlierPatch(release, state.from) { // only a later patch of this release adds the gate
		return gateState{from: state.from}, false
	}
	return state, exists
}

// isEarlierPatch reports whether two versions are patches of one release, and a is the older.
func isEarlierPatch(a, b string) bool {
	patchA, okA := release.PatchOf(a)
	patchB, okB := release.PatchOf(b)
	return okA && okB && patchA < patchB && sameRelease(a, b)
}

// sameRelease reports whether two versions have the same major and minor number.
func sameRelease(a, b string) bool {
	onlyReleaseOfB := kubelet.Span{From: b, To: b} // a Span ignores patch numbers
	return onlyReleaseOfB.Has(a)
}

// KnowsGate reports whether the kubelet of a release has a feature gate.
func KnowsGate(release, gate string) bool {
	_, has := gateOf(release, gate)
	return has
}
