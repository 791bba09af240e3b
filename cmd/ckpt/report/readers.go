package report

import (
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// readers says which kubelet releases accept a file, refuse it, or ignore parts of it, each as ranges of releases. That
// is with the feature gates that the user gave, or else the defaults.
type readers struct {
	accept, refuse []string
	// gated accept it only with other gates: "1.37 with PodLevelResourceManagers".
	gated []string
	// ignore has the releases that ignore a part of the file, by its name.
	ignore map[string][]string
	newest kubelet.Answer
}

// readersOf sorts the kubelets' answers for a file into release ranges: those that accept it, refuse it, accept it
// only with other feature gates, or ignore a part.
func readersOf(answers []kubelet.Answer) readers {
	r := readers{ignore: map[string][]string{}}
	accepts := func(a kubelet.Answer) bool { return a.Verdict != kubelet.Refused && a.Stops == "" }
	// The first answer of a release is for its defaults, and those after it set more and
	// more gates.
	var last string
	settled := map[string]int{} // release → the fewest gates with which it accepts the file
	gated := map[string][]string{}
	for _, a := range answers {
		fewestGates, acceptedBefore := settled[a.Release]
		needsNoMoreGates := !acceptedBefore || fewestGates == len(a.Gates)
		switch {
		case a.Release != last:
			last, r.newest = a.Release, a
			if !accepts(a) {
				r.refuse = append(r.refuse, a.Release)
				break
			}
			settled[a.Release] = len(a.Gates)
			r.accept = append(r.accept, a.Release)
			for _, name := range ignoredPartNames(a.Lost) {
				r.ignore[name] = append(r.ignore[name], a.Release)
			}
		case accepts(a) && needsNoMoreGates && !slices.Contains(r.accept, a.Release):
			settled[a.Release] = len(a.Gates)
			gated[gateNames(a.Gates)] = append(gated[gateNames(a.Gates)], a.Release)
		}
	}
	for _, gates := range sortedKeys(gated) {
		for _, releases := range startup.ReleaseRanges(gated[gates]) {
			r.gated = append(r.gated, releases+" with "+gates)
		}
	}
	for name, releases := range r.ignore {
		r.ignore[name] = startup.ReleaseRanges(releases)
	}
	r.accept, r.refuse = startup.ReleaseRanges(r.accept), startup.ReleaseRanges(r.refuse)
	return r
}

// gateNames lists feature gates for a sentence, sorted by name. "A and B off" means that A is on and B is off.
func gateNames(gates map[string]bool) string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(gates)) {
		if !gates[name] {
			name += " off"
		}
		names = append(names, name)
	}
	return strings.Join(names, " and ")
}

// ignoredPartNames returns short names for the paths of fields that a kubelet ignores, without duplicates.
func ignoredPartNames(paths []string) (names []string) {
	for _, path := range paths {
		name := ignoredPartName(path)
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// ignoredPartName names, for a sentence, the part of a file that a kubelet ignores, given the path of the field. If the
// path has a field that newer kubelets added, such as podEntries, it returns that. Otherwise it returns "all entries"
// or "part of it".
func ignoredPartName(path string) string {
	fields := strings.FieldsFunc(path, func(r rune) bool { return r == '.' || r == '[' })
	for _, field := range fields {
		switch field {
		case "podEntries", "baselines", "ShareID", "skipNodeOperations", "PodLevelResources", "EmptyDirVolumeLimits":
			return field
		}
	}
	switch path {
	case "entries", "allocationEntries":
		return "all entries"
	}
	return "part of it"
}
