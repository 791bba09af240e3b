package manifest

import (
	"errors"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// storeManifest converts a manifest to its stored form, in the current format.
func storeManifest(v Manifest) storedManifest {
	return storedManifest{Format: currentFormat, Masked: v.Masked, Facts: storeFacts(v.Facts), Index: storedIndex(v.Index)}
}

// loadManifest converts the stored form of a manifest back.
func loadManifest(s storedManifest) Manifest {
	return Manifest{Masked: s.Masked, Facts: loadFacts(s.Facts), Index: input.Index(s.Index)}
}

func storeFacts(v Facts) storedFacts {
	return storedFacts{
		Launch:    storeLaunch(v.Launch),
		Listening: v.Listening,
		Outage:    v.Outage,
		KernelSys: v.KernelSys,
		Booted:    v.Booted,
		Pods:      storeObservation(v.Pods),
		Drivers:   collections.MapValues(v.Drivers, storeDriver),
		Accepted:  collections.MapValues(v.Accepted, storeHolders),

		PluginSockets: v.PluginSockets,
		Cgroups:       storeCgroups(v.Cgroups),
		ClaimEvidence: storeClaimEvidence(v.ClaimEvidence),
		StaticPods:    collections.MapSlice(v.StaticPods.Specs, storeSpec),
		ManifestDir:   v.StaticPods.Dir,
		ChangedConfig: v.Since.Config,
		ChangedBinary: v.Since.Binary,
		ListedPods:    collections.MapSlice(v.ListedPods, storeSpec),
		DeviceNodes:   v.DeviceNodes,
		DeviceFile:    storedDeviceFileTimes(v.DeviceFile),

		StartedAsConfigured: v.StartedAsConfigured,
		RegularContainers:   v.RegularContainers,
		AwaitsTalos:         v.AwaitsTalos,
		PastLimit:           v.PastLimit,
		BrokenLink:          storedLink(v.BrokenLink),
		UserNamespaces:      storeUserNamespaces(v.UserNamespaces),
		SwapIsOn:            v.SwapIsOn,
		Credentials:         storeCredentials(v.Credentials),
		UnreadManifests:     v.StaticPods.Unread,
		ManifestCopies:      collections.MapSlice(v.StaticPods.Copies, storeCopies),
		InvalidManifests: collections.MapSlice(v.StaticPods.Invalid, func(m inventory.InvalidManifest) storedInvalidManifest {
			return storedInvalidManifest(m)
		}),
	}
}

func loadFacts(s storedFacts) Facts {
	return Facts{
		Launch:    loadLaunch(s.Launch),
		Listening: s.Listening,
		Outage:    s.Outage,
		KernelSys: s.KernelSys,
		Booted:    s.Booted,
		Pods:      loadObservation(s.Pods),
		Drivers:   collections.MapValues(s.Drivers, loadDriver),
		Accepted:  collections.MapValues(s.Accepted, loadHolders),

		PluginSockets: s.PluginSockets,
		Cgroups:       loadCgroups(s.Cgroups),
		ClaimEvidence: loadClaimEvidence(s.ClaimEvidence),
		StaticPods:    loadStaticPods(s),
		Since:         startup.Changes{Config: s.ChangedConfig, Binary: s.ChangedBinary},
		ListedPods:    collections.MapSlice(s.ListedPods, loadSpec),
		DeviceNodes:   s.DeviceNodes,
		DeviceFile:    node.DeviceFileTimes(s.DeviceFile),

		StartedAsConfigured: s.StartedAsConfigured,
		RegularContainers:   s.RegularContainers,
		AwaitsTalos:         s.AwaitsTalos,
		PastLimit:           s.PastLimit,
		BrokenLink:          node.BrokenLink(s.BrokenLink),
		UserNamespaces:      loadUserNamespaces(s.UserNamespaces),
		SwapIsOn:            s.SwapIsOn,
		Credentials:         loadCredentials(s.Credentials),
	}
}

func storeUserNamespaces(v node.UserNamespaces) storedUserNamespaces {
	return storedUserNamespaces{Lengths: v.Lengths, FirstIDs: v.FirstIDs, Range: (*storedIDRange)(v.Range), Unread: v.Unread,
		BadFiles: collections.MapSlice(v.BadFiles, storeBadFile)}
}

func loadUserNamespaces(s storedUserNamespaces) node.UserNamespaces {
	return node.UserNamespaces{Lengths: s.Lengths, FirstIDs: s.FirstIDs, Range: (*config.IDRange)(s.Range), Unread: s.Unread,
		BadFiles: collections.MapSlice(s.BadFiles, loadBadFile)}
}

func storeCredentials(v node.Credentials) storedCredentials {
	return storedCredentials{Dir: v.Dir, Faults: v.Faults, Expiry: v.Expiry, OnlyStopsRotation: v.OnlyStopsRotation,
		MissingKubeconfig: v.MissingKubeconfig, BadFiles: collections.MapSlice(v.BadFiles, storeBadFile)}
}

func loadCredentials(s storedCredentials) node.Credentials {
	return node.Credentials{Dir: s.Dir, Faults: s.Faults, Expiry: s.Expiry, OnlyStopsRotation: s.OnlyStopsRotation,
		MissingKubeconfig: s.MissingKubeconfig, BadFiles: collections.MapSlice(s.BadFiles, loadBadFile)}
}

func storeBadFile(v node.BadFile) storedBadFile { return storedBadFile(v) }

func loadBadFile(s storedBadFile) node.BadFile { return node.BadFile(s) }

func loadStaticPods(s storedFacts) inventory.StaticPods {
	loadInvalid := func(m storedInvalidManifest) inventory.InvalidManifest { return inventory.InvalidManifest(m) }
	return inventory.StaticPods{Specs: collections.MapSlice(s.StaticPods, loadSpec), Dir: s.ManifestDir,
		Invalid: collections.MapSlice(s.InvalidManifests, loadInvalid), Unread: s.UnreadManifests,
		Copies: collections.MapSlice(s.ManifestCopies, loadCopies)}
}

func storeCopies(v inventory.ManifestCopies) storedManifestCopies {
	store := func(c inventory.ManifestCopy) storedManifestCopy { return storedManifestCopy(c) }
	return storedManifestCopies{Pod: v.Pod, Files: collections.MapSlice(v.Files, store)}
}

func loadCopies(s storedManifestCopies) inventory.ManifestCopies {
	load := func(c storedManifestCopy) inventory.ManifestCopy { return inventory.ManifestCopy(c) }
	return inventory.ManifestCopies{Pod: s.Pod, Files: collections.MapSlice(s.Files, load)}
}

func storeCgroups(v node.ReservedCgroups) storedCgroups {
	store := func(f node.CgroupFault) storedCgroupFault { return storedCgroupFault(f) }
	return storedCgroups{Driver: v.Driver, Faults: collections.MapValues(v.Faults, store)}
}

func loadCgroups(s storedCgroups) node.ReservedCgroups {
	load := func(f storedCgroupFault) node.CgroupFault { return node.CgroupFault(f) }
	return node.ReservedCgroups{Driver: s.Driver, Faults: collections.MapValues(s.Faults, load)}
}

func storeLaunch(v launch.Result) storedLaunch {
	return storedLaunch{
		storedLayout: storeLayout(v.Layout),
		Binary:       v.Binary,
		Version:      v.Version,
		Guessed:      v.Guessed,
		Hostname:     v.Hostname,
		Gaps:         collections.MapSlice(v.Gaps, storeGap),
	}
}

func loadLaunch(s storedLaunch) launch.Result {
	return launch.Result{
		Layout:   loadLayout(s.storedLayout),
		Binary:   s.Binary,
		Version:  s.Version,
		Guessed:  s.Guessed,
		Hostname: s.Hostname,
		Gaps:     collections.MapSlice(s.Gaps, loadGap),
	}
}

func storeLayout(v node.Layout) storedLayout {
	return storedLayout{
		Distribution:  v.Distribution,
		Dir:           v.Dir,
		Service:       v.Service,
		Mask:          v.Mask,
		ManualStop:    v.ManualStop,
		Args:          collections.MapSlice(v.Args, func(a node.Arg) storedArg { return storedArg(a) }),
		Origin:        v.Origin,
		FlagList:      v.FlagList,
		Unused:        collections.MapSlice(v.Unused, func(u node.UnusedArgs) storedUnusedArgs { return storedUnusedArgs(u) }),
		Omitted:       v.Omitted,
		Vendor:        storeVendor(v.Vendor),
		Process:       (*storedProcess)(v.Process),
		RuntimeSocket: v.RuntimeSocket,
		RuntimeDir:    v.RuntimeDir,
		Deleted:       collections.MapSlice(v.Deleted, func(d node.Deletion) storedDeletion { return storedDeletion(d) }),
		Copied:        v.Copied,
		GatedDropIns:  (*storedGatedDropIns)(v.GatedDropIns),
		Generated:     v.Generated,
		GeneratedFrom: v.GeneratedFrom,
		Kubeconfig:    v.Kubeconfig,
	}
}

func loadLayout(s storedLayout) node.Layout {
	return node.Layout{
		Distribution:  s.Distribution,
		Dir:           s.Dir,
		Service:       s.Service,
		Mask:          s.Mask,
		ManualStop:    s.ManualStop,
		Args:          collections.MapSlice(s.Args, func(a storedArg) node.Arg { return node.Arg(a) }),
		Origin:        s.Origin,
		FlagList:      s.FlagList,
		Unused:        collections.MapSlice(s.Unused, func(u storedUnusedArgs) node.UnusedArgs { return node.UnusedArgs(u) }),
		Omitted:       s.Omitted,
		Vendor:        loadVendor(s.Vendor),
		Process:       (*node.Process)(s.Process),
		RuntimeSocket: s.RuntimeSocket,
		RuntimeDir:    s.RuntimeDir,
		Deleted:       collections.MapSlice(s.Deleted, func(d storedDeletion) node.Deletion { return node.Deletion(d) }),
		Copied:        s.Copied,
		GatedDropIns:  (*node.GatedDropIns)(s.GatedDropIns),
		Generated:     s.Generated,
		GeneratedFrom: s.GeneratedFrom,
		Kubeconfig:    s.Kubeconfig,
	}
}

// storeVendor leaves out Labels, which follow from the name of the distribution.
func storeVendor(v config.Vendor) storedVendor {
	return storedVendor{Flags: v.Flags, Gates: v.Gates, AnyGate: v.AnyGate, Reserved: v.Reserved, UngatedUncore: v.UngatedUncore}
}

func loadVendor(s storedVendor) config.Vendor {
	return config.Vendor{Flags: s.Flags, Gates: s.Gates, AnyGate: s.AnyGate, Reserved: s.Reserved, UngatedUncore: s.UngatedUncore}
}

// storeGap converts a gap to its stored form, which keeps only the text of its error.
func storeGap(v gap.Gap) storedGap {
	return storedGap{Part: v.Part, Path: v.Path, Reason: v.Err.Error(), Next: v.Next}
}

// loadGap converts a stored gap back. Its error is a new one with the stored text.
func loadGap(s storedGap) gap.Gap {
	return gap.Gap{Part: s.Part, Path: s.Path, Err: errors.New(s.Reason), Next: s.Next}
}

// storeObservation converts what was observed of the running pods to the form that is stored in ckpt-collect.json. Transient is
// not stored, because it only asks for a live node to be read again.
func storeObservation(v running.Observation) storedObservation {
	return storedObservation{
		Pods:           collections.MapSlice(v.Pods, storePod),
		Shared:         collections.MapSlice(v.Shared, storePod),
		NoCgroup:       v.NoCgroup,
		HasToken:       v.HasToken,
		RoomMilliCPU:   v.Room.MilliCPU,
		RoomMemory:     v.Room.Memory,
		UsedMemory:     v.Room.UsedMemory,
		Busy:           v.Busy,
		Incomplete:     v.Incomplete,
		NoTrace:        v.NoTrace,
		NoRecords:      v.NoRecords,
		At:             v.At,
		Changed:        v.Changed,
		MissingDevices: v.MissingDevices,
		NoNetwork:      v.NoNetwork,
	}
}

func loadObservation(s storedObservation) running.Observation {
	return running.Observation{
		Pods:           collections.MapSlice(s.Pods, loadPod),
		Shared:         collections.MapSlice(s.Shared, loadPod),
		NoCgroup:       s.NoCgroup,
		HasToken:       s.HasToken,
		Room:           running.Room{MilliCPU: s.RoomMilliCPU, Memory: s.RoomMemory, UsedMemory: s.UsedMemory},
		Busy:           s.Busy,
		Incomplete:     s.Incomplete,
		NoTrace:        s.NoTrace,
		NoRecords:      s.NoRecords,
		At:             s.At,
		Changed:        s.Changed,
		MissingDevices: s.MissingDevices,
		NoNetwork:      s.NoNetwork,
	}
}

func storePod(v running.Pod) storedPod {
	return storedPod{
		UID:         v.UID,
		Containers:  collections.MapSlice(v.Containers, storeContainer),
		Stopped:     v.Stopped,
		HugePages:   v.HugePages,
		Unknown:     v.Unknown,
		EndedListed: v.EndedListed,
		MinMilliCPU: v.MinMilliCPU,
		MaxMilliCPU: v.MaxMilliCPU,
		Memory:      v.Memory,
	}
}

func loadPod(s storedPod) running.Pod {
	return running.Pod{
		UID:         s.UID,
		Containers:  collections.MapSlice(s.Containers, loadContainer),
		Stopped:     s.Stopped,
		HugePages:   s.HugePages,
		Unknown:     s.Unknown,
		EndedListed: s.EndedListed,
		MinMilliCPU: s.MinMilliCPU,
		MaxMilliCPU: s.MaxMilliCPU,
		Memory:      s.Memory,
	}
}

func storeContainer(v running.Container) storedContainer {
	return storedContainer{
		Name:          v.Name,
		Created:       v.Created,
		Runs:          v.Runs,
		Sandboxed:     v.Sandboxed,
		Crashes:       v.Crashes,
		Starts:        v.Starts,
		Asked:         v.Asked,
		NoQuota:       v.NoQuota,
		OOMScoreAdj:   v.OOMScoreAdj,
		NUMANodes:     v.NUMANodes,
		Memory:        v.Memory,
		CPUs:          storedSet{v.CPUs},
		InitialCPUs:   storedSet{v.InitialCPUs},
		EffectiveCPUs: storedSet{v.EffectiveCPUs},
		EffectiveMems: storedSet{v.EffectiveMems},
	}
}

func loadContainer(s storedContainer) running.Container {
	return running.Container{
		Name:          s.Name,
		Created:       s.Created,
		Runs:          s.Runs,
		Sandboxed:     s.Sandboxed,
		Crashes:       s.Crashes,
		Starts:        s.Starts,
		Asked:         s.Asked,
		NoQuota:       s.NoQuota,
		OOMScoreAdj:   s.OOMScoreAdj,
		NUMANodes:     s.NUMANodes,
		Memory:        s.Memory,
		CPUs:          s.CPUs.load(),
		InitialCPUs:   s.InitialCPUs.load(),
		EffectiveCPUs: s.EffectiveCPUs.load(),
		EffectiveMems: s.EffectiveMems.load(),
	}
}

func storeDriver(v dradriver.Checkpoint) storedDriver {
	return storedDriver{
		Driver:  v.Driver,
		Version: v.Version,
		Corrupt: v.Corrupt,
		Claims:  collections.MapSlice(v.Claims, func(c dradriver.Claim) storedClaim { return storedClaim(c) }),
	}
}

func loadDriver(s storedDriver) dradriver.Checkpoint {
	return dradriver.Checkpoint{
		Driver:  s.Driver,
		Version: s.Version,
		Corrupt: s.Corrupt,
		Claims:  collections.MapSlice(s.Claims, func(c storedClaim) dradriver.Claim { return dradriver.Claim(c) }),
	}
}

func storeHolders(v []startup.Holder) []storedHolder {
	return collections.MapSlice(v, func(h startup.Holder) storedHolder { return storedHolder(h) })
}

func loadHolders(s []storedHolder) []startup.Holder {
	return collections.MapSlice(s, func(h storedHolder) startup.Holder { return startup.Holder(h) })
}

// convertPointer returns a pointer to the converted value; nil for nil.
func convertPointer[From, To any](from *From, convert func(From) To) *To {
	if from == nil {
		return nil
	}
	return new(convert(*from))
}
