package kubelet

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Names of the feature gates that change how a kubelet reads its files.
const (
	GatePodLevelResourceManagers = "PodLevelResourceManagers"
	GateExclusiveCPUResize       = "InPlacePodVerticalScalingExclusiveCPUs"
)

// Release is one minor release of the kubelet.
type Release struct {
	Name  string // "1.37"
	Patch string // the patch release that the answers were compared with
}

// Releases returns the known releases, oldest first.
func Releases() (all []Release) {
	for _, r := range release.All() {
		all = append(all, Release{r.String(), r.Patch})
	}
	return all
}

// ParseRelease finds the release in its name or in a version: 1.35, v1.35,
// 1.35.4 and v1.35.4-rc.1+build are all 1.35.
func ParseRelease(version string) (r Release, known bool) {
	m, ok := release.Parse(version)
	for _, r := range release.All() {
		if ok && r.Minor == m {
			return Release{r.String(), r.Patch}, true
		}
	}
	return Release{}, false
}

// CheckGates returns an error for a gate other than [GatePodLevelResourceManagers] and
// [GateExclusiveCPUResize], and for one that is on although the release does not have it.
// The second check is skipped if [ParseRelease] does not know the version.
func CheckGates(version string, gates map[string]bool) error {
	r, known := ParseRelease(version)
	m, _ := release.Parse(r.Name)
	for _, name := range sorted.Keys(gates) {
		gate, ok := release.GateNamed(name)
		switch {
		case !ok:
			return fmt.Errorf("the gate %q is not known", name)
		case known && gates[name] && m < gate.Known:
			return fmt.Errorf("kubelet %s has no gate %s, which was added in %s", r.Name, name, gate.Known)
		}
	}
	return nil
}

// Span is a range of releases, both ends included. An empty From means from
// the first release on, an empty To up to the newest.
type Span struct {
	From, To string
}

// Has reports whether release lies in s.
func (s Span) Has(name string) bool {
	m, ok := release.Parse(name)
	return ok && s.minors().Has(m)
}

func (s Span) String() string { return s.minors().String() }

func (s Span) minors() release.Span {
	from, _ := release.Parse(s.From)
	to, _ := release.Parse(s.To)
	return release.Span{From: from, To: to}
}
