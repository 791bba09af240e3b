package host

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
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
func (ch crossChecker) crossCheck(ctx context.Context) {
	checkFields := func() { ch.checkVendorFields(ctx) }
	for _, check := range []func(){ch.checkRelease, ch.checkWindows, checkFields} {
		if !ch.snap.Gaps.Has(gap.Model) { // nothing says yet that ckpt cannot model this kind of kubelet
			check()
		}
	}
	checks := []func(){ch.checkOmittedConfig, ch.checkGatedDropIns, ch.checkMovedDir, ch.checkPresumedDir,
		ch.checkVendorSettings, ch.checkVendorPolicies, ch.checkSimulation}
	for _, check := range checks {
		canSimulateStart := ch.snap.FilesOnlyGap() == nil
		if canSimulateStart {
			check()
		}
	}
}

// ownSettings is like [node.Snapshot.InstalledSettings], but falls back only on a release that is simulated. If the installed
// kubelet is simulated alone and refuses a flag, the result is Unreadable. No gap then hides that failure.
func (ch crossChecker) ownSettings() config.Effective {
	if own := ch.snap.InstalledSettings(); own.Release == ch.snap.Kubelet.Release {
		return own
	}
	return ch.snap.AsAsked(ch.snap.Configured)
}

// checkRelease adds a gap if the node's kubelet is older or newer than all releases that ckpt can simulate. It adds none if
// the caller has asked for particular releases, since those are then simulated instead.
func (ch crossChecker) checkRelease() {
	isUnsupported := ch.snap.Kubelet.Version != "" && ch.snap.Kubelet.Release == "" // only a supported version has a Release
	if !isUnsupported || len(ch.snap.Input.Releases) > 0 {
		return
	}
	all := startup.Releases()
	age, next := "older", "ckpt cannot compare this kubelet's files with the node; to see what the nearest known release would do, add --kubelet "+all[0]
	if ch.snap.Kubelet.IsTooNew() {
		age, next = "newer", "upgrade ckpt to a version that knows kubelet "+ch.snap.Kubelet.Minor()+", and check again"
	}
	err := fmt.Errorf("the kubelet is %s than the releases that this ckpt knows (%s to %s)", age, all[0], all[len(all)-1])
	ch.snap.Gaps = append(ch.snap.Gaps, gap.Gap{Part: gap.Model, Path: ch.snap.Kubelet.Binary, Err: err, Next: next})
}

// checkWindows adds a gap if both the configuration and the state file have the memory policy BestEffort, which only
// Windows has.
func (ch crossChecker) checkWindows() {
	const policy = config.MemoryPolicyBestEffort
	if ch.snap.InstalledSettings().MemoryManagerPolicy == policy && recordedMemoryPolicy(ch.snap) == policy {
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
		g := gap.Gap{Part: gap.Config, Err: fmt.Errorf("%s may be set in %s, which was not found", setting, omitted)}
		if ch.snap.LacksExtraArgs() {
			g.Next = node.PassExtraArgs
		}
		ch.snap.Gaps = append(ch.snap.Gaps, g)
	}
}

