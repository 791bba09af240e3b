package host

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// crossChecker finds the gaps that show only when the parts of a node are compared. For example, the kubelet may behave
// unlike the simulated one, or the state files may show that a part of the configuration is missing.
type crossChecker struct {
	snap  *node.Snapshot
	files nodeFiles
	opts  Options
}

var errWindows = errors.New("the kubelet runs on Windows, and ckpt simulates only kubelets on Linux")

// crossCheck compares the kubelet, its configuration and its state files, and adds a gap where they show that the
// simulation cannot be trusted. It skips a check if an earlier gap already rules out the simulation.
func (ch crossChecker) crossCheck() {
	for _, check := range []func(){ch.checkRelease, ch.checkWindows} {
		if !ch.snap.Gaps.Has(gap.Model) { // nothing says yet that ckpt cannot model this kind of kubelet
			check()
		}
	}
	checks := []func(){ch.checkOmittedConfig, ch.checkGatedDropIns, ch.checkMovedDir, ch.checkVendorSettings, ch.checkSimulation}
	for _, check := range checks {
		canSimulateStart := ch.snap.FilesOnlyGap() == nil
		if canSimulateStart {
			check()
		}
	}
}

// checkRelease adds a gap if the node's kubelet is older or newer than all releases that ckpt can simulate. It adds none if
// the caller has asked for particular releases, since those are then simulated instead.
func (ch crossChecker) checkRelease() {
	isUnsupported := ch.snap.Kubelet.Version != "" && ch.snap.Kubelet.Release == "" // only a supported version has a Release
	if !isUnsupported || len(ch.snap.Input.Releases) > 0 {
		return
	}
	all := startup.Releases()
	age := "older"
	sinceOldest := kubelet.Span{From: all[0]}
	if sinceOldest.Has(ch.snap.Kubelet.Version) {
		age = "newer"
	}
	err := fmt.Errorf("the kubelet is %s than the releases that this ckpt knows (%s to %s)", age, all[0], all[len(all)-1])
	ch.snap.Gaps.Add(gap.Model, ch.snap.Kubelet.Binary, err)
}

// checkWindows adds a gap if both the configuration and the state file have the memory policy BestEffort, which only
// Windows has.
func (ch crossChecker) checkWindows() {
	const policy = config.MemoryPolicyBestEffort
	if ch.snap.Configured.MemoryManagerPolicy == policy && recordedMemoryPolicy(ch.snap) == policy {
		ch.snap.Gaps.Add(gap.Model, "", errWindows)
	}
}

// checkOmittedConfig adds a gap if a copy of a node seems to have left out a file with flags or configuration: an
// optional file is missing, and so is a setting that the kubelet evidently had.
func (ch crossChecker) checkOmittedConfig() {
	if len(ch.snap.Omitted) == 0 || ch.opts.isConfigOverridden() {
		return
	}
	if setting := ch.missingSetting(); setting != "" {
		omitted := strings.Join(ch.snap.Omitted, " or ")
		ch.snap.Gaps.Add(gap.Config, "", fmt.Errorf("%s may be set in %s, which was not found", setting, omitted))
	}
}

// missingSetting returns the name of a setting that the kubelet evidently had, but that the configuration lacks. For
// example, a state file of the static CPU policy shows that cpuManagerPolicy was set. It returns "" if no setting seems to
// be missing.
func (ch crossChecker) missingSetting() string {
	// A damaged file may have had any policy.
	hadStaticCPU := staticCPUState(ch.snap) != nil || ch.snap.IsBroken(startup.CPUManagerState)
	hadStaticMemory := recordedMemoryPolicy(ch.snap) == config.MemoryPolicyStatic || ch.snap.IsBroken(startup.MemoryManagerState)
	cfg := ch.snap.Configured
	if ch.snap.Kubelet.Release != "" {
		cfg = cfg.In(ch.snap.Kubelet.Release)
	}
	// A kubelet does not start with a static policy unless something is reserved, so the reservation must have been set too.
	reservesNoCPU := cfg.ReservedSystemCPUs == "" && cfg.KubeReserved["cpu"] == "" && cfg.SystemReserved["cpu"] == ""
	switch {
	case cfg.Unreadable:
		if mayLackFlagValue(ch.snap.Source.Line, cfg) {
			return "the value of a flag"
		}
	case hadStaticCPU && cfg.CPUManagerPolicy == config.CPUPolicyNone && !ch.snap.Source.Sets("cpuManagerPolicy"):
		return "cpuManagerPolicy"
	case hadStaticCPU && cfg.StaticCPU() && reservesNoCPU:
		return "the reserved CPUs"
	case hadStaticMemory && cfg.MemoryManagerPolicy == config.MemoryPolicyNone && !ch.snap.Source.Sets("memoryManagerPolicy"):
		return "memoryManagerPolicy"
	case hadStaticMemory && cfg.StaticMemory() && len(cfg.ReservedMemory) == 0:
		return "reservedMemory"
	}
	return ""
}

