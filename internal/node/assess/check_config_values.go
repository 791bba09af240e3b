package assess

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// fieldValues are the valid values of the fields that have only a few.
var fieldValues = map[string][]string{
	"cpuManagerPolicy":      {config.CPUPolicyNone, config.CPUPolicyStatic},
	"memoryManagerPolicy":   {config.MemoryPolicyNone, config.MemoryPolicyStatic},
	"topologyManagerPolicy": {"none", "best-effort", "restricted", "single-numa-node"},
	"topologyManagerScope":  {"container", "pod"},
}

const numaLimitField = "topologyManagerPolicyOptions.max-allowable-numa-nodes"

// fittingNUMALimit sets numaLimitField to the smallest value that the kubelet accepts on this machine: the number of
// NUMA nodes, but no less than the kubelet's default.
func (co corrector) fittingNUMALimit() candidate {
	limit := max(startup.DefaultMaxNUMANodes, len(co.Node.Machine.Nodes))
	return changing(co.edit.setText(numaLimitField, strconv.Itoa(limit)))
}

// correctionsForValue returns the corrections for a value that the kubelet refuses, in this order: the key or value
// that was probably meant, the policy that the state file records, and removing a policy option. For the limit of NUMA nodes,
// raising it to fit the machine comes first. reservedMemory and reservedSystemCPUs only get newly computed values.
func (co corrector) correctionsForValue(p problem.Problem) (all []candidate) {
	switch {
	case strings.HasPrefix(p.Field, "reservedMemory"):
		return co.validMemoryReservations()
	case p.Field == "reservedSystemCPUs":
		return co.initialCPUReservations(cpulist.Set(typography.Replace(p.Was)))
	case p.Field == numaLimitField:
		all = append(all, co.fittingNUMALimit())
	}
	if key := co.correctMisspeltKey(p.Field); key != "" {
		all = append(all, changing(co.edit.remove(p.Field), co.edit.setText(key, p.Was)))
	}
	if value := correctMistypedValue(p.Field, p.Was); value != "" && value != p.Was {
		all = append(all, changing(co.edit.setText(p.Field, value)))
	}
	all = append(all, co.recordedPolicyEdits(p.Field)...)
	// A release may lack an option. Of other settings, such as a taint or a threshold, nothing shows that the node can
	// do without them.
	if group, _, _ := strings.Cut(p.Field, "."); strings.HasSuffix(group, "PolicyOptions") {
		all = append(all, givingUp(co.edit.remove(p.Field)))
	}
	return all
}

// correctMisspeltKey takes a field of the form GROUP.KEY, and returns it with the key replaced by the most similar one
// that this release knows; "" if the key is valid, or none is similar.
func (co corrector) correctMisspeltKey(field string) string {
	group, key, _ := strings.Cut(field, ".")
	known := startup.KnownKeys(co.Start.Release, group)
	if near := config.NearestName(key, known); near != "" && near != key {
		return group + "." + near
	}
	return ""
}

var (
	// amountFields are the fields whose values are quantities. Elsewhere, a value such as "2m" may be a duration.
	amountFields = []string{"kubeReserved", "systemReserved", "evictionHard", "evictionSoft", "evictionMinimumReclaim", "containerLogMaxSize"}
	// looseAmount is an amount as people write it, such as "400MB" or "1 gib".
	looseAmount = regexp.MustCompile(`(?i)^([0-9]*\.?[0-9]+) ?([kmgt])(i?)b?$`)
	// looseBooleans are the words that YAML takes for booleans, and Go does not.
	looseBooleans = map[string]string{"yes": "true", "on": "true", "no": "false", "off": "false"}
)

// correctMistypedValue returns the valid value that a refused one probably stands for; "" if there is none. It mends
// case, abbreviations and spelling, units such as "400MB", and booleans such as "yes".
func correctMistypedValue(field, refused string) string {
	for _, value := range fieldValues[field] {
		if refused != "" && strings.HasPrefix(strings.ToLower(value), strings.ToLower(refused)) {
			return value
		}
	}
	group, key, _ := strings.Cut(field, ".")
	switch {
	case slices.Contains(amountFields, group) && key != "cpu":
		return correctAmount(refused)
	case strings.HasSuffix(group, "PolicyOptions") && field != numaLimitField, group == "featureGates":
		return looseBooleans[strings.ToLower(refused)]
	}
	return config.NearestName(refused, fieldValues[field])
}