// missingSetting returns the name of a setting that the kubelet evidently had, but that the configuration lacks. For
// example, a state file of the static CPU policy shows that cpuManagerPolicy was set. It returns "" if no setting seems to
// be missing.
func (ch crossChecker) missingSetting() string {
	// A damaged file may have had any policy.
	hadStaticCPU := staticCPUState(ch.snap) != nil || ch.snap.IsBroken(startup.CPUManagerState)
	hadStaticMemory := recordedMemoryPolicy(ch.snap) == config.MemoryPolicyStatic || ch.snap.IsBroken(startup.MemoryManagerState)
	cfg := ch.ownSettings()
	// A kubelet does not start with a static policy unless something is reserved, so the reservation must have been set too.
	reservesNoCPU := cfg.ReservedSystemCPUs == "" && cfg.KubeReserved["cpu"] == "" && cfg.SystemReserved["cpu"] == ""
	switch {
	case cfg.Unreadable:
		if mayLackFlagValue(ch.snap.Source.Line, cfg.Config) {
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
	case cfg.StaticCPU() && !hadStaticCPU && ch.existsAfterCheckByTalos(startup.CPUManagerState):
		return "cpuManagerPolicy"
	case cfg.StaticMemory() && !hadStaticMemory && ch.existsAfterCheckByTalos(startup.MemoryManagerState):
		return "memoryManagerPolicy"
	case !ch.snap.Live && ch.hasRecordOfOtherLength(cfg) && !ch.snap.Source.Sets("userNamespaces"):
		return config.IDsPerPodField
	}
	return ""
}

// hasRecordOfOtherLength reports whether the kubelet refuses the record of a user namespace that another idsPerPod would allow.
func (ch crossChecker) hasRecordOfOtherLength(cfg config.Effective) bool {
	expected, isFixed := cfg.IDsPerPod()
	if isFixed || !cfg.GateOn(config.GateUserNamespaces) {
		return false
	}
	for _, length := range ch.snap.UserNamespaces.Lengths {
		if length != node.DamagedRecord && int64(length) != expected {
			return true
		}
	}
	return false
}

// existsAfterCheckByTalos reports whether a state file exists although Talos has finished its check. Talos would have deleted a
// file with another policy, so a kubelet has probably written that policy because of a flag.
func (ch crossChecker) existsAfterCheckByTalos(file string) bool {
	_, exists := ch.snap.Files[file]
	awaits, isKnown := ch.snap.AwaitsTalos[file]
	return exists && isKnown && !awaits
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
	if !ch.snap.Running.HasRunningPods() || isBehindBrokenLink(ch.snap, path.Join(ch.snap.Dir, "pods")) {
		return
	}
	guaranteedPods := ch.snap.Running.Pods // the pods of the other QoS classes are in Running.Shared
	switch {
	case ch.hasDirOfRunningPod(ch.snap.Dir): // nothing has moved
	case ch.cannotSeePodDirs(): // the directories may well be there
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

// checkPresumedDir adds a gap if the caller's --config stands in for a service that was not found, and nothing shows that the
// kubelet uses the default directory. A configuration file cannot say that, because only the flag --root-dir moves the directory.
func (ch crossChecker) checkPresumedDir() {
	n, opts := ch.snap, ch.opts
	standsInForService := (opts.Config != "" || opts.NoConfig) && opts.Flags == nil && n.Origin == node.Presumed
	isDirKnown := n.RootDir != "" || opts.Bare || node.IsMicroShiftConfig(opts.Config)
	hasPods := n.Running.HasRunningPods()
	showsNoKubelet := n.NoDir && n.Kubelet.Version == "" && !n.HadPods && !hasPods // the caller only tries a configuration
	if !standsInForService || isDirKnown || showsNoKubelet || (hasPods && ch.hasDirOfRunningPod(n.Dir)) {
		return
	}
	file := path.Join(n.Dir, startup.CPUManagerState) // every kubelet writes this file, whatever its policy
	if _, err := ch.files.stat(file); IsMissing(err) {
		n.Gaps = append(n.Gaps, gap.Gap{Part: gap.StateFile, Path: file,
			Err:  fmt.Errorf("%s does not exist, and no service shows whether the kubelet has another --root-dir", file),
			Next: "give the kubelet's flags with --kubelet-flags"})
	}
}

// hasDirOfRunningPod reports whether rootDir, a possible --root-dir of the kubelet, has the directory of any running pod.
func (ch crossChecker) hasDirOfRunningPod(rootDir string) bool {
	for _, pod := range ch.snap.Running.AllPods() {
		if ch.files.isDir(path.Join(rootDir, "pods", pod.UID)) {
			return true
		}
	}
	return false
}

// cannotSeePodDirs reports whether ckpt lacks the permission to look up the directories of running pods, as it does without root.
func (ch crossChecker) cannotSeePodDirs() bool {
	for _, pod := range ch.snap.Running.AllPods() {
		if _, err := ch.files.stat(path.Join(ch.snap.Dir, "pods", pod.UID)); input.ReasonOf(err) == input.Permission {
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
