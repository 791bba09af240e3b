package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// runsWithCurrentConfig reports whether a kubelet runs with the binary, flags and configuration files that
// the next start will have. The result is false if the caller has replaced a part of the configuration, because the running
// kubelet shows nothing about that part.
func (ch crossChecker) runsWithCurrentConfig() bool {
	process := ch.snap.Process
	// process.Current is set if the process has the binary and the flags of the next start. process.Ready is zero if the
	// process was not seen listening.
	runsWithCurrentFlags := process != nil && process.Current && !process.Ready.IsZero()
	if !runsWithCurrentFlags || ch.opts.isConfigOverridden() {
		return false
	}
	files := ch.snap.Source.Files()
	if ch.snap.Source.Dir != nil { // the time of the drop-in directory shows whether a file was deleted
		files = append(slices.Clip(files), *ch.snap.Source.Dir)
	}
	return !slices.ContainsFunc(files, func(f config.File) bool { return ch.files.changedAfter(f.Name, process.Started) })
}

// checkVendorSettings adds a gap if a vendor's build of the kubelet gets a flag or feature gate that the upstream kubelet
// lacks. ckpt cannot tell whether such a build accepts the setting or exits. Settings that the build is known to accept do
// not count. The check is skipped if the caller has named the release to simulate, because that is how a user says that the
// kubelet is not patched.
func (ch crossChecker) checkVendorSettings() {
	if !launch.IsVendorBuild(ch.snap.Kubelet.Version) || ch.opts.isReleaseNamed() {
		return
	}
	var foreign []string
	for _, f := range ch.snap.Source.Line.Flags() {
		if !f.Upstream() && !slices.Contains(ch.snap.Vendor.Flags, f.Name) {
			foreign = append(foreign, "flag --"+f.Name)
		}
	}
	for _, gate := range foreignGates(ch.snap) {
		if !ch.snap.Vendor.AnyGate && !slices.Contains(ch.snap.Vendor.Gates, gate) {
			foreign = append(foreign, "feature gate "+gate)
		}
	}
	if len(foreign) > 0 {
		ch.addMaybePatchedGap(fmt.Errorf("the upstream kubelet has no %s, but the build %s may have it", foreign[0], ch.snap.Kubelet.Version))
	}
}

// checkVendorPolicies adds a gap if a vendor's build, or a kubelet of an unknown version, may have a policy of its own. The
// sign is that the state file records the configured policy, although the upstream kubelet has no such policy. A
// kubelet has then accepted the name, so it is not a misspelling.
func (ch crossChecker) checkVendorPolicies() {
	version := ch.snap.Kubelet.Version
	if isUpstream := version != "" && !launch.IsVendorBuild(version); isUpstream || ch.opts.isReleaseNamed() {
		return
	}
	cfg := ch.ownSettings()
	for _, manager := range []struct {
		file, policy string
		upstream     []string
	}{
		{startup.CPUManagerState, cfg.CPUManagerPolicy, []string{config.CPUPolicyNone, config.CPUPolicyStatic}},
		{startup.MemoryManagerState, cfg.MemoryManagerPolicy, []string{config.MemoryPolicyNone, config.MemoryPolicyStatic}},
	} {
		if manager.policy == "" || slices.Contains(manager.upstream, manager.policy) {
			continue
		}
		if ch.snap.Verdict(manager.file).Policy == manager.policy {
			ch.addMaybePatchedGap(fmt.Errorf("the upstream kubelet has no policy %q, but %s records it too", manager.policy, manager.file))
			return
		}
	}
}

// checkVendorFields adds a gap if a kubelet runs with a state file whose checksum may cover a field that no upstream kubelet has.
// The upstream kubelet would refuse that file, but the running one has probably written it. That doubt does not apply if the checksum
// shows how the file was damaged.
func (ch crossChecker) checkVendorFields(ctx context.Context) {
	hasRun := ch.snap.Kubelet.Running || ch.opts.beforeStop != nil
	startsAgain := hasRun && !ch.snap.Since.Binary // the next start is that of the same binary
	if !startsAgain || ch.opts.isReleaseNamed() {
		return
	}
	provesDamage := func(e kubelet.Explanation) bool {
		hasOriginal := e.Was != nil && e.Confidence != kubelet.Possible
		return e.Kind != kubelet.KindUnknown && (hasOriginal || e.Confidence == kubelet.Certain)
	}
	for _, name := range sorted.Keys(ch.snap.Files) {
		field := finding.First(ch.snap.Verdict(name).Findings, finding.Unverifiable)
		if field != nil && !slices.ContainsFunc(ch.snap.Diagnose(ctx, name), provesDamage) {
			ch.addMaybePatchedGap(fmt.Errorf("this kubelet may be patched, because it runs with the unknown field %q in %s", field.Path, name))
			return
		}
	}
}

