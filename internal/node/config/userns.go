package config

import "cmp"

// IDsPerPodField is the setting for the number of IDs in a pod's user namespace.
const IDsPerPodField = idsPerPod

// IDsPerPod returns the number of IDs that the kubelet expects in each pod's user namespace. isFixed is set if no
// setting changes that number.
func (e Effective) IDsPerPod() (count int64, isFixed bool) {
	if !usesIDsPerPod.Has(e.Release) {
		return idBlock, true
	}
	return cmp.Or(int64(e.setting(idsPerPod).number()), idBlock), false
}
