package config

import "cmp"

// A ReservedCgroup is a cgroup on which a kubelet can enforce a reservation.
type ReservedCgroup struct {
	// Field is kubeReservedCgroup or systemReservedCgroup, and Name its value.
	Field, Name string
	// Enforcements are the items of enforceNodeAllocatable that make the kubelet use the cgroup.
	Enforcements []string
}

// ReservedCgroups returns the reserved cgroups that the configuration names, whether or not it enforces them.
func (e Effective) ReservedCgroups() (all []ReservedCgroup) {
	add := func(field, name, enforcement string) {
		if name == "" {
			return
		}
		cgroup := ReservedCgroup{Field: field, Name: name}
		for _, item := range e.Enforcements() {
			if item == enforcement || item == enforcement+"-compressible" {
				cgroup.Enforcements = append(cgroup.Enforcements, item)
			}
		}
		all = append(all, cgroup)
	}
	add("systemReservedCgroup", e.SystemReservedCgroup, "system-reserved")
	add("kubeReservedCgroup", e.KubeReservedCgroup, "kube-reserved")
	return all
}

// Enforcements returns the items of enforceNodeAllocatable.
func (e Effective) Enforcements() (items []string) {
	for _, item := range e.setting(enforce).items() {
		if text, isText := item.(string); isText {
			items = append(items, text)
		}
	}
	return items
}

// CgroupDriver returns the configured cgroup driver. isFinal is false if the kubelet asks the container runtime for the
// driver, and so may use another one.
func (e Effective) CgroupDriver() (driver string, isFinal bool) {
	const gate = "KubeletCgroupDriverFromCRI"
	asksRuntime := e.GateOn(gate) || !KnowsGate(e.Release, gate) // a gate is removed once it is always on
	driver = cmp.Or(e.setting("cgroupDriver").text(), "cgroupfs")
	return driver, !asksRuntime
}