// addMaybePatchedGap adds a gap because a vendor may have patched the kubelet, so that the simulation may not apply. err
// says what suggests that. The gap advises a user who knows that the kubelet is not patched to name its release with
// --kubelet.
func (ch crossChecker) addMaybePatchedGap(err error) {
	asked := cmp.Or(strings.Join(ch.snap.Input.Releases, ","), ch.snap.Kubelet.Release, "RELEASE")
	ch.snap.Gaps = append(ch.snap.Gaps, gap.Gap{Part: gap.Model, Err: err, Next: "if this kubelet is not patched, add --kubelet " + asked})
}

// mayBePatched reports whether a vendor may have patched the node's kubelet to keep the reserved CPUs out of the pool of
// CPUs that all containers share. That is possible for a vendor's build. It is also possible for any release before the
// option strict-cpu-reservation existed, because only a patch could have that effect then.
//
// The result is false if the user has named the release to simulate, if the kubelet's release is unknown, or if neither its
// service nor its process was found.
func (ch crossChecker) mayBePatched() bool {
	foundServiceOrProcess := ch.snap.Origin != node.Presumed
	if ch.snap.Kubelet.Release == "" || ch.opts.isReleaseNamed() || !foundServiceOrProcess {
		return false
	}
	// AnyGate marks a kubelet that tolerates unknown feature gates, which the upstream kubelet does not.
	isVendorKubelet := launch.IsVendorBuild(ch.snap.Kubelet.Version) || ch.snap.Vendor.AnyGate
	upstreamOffersOption := startup.KnowsCPUOption(ch.snap.Kubelet.Release, cpualloc.OptionStrictReservation)
	return isVendorKubelet || !upstreamOffersOption
}

// checkSimulation guards against a kubelet that behaves unlike the upstream one, for example because a vendor has patched it.
// The simulation might reject a file with which that kubelet starts, and a repair would then break a healthy node.
//
// It simulates the start of the node's own release and configuration. It adds a gap, so that the simulation is not trusted, in
// two cases. In the first, the simulation refuses a configuration or a CPU state with which the real kubelet runs. In the
// second, it refuses a CPU state that looks like the work of a vendor's patch.
func (ch crossChecker) checkSimulation() {
	kubeletAccepts := ch.runsWithCurrentConfig()
	isUnsupported := ch.snap.Kubelet.Version != "" && ch.snap.Kubelet.Release == ""
	if isUnsupported || (!kubeletAccepts && !ch.mayBePatched()) {
		return
	}
	unassigned := ch.unassignedCPUs()
	if !kubeletAccepts && unassigned.IsEmpty() { // a patch would show as CPUs that the state file leaves out
		return
	}
	result, refused := ch.refusedStart()
	if !refused || len(ch.snap.Input.Machine.Offline) > 0 { // offline CPUs may explain a refusal without a patch
		return
	}
	switch {
	case refusesConfig(result) && kubeletAccepts:
		ch.addRunsAnywayGap("a configuration", result.Error)
	case result.Stage == startup.StageCPUStart: // this stage checks cpu_manager_state
		ch.checkRefusedCPUState(result, unassigned, kubeletAccepts)
	}
}

// refusedStart simulates the start of the node's own release and configuration, and returns the result if the start fails.
//
// If the release is unknown, the starts of all releases must fail. The running kubelet is probably one that accepts the
// configuration, so the result is that of the newest such release, or else of the newest release.
func (ch crossChecker) refusedStart() (result startup.Result, refused bool) {
	in := ch.snap.Input
	in.Config, in.Releases = ch.snap.Configured, startup.Releases()
	if own := ch.snap.Kubelet.Release; own != "" {
		in.Releases = []string{own}
	}
	results, err := startup.Start(in)
	if err != nil || slices.ContainsFunc(results, func(r startup.Result) bool { return r.Error == "" }) {
		return result, false
	}
	for _, r := range slices.Backward(results) {
		if !refusesConfig(r) {
			return r, true
		}
	}
	return results[len(results)-1], true
}

// refusesConfig reports whether a failed start has ended in one of the stages that check the configuration.
func refusesConfig(r startup.Result) bool {
	return slices.Contains([]string{startup.StageConfig, startup.StageValidation, startup.StageTopology, startup.StageCPUNew}, r.Stage)
}

