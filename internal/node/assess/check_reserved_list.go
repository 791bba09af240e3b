package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// reservedCPUsWithCgroup returns the wording and corrections for reservedSystemCPUs together with a reserved cgroup, which the
// kubelet refuses. The corrections normally keep the list of CPUs, because the cgroups are often just a distribution's defaults.
// If a cgroup is enforced, or if the user sets one with --set, they replace the list with a count instead.
func (co corrector) reservedCPUsWithCgroup(p problem.Problem) configFault {
	var fields []string
	var clearings []Action
	// Bottlerocket has no setting for the cgroups.
	keepsCgroups := co.Node.Distribution == "Bottlerocket"
	for _, cgroup := range slices.Backward(co.settings().ReservedCgroups()) { // kubeReservedCgroup first
		fields = append(fields, cgroup.Field)
		// Removing the field is not enough, because another file or the distribution may then supply a value.
		clearings = append(clearings, co.edit.set(cgroup.Field, `""`))
		keepsCgroups = keepsCgroups || len(cgroup.Enforcements) > 0 || co.asksAbout(cgroup.Field)
	}
	headline := "reservedSystemCPUs cannot be combined with " + words.And(fields...)
	listed, _ := cpulist.Parse(p.Was, machine.MaxCPUs) // empty if the list is malformed
	if keepsCgroups {
		return fault(headline, "", co.replacementsOfList(listed, "to keep the cgroup")...)
	}

	note := "it is harmless to empty " + words.And(fields...) +
		", because enforceNodeAllocatable does not tell the kubelet to use a reserved cgroup"
	corrections := []candidate{changing(clearings...).noting(note)}
	if len(listed) == 0 {
		for _, c := range co.edit.reservedCPUEdits(intendedCPUs(p.Was), minReservedCPUs) {
			corrections = append(corrections, changing(slices.Concat(clearings, c.actions)...).noting(note))
		}
	}
	// If the CPU file is lost, ckpt fix may be unable to rebuild the entry of a pod that runs on reserved CPUs. Giving up the list
	// can then avoid a loss.
	if co.Node.IntactCPUState() == nil && !co.asksAbout(p.Field) {
		lastResort := co.replacementsOfList(listed, "to spare running pods")[0]
		lastResort.concedes = true
		corrections = append(corrections, lastResort)
	}
	return fault(headline, "", corrections...)
}

// replacementsOfList returns candidates that remove reservedSystemCPUs, whose value is listed. The preferred candidate also
// reserves the same number of CPUs in another way. purpose begins the note for the operator.
func (co corrector) replacementsOfList(listed cpulist.List, purpose string) []candidate {
	const consequence = "The kubelet then chooses the reserved CPUs itself"
	remove := co.edit.remove("reservedSystemCPUs")
	if len(listed) == 0 {
		return []candidate{changing(remove).noting(purpose + ", these steps give up the list of CPUs. " + consequence)}
	}
	note := purpose + ", these steps give up the list " + listed.String() + ". " + consequence
	if co.settings().StaticCPU() {
		note += ", and may give a listed CPU to a pod"
	}
	asCount := append([]Action{remove}, co.reserveCount(len(listed))...)
	return []candidate{changing(asCount...).noting(note), changing(remove).noting(note)}
}

// reserveCount returns the edits after which kubeReserved and systemReserved together reserve count CPUs. It changes
// systemReserved only if that alone is too much. It never sets an amount to zero, because that would starve an enforced cgroup.
func (co corrector) reserveCount(count int) []Action {
	settings := co.settings()
	total := int64(count) * 1000
	kube, system := milliCPUsOf(settings.KubeReserved["cpu"]), milliCPUsOf(settings.SystemReserved["cpu"])
	kubeNeedsAmount := slices.ContainsFunc(emptyReservations(settings), func(c config.ReservedCgroup) bool { return c.Reservation == "kubeReserved" })
	switch {
	case kube+system == total && !kubeNeedsAmount:
		return nil
	case system < total:
		return []Action{co.edit.setMilliCPUs("kubeReserved.cpu", total-system)}
	case kube < total && !kubeNeedsAmount:
		return []Action{co.edit.setMilliCPUs("systemReserved.cpu", total-kube)}
	}
	return []Action{co.edit.setMilliCPUs("kubeReserved.cpu", total/2), co.edit.setMilliCPUs("systemReserved.cpu", total/2)}
}