// correctAmount returns the quantity for an amount such as "400MB", or "" if the text is no such amount.
func correctAmount(refused string) string {
	m := looseAmount.FindStringSubmatch(refused)
	if m == nil {
		return ""
	}
	number, prefix, binaryMark := m[1], m[2], m[3] // "1", "g" and "i" for "1 gib"
	unit := strings.ToUpper(prefix) + strings.ToLower(binaryMark)
	if unit == "K" { // a quantity has "Ki", but "k"
		unit = "k"
	}
	return number + unit
}

// reservedCPUsWithCgroup returns the wording and corrections for reservedSystemCPUs together with a reserved cgroup,
// which the kubelet refuses. The corrections remove reservedSystemCPUs, and preferably reserve as many CPUs with
// kubeReserved. The cgroup stays, as other fields may need it.
func (co corrector) reservedCPUsWithCgroup(p problem.Problem) configFault {
	cgroup := "kubeReservedCgroup"
	if co.settings().KubeReservedCgroup == "" {
		cgroup = "systemReservedCgroup"
	}
	f := fault("reservedSystemCPUs cannot be combined with "+cgroup, "")
	remove := co.edit.remove(p.Field)
	if listed, _ := cpulist.Parse(p.Was, machine.MaxCPUs); len(listed) > 0 {
		f.corrections = append(f.corrections, changing(remove, co.edit.setText("kubeReserved.cpu", strconv.Itoa(len(listed)))))
	}
	f.corrections = append(f.corrections, changing(remove))
	return f
}

// absentReservedCPUs returns the wording and corrections for a reservedSystemCPUs with CPUs that are offline, or that
// the machine lacks.
func (co corrector) absentReservedCPUs(p problem.Problem) configFault {
	includes := fmt.Sprintf("%s %s includes %s, which %s", p.Field, p.Was, cpusPhrase(p.CPUs), words.Plural(len(p.CPUs), "is", "are"))
	present := cpulist.Set(p.Better)
	others := co.edit.reservedCPUEdits(present, present.Size())
	if p.Cause == problem.CPUsOffline {
		return fault(includes+" offline", "", append([]candidate{changing(onlineAction(co.Node, p.CPUs))}, others...)...)
	}
	return fault(includes+" not on this machine", "", others...)
}

// overcommitment returns the wording and corrections for a configuration that reserves more of a resource than the
// machine has. reserved and capacity are those two amounts, as they are printed.
func (co corrector) overcommitment(resource, reserved, capacity string) configFault {
	what := resource + " is"
	if resource == "cpu" {
		what = "CPUs are"
	}
	field, amount := co.edit.largestReservation(resource)
	f := fault(fmt.Sprintf("more %s reserved (%s) than the machine has (%s)", what, reserved, capacity), field+" is "+amount)
	if modest := map[string]string{"cpu": "1", "memory": "1Gi"}[resource]; modest != "" {
		f.corrections = []candidate{changing(co.edit.setText(field, modest)).noting("any other amount that leaves room for the pods works too")}
	}
	f.corrections = append(f.corrections, givingUp(co.edit.remove(field)))
	return f
}

// typography undoes what a word processor or a web page does to a list of CPUs.
var typography = strings.NewReplacer("“", "", "”", "", "‘", "", "’", "", "–", "-")

// initialCPUReservations returns the edits that reserve CPUs for a static policy that has no valid reservation. meant
// are the CPUs that the operator probably wanted to reserve, and may be empty. With a reserved cgroup the kubelet
// refuses reservedSystemCPUs, so the only edit then sets kubeReserved.cpu.
func (co corrector) initialCPUReservations(meant cpuset.CPUSet) []candidate {
	if co.hasReservedCgroup() {
		return []candidate{changing(co.edit.setText("kubeReserved.cpu", "1"))}
	}
	return co.edit.reservedCPUEdits(meant, 1)
}

// validMemoryReservations returns corrections for a reservedMemory that is empty or has an invalid entry. The first is
// the value that memory_manager_state records. The second keeps only the valid entries, and adds 1Gi if they reserve no
// memory. A total that is still wrong is corrected by a later step of the search.
func (co corrector) validMemoryReservations() []candidate {
	usable := co.edit.usableReservations()
	if usable.total("memory") == 0 {
		usable = usable.withTotal("memory", 1<<30, firstNUMANode(co.Node))
	}
	return co.edit.reservedMemoryEdits(recordedReservations(co.Node), usable)
}

// recordedPolicyEdits returns a candidate that sets field, cpuManagerPolicy or memoryManagerPolicy, back to the static
// policy if that manager's file was written under it. Otherwise it returns nil.
func (co corrector) recordedPolicyEdits(field string) []candidate {
	for file, policy := range pinningPolicies {
		if policy.field == field && co.Node.Verdict(file).Policy == policy.on {
			return []candidate{changing(co.edit.set(field, policy.on))}
		}
	}
	return nil
}
