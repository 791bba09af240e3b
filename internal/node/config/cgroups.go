package config

import (
	"cmp"
	"strings"
)

// A ReservedCgroup is a cgroup on which a kubelet can enforce a reservation.
type ReservedCgroup struct {
	// Field is kubeReservedCgroup or systemReservedCgroup, and Name its value.
	Field, Name string
	// Enforcements are the items of enforceNodeAllocatable that make the kubelet use the cgroup.
	Enforcements []string
	// Reservation is the field kubeReserved or systemReserved, and Amounts is its value.
	Reservation string
	Amounts     map[string]string
}

// limit returns the limit for memory or PIDs that the kubelet sets on the cgroup, or "" if it sets none.
func (c ReservedCgroup) limit(resource string) string {
	for _, item := range c.Enforcements {
		if !strings.HasSuffix(item, compressible) {
			return c.Amounts[resource]
		}
	}
	return ""
}

// compressible ends the items of enforceNodeAllocatable that enforce only the reserved CPU.
const compressible = "-compressible"

// ReservedCgroups returns the reserved cgroups that the configuration names, whether or not it enforces them.
func (e Effective) ReservedCgroups() (all []ReservedCgroup) {
	add := func(reservation, name, enforcement string, amounts map[string]string) {
		if name == "" {
			return
		}
		cgroup := ReservedCgroup{Field: reservation + "Cgroup", Name: name, Reservation: reservation, Amounts: amounts}
		for _, item := range e.Enforcements() {
			if item == enforcement || item == enforcement+compressible {
				cgroup.Enforcements = append(cgroup.Enforcements, item)
			}
		}
		all = append(all, cgroup)
	}
	add("systemReserved", e.SystemReservedCgroup, "system-reserved", e.SystemReserved)
	add("kubeReserved", e.KubeReservedCgroup, "kube-reserved", e.KubeReserved)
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

// HasPodCgroups reports whether the kubelet gives each pod a cgroup, which it does unless cgroupsPerQOS is off.
func (e Effective) HasPodCgroups() bool { return isSet(e.setting("cgroupsPerQOS")) }
