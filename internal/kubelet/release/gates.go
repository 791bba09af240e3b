package release

import "slices"

// Gates is a set of feature gates.
type Gates uint8

// The gates that change how some kubelet reads its files.
const (
	PodLevelResourceManagers Gates = 1 << iota
	InPlacePodVerticalScalingExclusiveCPUs
)

// Gate describes one feature gate.
type Gate struct {
	Gates // the set with only this gate
	Name  string
	// Letter stands for the gate in a Label.
	Letter string
	// Known is the first release that has the gate. Matters is the first release that reads its files differently with it.
	Known, Matters Minor
	// On is the first release in which the gate is on by default, or 0 if there is none yet.
	On Minor
}

var gates = []Gate{
	{PodLevelResourceManagers, "PodLevelResourceManagers", "P", 36, 36, 0},
	{InPlacePodVerticalScalingExclusiveCPUs, "InPlacePodVerticalScalingExclusiveCPUs", "X", 32, 37, 0},
}

// GateNamed returns the feature gate with the given name. It returns false if the gate is not in ckpt's table.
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

// Changed returns the setting, by name, of each feature gate in which k differs from the default of its release. It leaves
// out gates that do not yet affect how that release reads its files.
func (k Kubelet) Changed() map[string]bool {
	changed := map[string]bool{}
	for _, g := range gates {
		isOn, affectsFiles := k.On(g.Gates), g.Matters <= k.Release
		if affectsFiles && isOn != g.onIn(k.Release) {
			changed[g.Name] = isOn
		}
	}
	return changed
}

// onIn reports whether the gate is on by default in release m.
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

// Configured returns the kubelet of release m with the feature gates of a configuration. settings is the configuration's
// featureGates map. Only the gates in relevant are read from settings, and all other gates keep their defaults. A gate
// that does not yet affect how release m reads its files always counts as off.
func Configured(m Minor, relevant Gates, settings map[string]bool) Kubelet {
	k := Kubelet{Release: m}
	for _, g := range gates {
		if affectsFiles := g.Matters <= m; !affectsFiles {
			continue
		}
		isOn := g.onIn(m)
		isRelevant := relevant&g.Gates != 0
		if setting, isSet := settings[g.Name]; isSet && isRelevant {
			isOn = setting
		}
		if isOn {
			k.Gates |= g.Gates
		}
	}
	return k
}

// Settings returns a kubelet of release m for each on/off combination of the relevant feature gates. The default
// combination comes first. Gates that do not yet affect how release m reads its files are not varied.
func Settings(m Minor, relevant Gates) (all []Kubelet) {
	var noSettings map[string]bool
	all = append(all, Configured(m, relevant, noSettings))
	for _, g := range gates {
		isRelevant, affectsFiles := relevant&g.Gates != 0, g.Matters <= m
		if !isRelevant || !affectsFiles {
			continue
		}
		// Repeat each combination so far with this gate flipped.
		for i := range len(all) {
			all = append(all, Kubelet{Release: m, Gates: all[i].Gates ^ g.Gates})
		}
	}
	return all
}
