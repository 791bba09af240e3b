package config

import "cmp"

// IDsPerPodField is the setting for the number of IDs in a pod's user namespace. That number is a multiple of IDBlock.
const (
	IDsPerPodField = "userNamespaces.idsPerPod"
	IDBlock        = 1 << 16
)

// IDsPerPod returns the number of IDs that the kubelet expects in each pod's user namespace. isFixed is set if no
// setting changes that number.
func (e Effective) IDsPerPod() (count int64, isFixed bool) {
	if !usesIDsPerPod.Has(e.Release) {
		return IDBlock, true
	}
	return cmp.Or(int64(e.setting(IDsPerPodField).number()), IDBlock), false
}
