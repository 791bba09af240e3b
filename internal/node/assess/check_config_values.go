package assess

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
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

// fittingNUMALimit returns a candidate that sets the option max-allowable-numa-nodes to the smallest value that the
// kubelet accepts on this machine: the number of NUMA nodes, but no less than the kubelet's default.
func (co corrector) fittingNUMALimit() candidate {
	limit := max(startup.DefaultMaxNUMANodes, len(co.Node.Machine.Nodes))
	raise := changing(co.edit.setText(numaLimitField, strconv.Itoa(limit)))
	if limit <= admission.MaxNUMANodes {
		return raise
	}
	turnOff := "topologyManagerPolicy to none"
	if co.settings().StaticMemory() {
		turnOff += " and memoryManagerPolicy to None"
	}
	return raise.noting("with " + strconv.Itoa(limit) + " NUMA nodes, the kubelet may hang when it admits a pod, " +
		"because it tries every combination of them. If pods need no NUMA alignment, set " + turnOff + " instead")
}

// correctionsForValue returns the corrections for p.Was, a value of p.Field that the kubelet refuses. The preferred one
// comes first. For most fields, they guess what the operator meant. For reservedMemory and reservedSystemCPUs, they are
// newly computed values.
func (co corrector) correctionsForValue(p problem.Problem) (all []candidate) {
	if strings.HasPrefix(p.Field, "reservedMemory") {
		return co.validMemoryReservations()
	}
	if p.Field == "reservedSystemCPUs" {
		return co.initialCPUReservations(intendedCPUs(p.Was))
	}
	if p.Field == numaLimitField {
		all = append(all, co.fittingNUMALimit())
	}
	if meantField := co.correctMisspeltKey(p.Field); meantField != "" {
		all = append(all, changing(co.edit.remove(p.Field), co.edit.setText(meantField, p.Was)))
	}
	if startup.IsUnreservable(co.Start.Release, p.Field) {
		return append(all, co.reservationRemoval(p.Field))
	}
	if value := correctMistypedValue(p.Field, p.Was); value != "" && value != p.Was {
		all = append(all, changing(co.edit.setText(p.Field, value)))
	}
	all = append(all, co.recordedPolicyEdits(p.Field)...)
	// Removal is also offered for a policy option, which this release may simply lack. ckpt cannot tell whether the node
	// can do without any other setting.
	if group, _, _ := strings.Cut(p.Field, "."); strings.HasSuffix(group, "PolicyOptions") {
		all = append(all, givingUp(co.edit.remove(p.Field)))
	}
	return all
}

// reservationRemoval returns the candidate that removes field, an entry of kubeReserved or systemReserved.
func (co corrector) reservationRemoval(field string) candidate {
	note := "the kubelet can reserve only " + words.And(startup.Reservable(co.Start.Release)...) +
		". If you meant one of these, rename the entry instead of removing it, and check the node again"
	return givingUp(co.edit.remove(field)).noting(note)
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
	for _, valid := range fieldValues[field] {
		if refused != "" && strings.HasPrefix(strings.ToLower(valid), strings.ToLower(refused)) {
			return valid
		}
	}
	group, key, _ := strings.Cut(field, ".")
	isAmountOfBytes := slices.Contains(amountFields, group) && key != "cpu"
	isBooleanOption := strings.HasSuffix(group, "PolicyOptions") && field != numaLimitField
	switch {
	case isAmountOfBytes:
		return correctAmount(refused)
	case isBooleanOption, group == "featureGates":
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
	if unit == "K" { // Kubernetes writes the decimal kilo in lower case, unlike "Ki" and all other units
		unit = "k"
	}
	return number + unit
}

func (co corrector) absentReservedCPUs(p problem.Problem) configFault {
	headline := fmt.Sprintf("%s %s includes %s, which %s", p.Field, p.Was, cpusPhrase(p.CPUs), words.Plural(len(p.CPUs), "is", "are"))
	present := cpulist.Set(p.Better) // the reserved CPUs that are online
	edits := co.edit.reservedCPUEdits(present, present.Size())
	if p.Cause == problem.CPUsOffline {
		bringOnline := changing(commands{co.Scenario}.onlineAction(p.CPUs))
		return fault(headline+" offline", "", append([]candidate{bringOnline}, edits...)...)
	}
	return fault(headline+" not on this machine", "", edits...)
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
	modestAmounts := map[string]string{"cpu": "1", "memory": "1Gi"}
	if modest := modestAmounts[resource]; modest != "" {
		lower := changing(co.edit.setText(field, modest))
		f.corrections = []candidate{lower.noting("any other amount that leaves room for the pods works too" + co.edit.flagsReminder(field))}
	}
	f.corrections = append(f.corrections, givingUp(co.edit.remove(field)))
	return f
}

// plainPunctuation undoes what a word processor or a web page does to a list of CPUs.
var plainPunctuation = strings.NewReplacer("“", "", "”", "", "‘", "", "’", "", "–", "-")

// intendedCPUs returns the CPUs that a malformed list probably stands for. The result is empty if ckpt cannot tell.
func intendedCPUs(list string) cpuset.CPUSet { return cpulist.Set(plainPunctuation.Replace(list)) }

// minReservedCPUs is the smallest reservation that the static policy accepts.
const minReservedCPUs = 1

// initialCPUReservations returns the edits that reserve CPUs for a static policy that has no valid reservation. meant
// are the CPUs that the operator probably wanted to reserve, and may be empty. With a reserved cgroup the kubelet
// refuses reservedSystemCPUs, so the only edit then sets kubeReserved.cpu.
func (co corrector) initialCPUReservations(meant cpuset.CPUSet) []candidate {
	if co.hasReservedCgroup() {
		return []candidate{changing(co.edit.setText("kubeReserved.cpu", "1"))}
	}
	return co.edit.reservedCPUEdits(meant, minReservedCPUs)
}

// validMemoryReservations returns corrections for a reservedMemory that is empty or has an invalid entry. The first is
// the value that memory_manager_state records. The second keeps only the valid entries, and adds 1Gi if they reserve no
// memory. A total that is still wrong is corrected by a later step of the search.
func (co corrector) validMemoryReservations() []candidate {
	usable := co.edit.usableReservations()
	if usable.total("memory") == 0 {
		const oneGi = 1 << 30
		usable = usable.withTotal("memory", oneGi, firstNUMANode(co.Node))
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
