package config

import (
	"cmp"
	"slices"
)

// IDsPerPodField is the setting for the number of IDs in a pod's user namespace.
const IDsPerPodField = idsPerPod

// GateUserNamespaces is the feature gate without which the kubelet ignores user namespaces.
const GateUserNamespaces = "UserNamespacesSupport"

// IDsPerPod returns the number of IDs that the kubelet expects in each pod's user namespace. isFixed is set if no
// setting changes that number.
func (e Effective) IDsPerPod() (count int64, isFixed bool) {
	if !usesIDsPerPod.Has(e.Release) {
		return idBlock, true
	}
	return cmp.Or(int64(e.setting(idsPerPod).number()), idBlock), false
}

// allIDs is the number of user IDs that Linux has.
const allIDs = 1 << 32

// IDRange is the part of the host's user IDs from which the kubelet takes the IDs of pods.
type IDRange struct{ First, Count int64 }

// End returns the first ID after the range.
func (r IDRange) End() int64 { return r.First + r.Count }

// Contains reports whether id is in the range.
func (r IDRange) Contains(id int64) bool { return r.First <= id && id < r.End() }

// IDRules are what a kubelet demands of its range of user IDs. They follow MakeUserNsManager in pkg/kubelet/userns.
type IDRules struct {
	PerPod, MaxPods int64
	// AvoidsLastID is set if the range must not have the ID 2³² - 1.
	AvoidsLastID bool
}

// IDRules returns the kubelet's rules for its range of user IDs. hasRange is false for a release without such a range. A release
// without a patch number stands for its newest patch.
func (e Effective) IDRules() (rules IDRules, hasRange bool) {
	rules.PerPod, _ = e.IDsPerPod()
	rules.MaxPods = int64(e.PodLimit())
	isOlderThan := func(patch string) bool { return isEarlierPatch(e.Version, patch) }
	rules.AvoidsLastID = avoidsLastID.Has(e.Release) && !slices.ContainsFunc(firstPatchesToAvoidLastID, isOlderThan)
	return rules, hasIDRange.Has(e.Release)
}

// DefaultRange returns the range of a kubelet for which /etc/subuid sets none.
func (rules IDRules) DefaultRange() IDRange {
	r := IDRange{First: rules.PerPod, Count: allIDs - rules.PerPod}
	if rules.AvoidsLastID {
		r.Count -= rules.PerPod
	}
	return r
}

// IDRangeFault says why the kubelet refuses a range of user IDs.
type IDRangeFault int

// The faults of a range.
const (
	IDRangeIsValid   IDRangeFault = iota
	IDRangeUnaligned              // the first ID is 0, or the first ID or the count is not a multiple of the IDs per pod
	IDRangeTooSmall               // maxPods pods do not fit
	IDRangeTooLong                // the range has the ID 2³² - 1
)

// FaultOf returns the first rule that a range breaks.
func (rules IDRules) FaultOf(r IDRange) IDRangeFault {
	switch {
	case r.First < rules.PerPod, r.First%rules.PerPod != 0, r.Count%rules.PerPod != 0:
		return IDRangeUnaligned
	case r.Count/rules.PerPod < rules.MaxPods:
		return IDRangeTooSmall
	case rules.AvoidsLastID && r.End() >= allIDs:
		return IDRangeTooLong
	}
	return IDRangeIsValid
}

// NearestPerPod returns a number of IDs per pod with which the default range is valid. It prefers the smallest one that gives a pod no
// fewer IDs than now. If maxPods is too high for any number, it returns 65536.
func (rules IDRules) NearestPerPod() int64 {
	nearest := int64(idBlock)
	for nearest < rules.PerPod {
		doubled := rules
		doubled.PerPod = 2 * nearest
		if doubled.FaultOf(doubled.DefaultRange()) != IDRangeIsValid {
			break
		}
		nearest = doubled.PerPod
	}
	return nearest
}