// mayLackFlagValue reports whether a flag without a value may be why the kubelet cannot load the configuration cfg, which
// must be Unreadable. A flag such as --v=${LEVEL} has no value if its variable is not set.
func mayLackFlagValue(line config.Line, cfg config.Config) bool {
	hasEmptyFlag := slices.ContainsFunc(line.Flags(), func(f config.Flag) bool { return f.Value == "" })
	firstFault := cfg.Refusals[0].Faults[0] // an Unreadable configuration always has a refusal
	// A fault in a file has a File, and a fault in a named setting has a Path.
	faultIsInFlags := firstFault.File == "" && firstFault.Path == ""
	return hasEmptyFlag && faultIsInFlags
}

// checkGatedDropIns handles k3s and RKE2, which pass their drop-in directory to the kubelet only from a certain release on. A
// file in that directory may thus be ignored now, and take effect after an upgrade, or the other way round.
//
// ckpt reads the configuration only as the installed release gets it. So if a release to simulate would treat the user's files
// differently, checkGatedDropIns adds a gap, which marks the configuration as unknown. The files that the distribution itself
// writes into the directory do not count.
func (ch crossChecker) checkGatedDropIns() {
	gated := ch.snap.GatedDropIns
	if gated == nil || ch.opts.isConfigOverridden() {
		return
	}
	installedUsesDir := ch.snap.Source.Dir != nil
	releasesUsingDir := kubelet.Span{From: gated.From}
	differsFromInstalled := func(release string) bool { return releasesUsingDir.Has(release) != installedUsesDir }
	if !slices.ContainsFunc(ch.snap.Input.Releases, differsFromInstalled) {
		if !installedUsesDir {
			// List the directory although the result is not needed now. ckpt collect packs only what has been looked at, and
			// somebody may later check its archive for a release that uses the directory.
			_, _ = listDropIns(ch.files, gated.Dir)
		}
		return
	}
	names, err := listDropIns(ch.files, gated.Dir)
	// IsGap means that an archive does not have the listing. Other errors matter only if the directory exists.
	mayHaveUnseenFiles := input.IsGap(err) || (err != nil && isDir(ch.files.root, gated.Dir))
	if mayHaveUnseenFiles {
		ch.snap.Gaps.Add(gap.Config, gated.Dir, err)
	}
	for _, name := range names {
		topEntry, _, _ := strings.Cut(strings.TrimPrefix(name, gated.Dir+"/"), "/") // the file, or the subdirectory that has it
		if writtenByUser := !launch.RancherWrites(topEntry); writtenByUser {
			err := fmt.Errorf("%s applies %s only in release %s and later", ch.snap.Distribution, name, gated.From)
			next := "move the file's settings to " + ch.snap.FlagList + ", or remove the file"
			ch.snap.Gaps = append(ch.snap.Gaps, gap.Gap{Part: gap.Config, Path: name, Err: err, Next: next})
			return
		}
	}
}

// checkMovedDir detects that the kubelet's --root-dir was changed while pods were running. The next kubelet would then look for
// its state files in the wrong directory. The sign is that no running pod has its directory below --root-dir.
//
// If the pods' directories are in /var/lib/kubelet, checkMovedDir adds a gap that advises the user to change the flag back. If
// they are not there either, the old directory is unknown, and it may set Snapshot.StrayPods instead.
func (ch crossChecker) checkMovedDir() {
	if !ch.snap.Running.HasRunningPods() {
		return
	}
	guaranteedPods := ch.snap.Running.Pods // the pods of the other QoS classes are in Running.Shared
	switch {
	case ch.hasDirOfRunningPod(ch.snap.Dir): // nothing has moved
	case ch.hasDirOfRunningPod(node.StateDir):
		ch.snap.Gaps = append(ch.snap.Gaps, gap.Gap{Part: gap.Config, Next: "set --root-dir back to " + node.StateDir,
			Err: fmt.Errorf("--root-dir is %s, but the directories of the running pods are in %s", ch.snap.Dir, node.StateDir)})
	case ch.snap.Live:
		// A running system shows all its directories, so those of the pods are really elsewhere. A Guaranteed pod is required,
		// because no other pod has exclusive CPUs or memory to lose.
		ch.snap.StrayPods = len(guaranteedPods) > 0
	case !ch.files.isDir(path.Join(ch.snap.Dir, "pods")): // a copy without this directory shows nothing about what was in it
	default:
		// The copy has the directory pods, but may have left out some of its content. So a second sign is needed: a container
		// has exclusive CPUs, although no static policy is in use.
		ch.snap.StrayPods = !mayUseStaticPolicy(ch.snap) && slices.ContainsFunc(guaranteedPods, hasPinnedContainer)
	}
}