// checkRefusedCPUState is called when the simulated start, whose outcome is result, has refused cpu_manager_state. It adds a
// gap if a patched kubelet may have written that file, because the refusal may then be wrong. unassigned are the online CPUs
// that the file does not mention. kubeletAccepts says that the real kubelet runs with the current configuration.
//
// There are two signs of a patch:
//   - The real kubelet runs, and nothing else explains why the file lacks the unassigned CPUs. Just after its stop, that sign
//     counts only if ckpt already had such a doubt while the kubelet ran.
//   - The kubelet may be patched, and the file leaves out exactly the reserved CPUs.
func (ch crossChecker) checkRefusedCPUState(result startup.Result, unassigned cpuset.CPUSet, kubeletAccepts bool) {
	cfg := ch.snap.Configured.In(result.Release)
	reserved := cpulist.Set(result.ReservedCPUs)
	// With the option strict-cpu-reservation, even the upstream kubelet leaves the reserved CPUs out of the file.
	explainedByConfig := !cfg.SharesReserved() && unassigned.IsSubsetOf(reserved)
	if unassigned.IsEmpty() || !cfg.StaticCPU() || explainedByConfig {
		return // the file was refused for another reason than the CPUs that it leaves out
	}
	// Some vendors' kubelets leave out the reserved CPUs on purpose, so only the others may need another explanation.
	unassignedUnreserved := unassigned.Difference(reserved)
	// The kubelet takes a new pod's CPUs from the pool in one write, and adds the pod's entry in the next. So a file that became
	// suspect only during the kubelet's stop is probably half-written, and no kubelet has run with it.
	isNewSinceStop := ch.opts.beforeStop != nil && !ch.opts.beforeStop.Gaps.Has(gap.Model)
	switch {
	case kubeletAccepts && !isNewSinceStop && ch.omittedByKubelet(unassignedUnreserved):
		ch.addRunsAnywayGap("a "+startup.CPUManagerState, result.Error)
	case ch.mayBePatched() && unassigned.Equals(reserved):
		ch.addMaybePatchedGap(fmt.Errorf("%s leaves out exactly the reserved CPUs %s, as some vendors' kubelets do",
			startup.CPUManagerState, reserved))
	}
}

// addRunsAnywayGap adds the gap that the real kubelet runs with subject, such as "a configuration", although the
// simulation fails on it with the message refusal.
func (ch crossChecker) addRunsAnywayGap(subject, refusal string) {
	ch.snap.Gaps = append(ch.snap.Gaps, gap.Gap{Part: gap.Model, Next: "leave the state files as they are",
		Err: fmt.Errorf("this kubelet may be patched, because it runs with %s that the upstream kubelet refuses (%s)", subject, refusal)})
}

// unassignedCPUs returns the online CPUs that cpu_manager_state does not mention, neither in the shared pool nor for a pod.
// The result is empty unless that file is intact and is for the static policy.
func (ch crossChecker) unassignedCPUs() cpuset.CPUSet {
	state := staticCPUState(ch.snap)
	if state == nil || ch.snap.IsBroken(startup.CPUManagerState) { // no kubelet wrote a broken file
		return cpuset.New()
	}
	mentioned := []cpuset.CPUSet{cpulist.Set(state.DefaultCPUSet)}
	for _, containers := range state.Entries {
		for _, list := range containers {
			mentioned = append(mentioned, cpulist.Set(list))
		}
	}
	for _, list := range state.PodEntries {
		mentioned = append(mentioned, cpulist.Set(list))
	}
	online := cpuset.New(ch.snap.Input.Machine.Online()...)
	return online.Difference(cpuset.New().Union(mentioned...))
}

// omittedByKubelet reports whether the running kubelet itself has left the CPUs in set out of cpu_manager_state, as a patched
// kubelet may. It is true for an empty set. Otherwise it is true unless there is another explanation for the missing CPUs:
//   - The file has lost the entry of a pod, which the other state files still list.
//   - One of the CPUs came online after the kubelet had started, so the kubelet has never seen it.
func (ch crossChecker) omittedByKubelet(set cpuset.CPUSet) bool {
	if set.IsEmpty() {
		return true
	}
	// UnlistedPods finds the pods that may have exclusive CPUs according to the other files, but lack them in this one.
	if len(ch.snap.UnlistedPods(staticCPUState(ch.snap)).Pods) > 0 {
		return false
	}
	cameOnlineLater := func(cpu int) bool {
		// The kernel creates this directory when a CPU comes online.
		return ch.files.changedAfter(fmt.Sprintf("/sys/devices/system/cpu/cpu%d/topology", cpu), ch.snap.Process.Ready)
	}
	return !slices.ContainsFunc(set.List(), cameOnlineLater)
}
