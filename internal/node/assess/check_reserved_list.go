package assess

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// reservedCPUsWithCgroup returns the wording and corrections for reservedSystemCPUs together with a reserved cgroup, which the
// kubelet refuses. The corrections normally keep the list of CPUs, because the cgroups are often just a distribution's defaults.
// If a cgroup is enforced, or if the user sets one with --set, they replace the list with a count instead.
func (co corrector) reservedCPUsWithCgroup(p problem.Problem) configFault {
	var fields []string
	var clearings []Action
	keepsCgroups := co.Node.Distribution == "Bottlerocket"                    // it has no setting for them
	for _, cgroup := range slices.Backward(co.settings().ReservedCgroups()) { // kubeReservedCgroup first
		fields = append(fields, cgroup.Field)
		clearings = append(clearings, co.clearCgroup(cgroup.Field))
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
		const minReservedCPUs = 1
		meant := cpulist.Set(plainPunctuation.Replace(p.Was))
		for _, c := range co.edit.reservedCPUEdits(meant, minReservedCPUs) {
			corrections = append(corrections, changing(slices.Concat(clearings, c.actions)...).noting(note))
		}
	}
	// Without the CPU file, ckpt may not see that a pod has listed CPUs. The list can then keep ckpt fix from rebuilding its entry.
	if co.Node.IntactCPUState() == nil && !co.asksAbout(p.Field) {
		lastResort := co.replacementsOfList(listed, "to spare running pods")[0]
		lastResort.concedes = true
		corrections = append(corrections, lastResort)
	}
	return fault(headline, "", corrections...)
}

// replacementsOfList returns candidates that remove reservedSystemCPUs, which has the listed CPUs. The first one reserves
// as many CPUs by their number. Their note begins with purpose.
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

// k0sFixesCgroup are the releases of k0s that overwrite the kubeReservedCgroup of a worker profile.
var k0sFixesCgroup = kubelet.Span{To: "1.31"}

// clearCgroup returns the action that sets kubeReservedCgroup or systemReservedCgroup to "". To remove the field would not be
// enough, because another file or the distribution may then supply a value.
func (co corrector) clearCgroup(field string) Action {
	const empty = `""`
	isOldK0s := co.Node.Distribution == "k0s" && k0sFixesCgroup.Has(co.Start.Release)
	if !isOldK0s || field != "kubeReservedCgroup" {
		return co.edit.set(field, empty)
	}
	a := co.edit.setAt(config.Place{Flag: config.FlagFor(field)}, field, empty)
	a.Text = "in " + cmp.Or(a.File, "the unit of k0s") + " set " + a.Flag + "= within --kubelet-extra-args, " +
		"because this release of k0s ignores the field in a worker profile"
	if a.File == "" { // ckpt adds a reload only for a file that it knows
		a.Text += "; then run sudo systemctl daemon-reload"
	}
	return a
}

// reserveCount returns the edits after which kubeReserved and systemReserved together reserve count CPUs. It changes
// systemReserved only if that alone is too much. It sets no amount to zero, which would starve the processes in an enforced cgroup.
func (co corrector) reserveCount(count int) []Action {
	milliCPUs := func(reservation map[string]string) int64 {
		amount, _ := quantity.Parse(reservation["cpu"]) // zero if it is not set
		milli, _ := amount.MilliValue()
		return milli
	}
	set := func(field string, milli int64) Action {
		return co.edit.setText(field, quantity.New(milli, true /* milli */, quantity.DecimalSI).String())
	}
	total := int64(count) * 1000
	kube, system := milliCPUs(co.settings().KubeReserved), milliCPUs(co.settings().SystemReserved)
	kubeNeedsAmount := slices.ContainsFunc(emptyReservations(co.settings()), func(c config.ReservedCgroup) bool { return c.Reservation == "kubeReserved" })
	switch {
	case kube+system == total && !kubeNeedsAmount:
		return nil
	case system < total:
		return []Action{set("kubeReserved.cpu", total-system)}
	case kube < total && !kubeNeedsAmount:
		return []Action{set("systemReserved.cpu", total-kube)}
	}
	return []Action{set("kubeReserved.cpu", total/2), set("systemReserved.cpu", total/2)}
}
