package release

import "slices"

// Gates is a set of feature gates.
type Gates uint8

// The gates that change how some kubelet reads its files.
const (
	PodLevelResourceManagers Gates = 1 << iota
	InPlacePodVerticalScalingExclusiveCPUs
)

// Gate is what is known of one gate.
type Gate struct {
	Gates
	Name string
	// Letter stands for the gate in a Label.
	Letter string
	// Known is the first release that has the gate, Matters the first that reads
	// files differently with it.
	Known, Matters Minor
	// On is the first release in which it is on by default; 0: none so far.
	On Minor
}

var gates = []Gate{
	{PodLevelResourceManagers, "PodLevelResourceManagers", "P", 36, 36, 0},
	{InPlacePodVerticalScalingExclusiveCPUs, "InPlacePodVerticalScalingExclusiveCPUs", "X", 32, 37, 0},
}

// GateNamed returns the gate of that name.
func GateNamed(name string) (g Gate, ok bool) {
	i := slices.IndexFunc(gates, func(g Gate) bool { return g.Name == name })
	if i < 0 {
		return Gate{}, false
	}
	return gates[i], true
}

// Names returns the names of the gates in the set.
func (set Gates) Names() (names []string) {
	for _, g := range gates {
		if set&g.Gates != 0 {
			names = append(names, g.Name)
		}
	}
	return names
}

// Kubelet is the kubelet of one release with some gates on.
type Kubelet struct {
	Release Minor
	Gates   Gates
}

// On reports whether a gate is on.
func (k Kubelet) On(gate Gates) bool { return k.Gates&gate != 0 }

// Changed returns the gates whose setting differs from the default of k's release.
func (k Kubelet) Changed() map[string]bool {
	changed := map[string]bool{}
	for _, g := range gates {
		if on := k.On(g.Gates); on != g.onIn(k.Release) && g.Matters <= k.Release {
			changed[g.Name] = on
		}
	}
	return changed
}

func (g *Gate) onIn(m Minor) bool { return g.On > 0 && g.On <= m }

// Label returns a short name for tables, such as "1.37[PX]". Each letter is a gate that differs from its default.
func (k Kubelet) Label() string {
	letters, changed := "", k.Changed()
	for _, g := range gates {
		if _, ok := changed[g.Name]; ok {
			letters += g.Letter
		}
	}
	if letters == "" {
		return k.Release.String()
	}
	return k.Release.String() + "[" + letters + "]"
}

// Configured returns the kubelet of release m with the gate settings in set. Only the gates in of are taken from
// set. All others keep their defaults.
func Configured(m Minor, of Gates, set map[string]bool) Kubelet {
	k := Kubelet{Release: m}
	for _, g := range gates {
		on, isSet := set[g.Name]
		if !isSet || of&g.Gates == 0 {
			on = g.onIn(m)
		}
		if on && g.Matters <= m {
			k.Gates |= g.Gates
		}
	}
	return k
}

// Settings returns a kubelet of release m for each combination of the gates in of. The default combination comes
// first.
func Settings(m Minor, of Gates) (all []Kubelet) {
	usual := Configured(m, 0, nil).Gates
	for _, g := range gates {
		if g.Matters > m {
			of &^= g.Gates
		}
	}
	// changed runs through all subsets of the bits in of. They are the gates that differ from their default.
	for changed := Gates(0); ; changed = (changed - of) & of {
		all = append(all, Kubelet{m, usual ^ changed})
		if changed == of {
			return all
		}
	}
}