// hasDirOfRunningPod reports whether rootDir, a possible --root-dir of the kubelet, has the directory of any running pod.
func (ch crossChecker) hasDirOfRunningPod(rootDir string) bool {
	for _, pod := range slices.Concat(ch.snap.Running.Pods, ch.snap.Running.Shared) {
		if ch.files.isDir(path.Join(rootDir, "pods", pod.UID)) {
			return true
		}
	}
	return false
}

// hasPinnedContainer reports whether the pod has a running container that is restricted to exactly as many CPUs as it has
// requested. That is a sign that the container has exclusive CPUs.
func hasPinnedContainer(p running.Pod) bool {
	return slices.ContainsFunc(p.Containers, func(c running.Container) bool { return c.Runs && c.Asked > 0 && c.CPUs.Size() == c.Asked })
}

// runsWithCurrentConfig reports whether a kubelet runs with the binary, flags and configuration files that
// the next start will have. The result is false if the kubelet's release is unknown. It is also false if the caller has replaced
// a part of the configuration, because the running kubelet shows nothing about that part.
func (ch crossChecker) runsWithCurrentConfig() bool {
	process := ch.snap.Process
	// process.Current is set if the process has the binary and the flags of the next start. process.Ready is zero if the
	// process was not seen listening.
	runsWithCurrentFlags := process != nil && process.Current && !process.Ready.IsZero()
	if !runsWithCurrentFlags || ch.snap.Kubelet.Release == "" || ch.opts.isConfigOverridden() {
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

// addMaybePatchedGap adds a gap because a vendor may have patched the kubelet, so that the simulation may not apply. err
// says what suggests that. The gap advises a user who knows that the kubelet is not patched to name its release with
// --kubelet.
func (ch crossChecker) addMaybePatchedGap(err error) {
	asked := cmp.Or(strings.Join(ch.snap.Input.Releases, ","), ch.snap.Kubelet.Release)
	ch.snap.Gaps = append(ch.snap.Gaps, gap.Gap{Part: gap.Model, Err: err, Next: "if this kubelet is not patched, add --kubelet " + asked})
}

// strictReservation are the releases that can keep reserved CPUs out of the shared pool.
var strictReservation = kubelet.Span{From: "1.32"}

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
	upstreamOffersOption := strictReservation.Has(ch.snap.Kubelet.Release) // before that, only a patch could do it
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
	if !kubeletAccepts && !ch.mayBePatched() {
		return
	}
	unassigned := ch.unassignedCPUs()
	if !kubeletAccepts && unassigned.IsEmpty() { // a patch would show as CPUs that the state file leaves out
		return
	}
	in := ch.snap.Input
	in.Releases = []string{ch.snap.Kubelet.Release}
	in.Config = ch.snap.Configured
	results, err := startup.Start(in)
	// There is one result for each release, and only one release is simulated.
	refused := err == nil && results[0].Error != ""
	if !refused || len(in.Machine.Offline) > 0 { // offline CPUs may explain a refusal without a patch
		return
	}
	switch result := results[0]; result.Stage {
	case startup.StageConfig, startup.StageValidation, startup.StageTopology, startup.StageCPUNew: // these check the configuration
		if kubeletAccepts {
			ch.addRunsAnywayGap("a configuration", result.Error)
		}
	case startup.StageCPUStart: // this checks cpu_manager_state
		ch.checkRefusedCPUState(result, unassigned, kubeletAccepts)
	}
}

// checkRefusedCPUState is called when the simulated start, whose outcome is result, has refused cpu_manager_state. It adds a
// gap if a patched kubelet may have written that file, because the refusal may then be wrong. unassigned are the online CPUs
// that the file does not mention. kubeletAccepts says that the real kubelet runs with the current configuration.
//
// There are two signs of a patch:
//   - The real kubelet runs, and nothing else explains why the file lacks the unassigned CPUs.
//   - The kubelet may be patched, and the file leaves out exactly the reserved CPUs.
func (ch crossChecker) checkRefusedCPUState(result startup.Result, unassigned cpuset.CPUSet, kubeletAccepts bool) {
	cfg := ch.snap.Configured.In(ch.snap.Kubelet.Release)
	reserved := cpulist.Set(result.ReservedCPUs)
	// With the option strict-cpu-reservation, even the upstream kubelet leaves the reserved CPUs out of the file.
	explainedByConfig := !cfg.SharesReserved() && unassigned.IsSubsetOf(reserved)
	if unassigned.IsEmpty() || !cfg.StaticCPU() || explainedByConfig {
		return // the file was refused for another reason than the CPUs that it leaves out
	}
	// Some vendors' kubelets leave out the reserved CPUs on purpose, so only the others may need another explanation.
	unassignedUnreserved := unassigned.Difference(reserved)
	switch {
	case kubeletAccepts && ch.omittedByKubelet(unassignedUnreserved):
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
