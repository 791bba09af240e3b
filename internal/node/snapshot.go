// Package node defines the snapshot of a node: everything that decides how its kubelet
// starts, as plain data.
//
// Package host reads a snapshot, and package assess turns it into a result. A snapshot holds
// no open file and no callback, so nothing that works on one touches the machine. What could
// not be read is in its Gaps.
package node

import (
	"cmp"
	"maps"
	"path"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Snapshot is a node at one moment.
type Snapshot struct {
	Name    string // as kubectl knows it; "": unknown
	Kubelet Kubelet
	Layout
	// Input is what a simulated start needs: machine, configuration, state files,
	// running pods, and the gaps in them.
	startup.Input

	// Source is the flags and files that Config was loaded from, including changes that the caller asks about, as with
	// --set. OwnSource and Configured are the source and the configuration without those changes.
	Source, OwnSource config.Source
	Configured        config.PerRelease
	// Overridden is the node's own configuration if the caller has replaced it, as with --config. It is nil otherwise, or
	// if that configuration is unknown. OverriddenSource is what Overridden was loaded from.
	Overridden       *config.PerRelease
	OverriddenSource config.Source
	// AskedGates are the feature gates in Configured that come from the caller rather than from the node.
	AskedGates map[string]bool
	// SkippedRelease is the release after the node's own, if the caller has asked about it and ckpt does not know it.
	SkippedRelease string

	// Root is the directory in which this process finds the node, or "" for this machine.
	Root string
	// LinkedPaths maps a path on the node that leads through a link to its target below Root. See HostPath.
	LinkedPaths map[string]string
	// HostDir is the path by which this process reaches Dir. NoDir is set if that directory does not exist.
	HostDir string
	NoDir   bool
	// BrokenLink is set if Dir, or another directory that the kubelet needs, is a link without a target.
	BrokenLink BrokenLink
	// Resealed names the state files that are still as ckpt fix --reseal wrote them.
	Resealed []string
	// AwaitsTalos says for a state file whether Talos has yet to check it after the last boot or change of settings. A file
	// has no entry if the times of the node's files do not show that.
	AwaitsTalos map[string]bool
	// StrayPods is set if the running pods seem to have been started by a kubelet with another state directory: none of
	// them has its own directory in Dir, or in the default StateDir.
	StrayPods bool
	// PodsInFlux is set if a container that was being created or removed may have left a gap in the evidence on pods.
	PodsInFlux bool
	// StaticPodIsStopping is set if the running pods are unknown because a static pod is stopping. It is false for an archive.
	StaticPodIsStopping bool
	// ChangedManifests are the manifests that will count as changed once the running kubelet has stopped.
	ChangedManifests []inventory.ChangedManifest
	// PluginSocket is the socket of one device plugin, or "". SilentSockets are the sockets of possible device plugins that do not
	// answer. ckpt collect records neither.
	PluginSocket  string
	SilentSockets []string
	// DeviceFileMayBeOlder is set if the device file lacks pods that the running kubelet may still have in its memory.
	DeviceFileMayBeOlder bool
	// Live is set if the node has /proc/self, which a running system has and most copies lack. SOS is set for an sos report.
	// Both can be set.
	Live, SOS bool
	// Collected is set for an archive from ckpt collect, in which secrets are masked.
	Collected bool
	Booted    time.Time // zero: unknown
	// UnusedMemory is how many bytes of the node's memory are available: MemFree plus Inactive(file) in /proc/meminfo. It
	// is 0 if that is unknown.
	UnusedMemory uint64
	// ReservedCgroups is the state of the cgroups that kubeReservedCgroup and systemReservedCgroup name.
	ReservedCgroups ReservedCgroups
	UserNamespaces  UserNamespaces
	// SwapIsOn is set if the node has swap, and the kubelet's unit does not turn it off. Like Credentials, it is known only for a
	// running system on which ckpt has found the kubelet's flags.
	SwapIsOn    bool
	Credentials Credentials

	// Pods are the names of pods by UID. HadPods is set if the node has the logs of any pod.
	Pods    map[string]Pod
	HadPods bool
	// Drivers are the checkpoints of DRA drivers. The key is the path by which this process reaches the file.
	Drivers map[string]dradriver.Checkpoint
	// ClaimEvidence are the sockets and CDI files of the claims in dra_manager_state.
	ClaimEvidence dradriver.Evidence
	// DeviceNodesErr says why the running kubelet did not report DeviceNodes.
	DeviceNodesErr error
	// Exposed is a world-readable file with environment variables of pods; "": none.
	Exposed string
	// Notes describe how the node was read.
	Notes []string
	// DefaultConfigNote is set if ckpt assumes the default configuration. Unlike Notes, ckpt verify shows it without --steps.
	DefaultConfigNote string
}

// Kubelet is the kubelet that would start next.
type Kubelet struct {
	Release string // "1.37"; "": not found, or not one that can be simulated
	Version string // "v1.37.2"; "": not found
	Binary  string // on the node
	// Running is set if a kubelet answers at its socket, and has accepted its state files. It may be of another release.
	Running bool
	// StartedAsConfigured is set if the running kubelet has started with the present binary, flags and configuration.
	StartedAsConfigured bool
	Outage              Outage
	// Stopped is set if systemd reports that the kubelet's unit has been stopped. Archives do not record that.
	Stopped bool
	// UnitTouched is set if the unit has failed, and one of its files has changed since the load. The change may be harmless.
	UnitTouched bool
}

// Outage is evidence that a kubelet should run and does not. There is no outage while the kubelet is being started, or
// after its service manager was told to stop it.
type Outage string

// The kinds of evidence. ckpt collect stores these values.
const (
	NoOutage Outage = ""
	// Failed means that systemd reports the kubelet's last start as failed, and none of its files has changed since.
	Failed Outage = "failed"
	// AwaitsReload means that the last start has failed, and systemd has not loaded the present files of the unit.
	AwaitsReload Outage = "awaits-reload"
	// Absent means that pods are running without a kubelet, and systemd cannot be asked why.
	Absent Outage = "absent"
)

// IsFailure reports whether systemd says that the kubelet's last start has failed.
func (o Outage) IsFailure() bool { return o == Failed || o == AwaitsReload }

// IsTooNew reports whether the kubelet is newer than all releases that ckpt can simulate.
func (k Kubelet) IsTooNew() bool {
	sinceOldest := kubelet.Span{From: startup.Releases()[0]}
	return k.Version != "" && k.Release == "" && sinceOldest.Has(k.Version)
}

// Minor returns the release of Version, such as "1.39", whether or not it can be simulated. Without a valid Version it
// returns Release.
func (k Kubelet) Minor() string {
	if m, ok := release.Parse(k.Version); ok {
		return m.String()
	}
	return k.Release
}

// DeviceFileTimes show whether the kubelet wrote its device file because a plugin had registered.
type DeviceFileTimes struct {
	Written time.Time
	// Registered is when a plugin last registered shortly before Written, or zero if none did.
	Registered time.Time
}

// Pod is the name of a pod.
type Pod struct{ Namespace, Name string }

// String returns "namespace/name".
func (p Pod) String() string { return p.Namespace + "/" + p.Name }

// PodName returns "namespace/name" for a UID, or "" if the name is not known.
func (s *Snapshot) PodName(uid string) string {
	if p, ok := s.Pods[uid]; ok {
		return p.String()
	}
	return ""
}

// ClaimState returns the content of dra_manager_state, or nil if it is missing or broken.
func (s *Snapshot) ClaimState() *kubelet.DRAState {
	st, _ := s.IntactContent(startup.DRAManagerState).(*kubelet.DRAState)
	return st
}

// Claims returns the status of each resource claim, from the kubelet's file, the drivers' checkpoints and the CDI
// files.
func (s *Snapshot) Claims() []dradriver.Status {
	const file = startup.DRAManagerState
	state := s.ClaimState()
	_, wasRead := s.Files[file]
	isUnreadable := s.Directories[file] || s.Gaps.File(file) != nil
	if !wasRead && !isUnreadable {
		state = new(kubelet.DRAState) // the file does not exist, so the kubelet starts with no claims
	}
	// state is still nil if the file is broken or unreadable.
	return dradriver.Join(state, s.Drivers, s.ClaimEvidence)
}

// NoKubelet reports whether the node shows no sign of a kubelet: no state directory, configuration or version. A
// configuration that could not be read counts as a sign.
func (s *Snapshot) NoKubelet() bool {
	return s.NoDir && s.Source.Main == nil && s.Kubelet.Version == "" && !s.Gaps.Has(gap.Config)
}

// IsBelowRoot reports whether this process reaches the node's files at other paths than the node itself does, as with
// --root /host.
func (s *Snapshot) IsBelowRoot() bool { return s.HostDir != s.Dir }

// PathOf returns the path of a file on the node. name is the base name of a state file, or a path within the kubelet's directory.
func (s *Snapshot) PathOf(name string) string {
	if name == startup.DeviceCheckpoint {
		return DeviceFile
	}
	return path.Join(s.Dir, name)
}

// HostPath returns the path by which this process reaches a result of PathOf, or its directory. Neither a link nor ".." leads out
// of Root.
func (s *Snapshot) HostPath(onNode string) string {
	if s.Root == "" {
		return onNode
	}
	return cmp.Or(s.LinkedPaths[onNode], path.Join(s.Root, path.Join("/", onNode)))
}

// WithFiles returns a copy of the snapshot, as if the changed state files had been written. A nil file is deleted.
func WithFiles(s *Snapshot, changed startup.Files) *Snapshot {
	after := *s
	after.Files = startup.Files{}
	maps.Copy(after.Files, s.Files)
	after.Accepted = maps.Clone(s.Accepted)
	for name, content := range changed {
		after.Files[name] = content
		if content == nil {
			delete(after.Files, name)
		}
		delete(after.Accepted, name) // a loss was accepted only for the old content
	}
	return &after
}

// WithKubeletStopped returns a copy of the snapshot without the evidence that only a running kubelet gives.
func WithKubeletStopped(s *Snapshot) *Snapshot {
	after := *s
	after.Kubelet.Running, after.Kubelet.StartedAsConfigured = false, false
	after.Process = nil
	if s.Running != nil {
		after.Running = s.Running.WithoutKubelet()
	}
	if s.Specs.OnceStopped != nil {
		after.Specs = *s.Specs.OnceStopped
	}
	after.Cache = new(startup.Cache)
	return &after
}

// InstalledSettings returns the node's settings without --set, as its installed kubelet loads them. See [startup.Input.AsInstalled].
func (s *Snapshot) InstalledSettings() config.Effective { return s.AsInstalled(s.Configured) }

// HasOtherSettings reports whether the caller has replaced the node's own configuration, as with --config, by one that differs
// in a setting that ckpt simulates.
func (s *Snapshot) HasOtherSettings() bool {
	if s.Overridden == nil {
		return false
	}
	described := s.Settings()
	if s.Kubelet.Release != "" {
		described = s.SettingsIn(s.Kubelet.Release)
	}
	return !described.IsLike(config.Resolve(*s.Overridden, described.Release, nil))
}
