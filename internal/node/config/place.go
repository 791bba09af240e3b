package config

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Place is where a field of the configuration is set: in a file or by a flag. The zero Place is neither.
type Place struct {
	File string // the name of the main file or of a drop-in
	Flag string // with its dashes, such as "--cpu-manager-policy"
}

// Split cuts a field such as kubeReserved.cpu into a group and a key within it. A field is not cut if the place is a flag
// for that field alone, as --logging-format is for logging.format.
func (p Place) Split(field string) (group, key string, nested bool) {
	if p.Flag != "" && flagTable().find(strings.TrimPrefix(p.Flag, "--")).field == field {
		return field, "", false
	}
	return strings.Cut(field, ".")
}

// Place returns the flag or file that decides the value of a field. If nothing sets the field, it returns the main
// configuration file, if there is one. field is a name such as cpuManagerPolicy, or a key such as
// featureGates.NodeSwap.
func (s *Source) Place(field string) Place {
	name, key, _ := strings.Cut(field, ".")
	name, _, _ = strings.Cut(name, "[") // without the index of an item, as in reservedMemory[0]
	for _, row := range flagTable() {
		if row.sets(field) && s.Line.setsFlag(row.name, key) {
			return Place{Flag: "--" + row.name}
		}
	}
	for _, f := range slices.Backward(s.DropIns) {
		if f.setsField(name, key) {
			return Place{File: f.Name}
		}
	}
	if s.Main != nil {
		return Place{File: s.Main.Name}
	}
	return Place{}
}

// setsFlag reports whether the line has a flag, named without dashes. If the flag is feature-gates and gate is not
// empty, the flag counts only if it names that gate, because it leaves all other gates as they are.
func (l Line) setsFlag(flag, gate string) bool {
	for _, f := range l.Flags() {
		if f.Name != flag {
			continue
		}
		if flag != "feature-gates" || gate == "" {
			return true
		}
		for pair := range strings.SplitSeq(f.Value, ",") {
			if name, _, _ := strings.Cut(pair, "="); strings.TrimSpace(name) == gate {
				return true
			}
		}
	}
	return false
}

// setsField reports whether a file has a top-level field and, if key is given and the field is a map, that key in it.
func (f *File) setsField(name, key string) bool {
	fields, _ := Fields(f.Bytes) // none, if it is malformed
	if fields[name] == nil {
		return false
	}
	if key == "" {
		return true
	}
	var keys map[string]json.RawMessage
	if err := json.Unmarshal(fields[name], &keys); err != nil {
		return true // the field is not a map
	}
	return keys[key] != nil
}

// GateStatus explains why a release does not accept a feature gate.
type GateStatus struct {
	Nearest string // a similar gate, if no release has this one
	From    string // the release that introduces the gate
	Always  bool   // the gate was removed, and its feature is always on
	// Needs are the disabled gates that a gate or a policy option depends on. Package problem sets it; [StatusOfGate]
	// does not.
	Needs []string
}

// MissingGateDependencies returns the feature gates that gate depends on in a release, and that are off with the
// configured gates.
func MissingGateDependencies(release, gate string, configured map[string]bool) []string {
	state, _ := gateOf(release, gate)
	return slices.DeleteFunc(slices.Clone(state.needs), func(need string) bool { return GateOn(release, need, configured) })
}

// StatusOfGate explains why a release does not have a feature gate. If no release has it, Nearest is the gate that may be meant.
// If it was removed, Always says whether its feature is now always on. Otherwise From is the later version that adds it.
func StatusOfGate(release, gate string) (status GateStatus) {
	states := gateTable()[gate]
	if states == nil {
		known := slices.DeleteFunc(sorted.Keys(gateTable()), func(name string) bool { return !KnowsGate(release, name) })
		status.Nearest = NearestName(gate, known)
		return status
	}
	state, _ := gateOf(release, gate)
	if state.gone {
		status.Always = state.on
		return status
	}
	// state.from is set if a later patch of this release adds the gate. Otherwise a later release does, with the first state.
	status.From = cmp.Or(state.from, states[0].from)
	return status
}
