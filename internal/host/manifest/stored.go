package manifest

import (
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// These types define formats 1 to 4. Existing archives depend on their JSON tags, so the tags never change. If a stored
// type has the same fields as the type in use, a plain Go conversion converts it. That conversion stops compiling as soon
// as the two types differ.

// storedManifest is the top level of ckpt-collect.json.
type storedManifest struct {
	Format int         `json:"format"`
	Masked []string    `json:"masked"`
	Facts  storedFacts `json:"facts"`
	Index  storedIndex `json:"index"`
}

type storedFacts struct {
	Launch    storedLaunch              `json:"launch"`
	Listening bool                      `json:"listening"`
	Outage    node.Outage               `json:"outage,omitzero"`
	KernelSys bool                      `json:"kernelSys"`
	Booted    time.Time                 `json:"booted"`
	Pods      storedObservation         `json:"pods"`
	Drivers   map[string]storedDriver   `json:"drivers"`
	Accepted  map[string][]storedHolder `json:"accepted"`

	PluginSockets startup.PluginSockets `json:"pluginSockets,omitzero"`
	StaticPods    []storedSpec          `json:"staticPods,omitzero"`
	ListedPods    []storedSpec          `json:"listedPods,omitzero"`

	DeviceNodes   map[string]map[string][]int `json:"deviceNodes,omitzero"`
	ClaimEvidence storedClaimEvidence         `json:"claimEvidence,omitzero"`

	// From format 3 on.
	ManifestDir   inventory.ManifestDir `json:"manifestDir,omitzero"`
	ChangedConfig []string              `json:"changedConfig,omitzero"`
	ChangedBinary bool                  `json:"changedBinary,omitzero"`

	// From format 4 on.
	StartedAsConfigured bool          `json:"startedAsConfigured,omitzero"`
	Cgroups             storedCgroups `json:"reservedCgroups,omitzero"`

	RegularContainers map[string][]string   `json:"regularContainers,omitzero"`
	AwaitsTalos       map[string]bool       `json:"awaitsTalos,omitzero"`
	DeviceFile        storedDeviceFileTimes `json:"deviceFile,omitzero"`

	PastLimit        string                  `json:"pastLimit,omitzero"`
	BrokenLink       storedLink              `json:"brokenLink,omitzero"`
	InvalidManifests []storedInvalidManifest `json:"invalidManifests,omitzero"`
	UnreadManifests  []string                `json:"unreadManifests,omitzero"`
	ManifestCopies   []storedManifestCopies  `json:"manifestCopies,omitzero"`
	UserNamespaces   storedUserNamespaces    `json:"userNamespaces,omitzero"`
	SwapIsOn         bool                    `json:"swapIsOn,omitzero"`
	Credentials      storedCredentials       `json:"credentials,omitzero"`
}

type storedCredentials struct {
	Dir               string                                 `json:"dir,omitzero"`
	Faults            map[node.CredentialFile]node.FileFault `json:"faults,omitzero"`
	Expiry            time.Time                              `json:"expiry,omitzero"`
	OnlyStopsRotation bool                                   `json:"onlyStopsRotation,omitzero"`
	MissingKubeconfig string                                 `json:"missingKubeconfig,omitzero"`
	BadFiles          []storedBadFile                        `json:"badFiles,omitzero"`
}

type storedBadFile struct {
	Role   node.FileRole  `json:"role"`
	Path   string         `json:"path"`
	Fault  node.FileFault `json:"fault"`
	Expiry time.Time      `json:"expiry,omitzero"`
}

type storedUserNamespaces struct {
	Lengths  map[string]uint32 `json:"lengths,omitzero"`
	FirstIDs map[string]uint32 `json:"firstIDs,omitzero"`
	Range    *storedIDRange    `json:"range,omitzero"`
	BadFiles []storedBadFile   `json:"badFiles,omitzero"`
	Unread   string            `json:"unread,omitzero"`
}

type storedIDRange struct {
	First int64 `json:"first"`
	Count int64 `json:"count"`
}

type storedDeviceFileTimes struct {
	Written    time.Time `json:"written"`
	Registered time.Time `json:"registered,omitzero"`
}

type storedLink struct {
	Dir    string `json:"dir"`
	Target string `json:"target"`
}

type storedInvalidManifest struct {
	Pod      string   `json:"pod"`
	File     string   `json:"file"`
	Why      string   `json:"why"`
	Releases []string `json:"releases,omitzero"`

	References []string `json:"references,omitzero"`
	Outlived   bool     `json:"outlived,omitzero"`
}

type storedManifestCopies struct {
	Pod   string               `json:"pod"`
	Files []storedManifestCopy `json:"files"`
}

type storedManifestCopy struct {
	File          string   `json:"file"`
	Invalid       bool     `json:"invalid,omitzero"`
	RefusedBy     []string `json:"refusedBy,omitzero"`
	HasReferences bool     `json:"hasReferences,omitzero"`
}

type storedIndex struct {
	Missing    []string             `json:"missing"`
	Whole      []string             `json:"whole"`
	Unreadable map[string]input.Gap `json:"unreadable"`
}

type storedCgroups struct {
	Driver node.CgroupDriver            `json:"driver,omitzero"`
	Faults map[string]storedCgroupFault `json:"faults,omitzero"`
}

type storedCgroupFault struct {
	Missing     bool     `json:"missing,omitzero"`
	Controllers []string `json:"controllers,omitzero"`
	Unreadable  bool     `json:"unreadable,omitzero"`
}

type storedLaunch struct {
	storedLayout
	Binary   string      `json:"Binary"`
	Version  string      `json:"Version"`
	Guessed  bool        `json:"Guessed"`
	Hostname string      `json:"Hostname"`
	Gaps     []storedGap `json:"Gaps"`
}

type storedLayout struct {
	Distribution  string              `json:"Distribution"`
	Dir           string              `json:"Dir"`
	Service       string              `json:"Service"`
	Mask          string              `json:"Mask"`
	ManualStop    string              `json:"ManualStop"`
	Args          []storedArg         `json:"Args"`
	Origin        node.Origin         `json:"Origin"`
	FlagList      string              `json:"FlagList,omitempty"`
	Unused        []storedUnusedArgs  `json:"Unused,omitempty"`
	Omitted       []string            `json:"Omitted"`
	Vendor        storedVendor        `json:"Vendor"`
	Process       *storedProcess      `json:"Process"`
	RuntimeSocket string              `json:"RuntimeSocket"`
	RuntimeDir    string              `json:"RuntimeDir"`
	Deleted       []storedDeletion    `json:"Deleted"`
	Copied        map[string]string   `json:"Copied"`
	GatedDropIns  *storedGatedDropIns `json:"GatedDropIns,omitempty"`
	Generated     []string            `json:"Generated"`
	GeneratedFrom string              `json:"GeneratedFrom"`
	Kubeconfig    string              `json:"Kubeconfig,omitzero"`
}

type storedUnusedArgs struct {
	File       string `json:"File"`
	Key        string `json:"Key"`
	ReplacedBy string `json:"ReplacedBy,omitempty"`
}

type storedArg struct {
	Text string `json:"Text"`
	File string `json:"File"`
}

type storedVendor struct {
	Flags    []string            `json:"Flags"`
	Gates    []string            `json:"Gates"`
	AnyGate  bool                `json:"AnyGate"`
	Reserved config.ReservedCPUs `json:"Reserved"`
	// From format 2 on.
	UngatedUncore bool `json:"UngatedUncore,omitzero"`
}

type storedProcess struct {
	Started time.Time `json:"Started"`
	Ready   time.Time `json:"Ready"`
	Current bool      `json:"Current"`
}

type storedDeletion struct {
	Name string    `json:"Name"`
	By   string    `json:"By"`
	File string    `json:"File"`
	When node.When `json:"When"`
}

type storedGatedDropIns struct {
	Dir  string `json:"Dir"`
	From string `json:"From"`
}

type storedGap struct {
	Part   gap.Part `json:"Part"`
	Path   string   `json:"Path"`
	Reason string   `json:"Reason"`
	Next   string   `json:"Next"`
}

type storedObservation struct {
	Pods           []storedPod `json:"Pods"`
	Shared         []storedPod `json:"Shared"`
	NoCgroup       []string    `json:"Finished"`
	Busy           bool        `json:"Busy"`
	Incomplete     string      `json:"Incomplete"`
	NoTrace        bool        `json:"NoTrace"`
	NoRecords      string      `json:"NoRecords"`
	At             time.Time   `json:"At"`
	Changed        time.Time   `json:"Changed"`
	MissingDevices []string    `json:"MissingDevices"`
	// From format 3 on.
	HasToken     map[string]bool `json:"HasToken,omitzero"`
	RoomMilliCPU int64           `json:"RoomMilliCPU,omitzero"`
	RoomMemory   uint64          `json:"RoomMemory,omitzero"`
	NoNetwork    bool            `json:"NoNetwork,omitzero"`
	// From format 4 on.
	UsedMemory uint64 `json:"UsedMemory,omitzero"`
}

type storedPod struct {
	UID        string            `json:"UID"`
	Containers []storedContainer `json:"Containers"`
	Stopped    bool              `json:"Stopped"`
	HugePages  map[string]uint64 `json:"HugePages"`
	Unknown    string            `json:"Unknown"`
	// From format 2 on.
	EndedListed bool   `json:"EndedListed,omitzero"`
	MinMilliCPU int64  `json:"MinMilliCPU,omitzero"`
	MaxMilliCPU int64  `json:"MaxMilliCPU,omitzero"`
	Memory      uint64 `json:"Memory,omitzero"`
}

type storedContainer struct {
	Name          string            `json:"Name"`
	Created       time.Time         `json:"Created"`
	Runs          bool              `json:"Runs"`
	Crashes       bool              `json:"Crashes"`
	Asked         int               `json:"Asked"`
	NoQuota       bool              `json:"NoQuota"`
	NUMANodes     []int             `json:"NUMANodes"`
	Memory        map[string]uint64 `json:"Memory"`
	CPUs          storedSet         `json:"CPUs,omitzero"`
	InitialCPUs   storedSet         `json:"InitialCPUs,omitzero"`
	EffectiveCPUs storedSet         `json:"EffectiveCPUs,omitzero"`
	EffectiveMems storedSet         `json:"EffectiveMems,omitzero"`
	// From format 2 on.
	Starts int `json:"Starts,omitzero"`
	// From format 4 on.
	OOMScoreAdj int  `json:"OOMScoreAdj,omitzero"`
	Sandboxed   bool `json:"Sandboxed,omitzero"`
}

type storedDriver struct {
	Driver  string        `json:"driver"`
	Version string        `json:"version"`
	Corrupt bool          `json:"corrupt"`
	Claims  []storedClaim `json:"claims"`
}

type storedClaim struct {
	UID     string   `json:"uid"`
	Name    string   `json:"name"`
	State   string   `json:"state"`
	Devices []string `json:"devices"`
}

type storedHolder struct {
	Pod       string            `json:"pod"`
	CPUs      string            `json:"cpus,omitempty"`
	Memory    map[string]uint64 `json:"memory,omitempty"`
	Devices   map[string]int    `json:"devices,omitempty"`
	Allocated map[string]string `json:"allocated,omitempty"`
	Why       string            `json:"why,omitempty"`
}

// storedSet is a set of CPUs or NUMA nodes in the kernel's list format.
type storedSet struct{ set cpuset.CPUSet }

func (s storedSet) IsZero() bool { return s.set.IsEmpty() }

func (s storedSet) MarshalText() ([]byte, error) { return []byte(s.set.String()), nil }

func (s *storedSet) UnmarshalText(text []byte) (err error) {
	s.set, err = cpulist.ParseSet(string(text))
	return err
}

// load returns a copy of the stored CPU set. If the set was absent from the JSON, the copy is cpuset.New() and not the zero
// CPUSet. That matters because CPUSet.Equals treats those two as different.
func (s storedSet) load() cpuset.CPUSet { return s.set.Clone() }
