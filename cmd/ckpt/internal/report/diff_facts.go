package report

import (
	"fmt"
	"slices"

	"k8s.io/utils/ptr"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// fact is one labelled value that ckpt diff compares, such as "0-3" for "shared pool: CPUs". An amount of memory
// also has its exact bytes, since its text is rounded. A list of devices has all their IDs, since its text may be shortened.
type fact struct {
	what, value string
	bytes       uint64
	devices     []assignedDevices
}

// containerFacts returns the CPUs, memory, devices and requests of each container as labelled values for a diff.
// A pod with an ambiguous name is labelled with its UID too.
func (h Holdings) containerFacts(ambiguous map[string]bool) (all []fact) {
	for _, c := range h.Holders {
		who := "pod " + c.Pod
		if ambiguous[c.Pod] {
			who += " (UID " + c.UID + ")"
		}
		if c.Container != "" {
			who += ", container " + c.Container
		}
		all = append(all,
			fact{what: who + ": CPUs", value: c.CPUs},
			fact{what: who + ": memory", value: describeMemory(c.Memory)},
			fact{what: who + ": devices", value: describeDevices(c.Devices), devices: c.Devices},
			fact{what: who + ": requests", value: c.describeRequests()})
	}
	return withoutEmptyFacts(all)
}

// nodeFacts returns the shared CPUs, each NUMA node's memory and the registered devices as labelled values for a diff.
func (h Holdings) nodeFacts() (all []fact) {
	all = append(all, fact{what: "shared pool: CPUs", value: h.Shared})
	for _, n := range h.NUMA {
		for name, t := range n.memoryTables {
			what := fmt.Sprintf("NUMA node %d: %s", n.ID, name)
			all = append(all, fact{what: what, value: page.Size(t.TotalMemSize), bytes: t.TotalMemSize})
			if t.SystemReserved > 0 {
				reserved := what + " reserved for the system"
				all = append(all, fact{what: reserved, value: page.Size(t.SystemReserved), bytes: t.SystemReserved})
			}
		}
	}
	for _, d := range h.Plugins {
		all = append(all, fact{what: d.Resource + ": registered devices", value: fmt.Sprint(d.Registered)})
	}
	return withoutEmptyFacts(all)
}

func withoutEmptyFacts(all []fact) []fact {
	return slices.DeleteFunc(all, func(f fact) bool { return f.value == "" })
}

// diffFacts compares the old facts a with the new facts b, which are matched by their labels. It returns a line for
// each fact that was changed, removed or added.
func diffFacts(a, b []fact) (lines []string) {
	byWhat := func(list []fact) map[string]fact {
		m := map[string]fact{}
		for _, f := range list {
			m[f.what] = f
		}
		return m
	}
	old, now := byWhat(a), byWhat(b)
	for _, f := range a {
		if updated, found := now[f.what]; !found {
			lines = append(lines, formatChange(f.what, f.value, ""))
		} else if line := f.describeChange(updated); line != "" {
			lines = append(lines, line)
		}
	}
	for _, f := range b {
		if _, found := old[f.what]; !found {
			lines = append(lines, formatChange(f.what, "", f.value))
		}
	}
	return lines
}

// describeChange returns a line such as "LABEL OLD → NEW", or "" if the fact has not changed. For an amount of memory,
// the line says how much more or less there is.
func (f fact) describeChange(now fact) string {
	isShortened := func(d assignedDevices) bool { return words.IsLong(d.IDs) }
	if slices.ContainsFunc(f.devices, isShortened) || slices.ContainsFunc(now.devices, isShortened) {
		removed, added := devicesOnlyIn(f.devices, now.devices), devicesOnlyIn(now.devices, f.devices)
		if removed == nil && added == nil {
			return ""
		}
		return formatChange(f.what, describeDevices(removed), describeDevices(added)) + " (without those that both have)"
	}
	difference := ""
	if now.bytes > f.bytes {
		difference = ", " + page.Size(now.bytes-f.bytes) + " more"
	} else if now.bytes < f.bytes {
		difference = ", " + page.Size(f.bytes-now.bytes) + " less"
	}
	switch {
	case now.value != f.value:
		return formatChange(f.what, f.value, now.value) + difference
	case difference != "": // rounding hides the change
		return f.what + " " + now.value + difference + " than before"
	}
	return ""
}

// devicesOnlyIn returns the devices in all that others does not have with the same resource, claim and NUMA node.
func devicesOnlyIn(all, others []assignedDevices) (only []assignedDevices) {
	for _, d := range all {
		inOthers := map[string]bool{}
		for _, other := range others {
			if other.Resource == d.Resource && other.Claim == d.Claim && ptr.Equal(other.NUMA, d.NUMA) {
				for _, id := range other.IDs {
					inOthers[id] = true
				}
			}
		}
		d.IDs = slices.DeleteFunc(slices.Clone(d.IDs), func(id string) bool { return inOthers[id] })
		if len(d.IDs) > 0 {
			only = append(only, d)
		}
	}
	return only
}
