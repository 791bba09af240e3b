package kubelet

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/allocation"
	"github.com/kubeckpt/ckpt/internal/kubelet/cpumanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/devicemanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/dra"
	"github.com/kubeckpt/ckpt/internal/kubelet/memorymanager"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// go doc does not look behind an alias, so each comment lists the members. tools/api
// checks that none is missing.

// CPUState is the content of a cpu_manager_state. [ParseCPUs] reads its cpusets.
//
//	PolicyName    string
//	DefaultCPUSet string                       // the shared CPUs
//	Entries       map[string]map[string]string // pod UID → container → cpuset
//	PodEntries    map[string]string            // pod UID → cpuset
//	Baselines     map[string]map[string]string // as Entries, before a resize
//	Containers    map[string]string            // container ID → cpuset; cpu/v1 only
//
//	func (*CPUState) Holders(yield func(pod, container string))
type CPUState = cpumanager.State

// MemoryState is the content of a memory_manager_state.
//
//	PolicyName   string
//	MachineState NUMANodes
//	Entries      ContainerMemory
//	PodEntries   PodsMemory
//
//	func (*MemoryState) Holders(yield func(pod, container string))
type MemoryState = memorymanager.State

// ContainerMemory is a map[string]map[string][]Block, by pod UID and container name.
type ContainerMemory = memorymanager.Containers

// PodsMemory is a map[string]PodMemory, by pod UID.
type PodsMemory = memorymanager.Pods

// PodMemory is the memory that is assigned to a pod, for its containers to share.
//
//	MemoryBlocks []Block
type PodMemory = memorymanager.Pod

// NUMANodes is a map[int]*NUMANode, by NUMA node ID.
type NUMANodes = memorymanager.Nodes

// NUMANode is one NUMA node as the memory manager sees it.
//
//	NumberOfAssignments int
//	MemoryMap           map[ResourceName]*MemoryTable
//	Cells               []int                         // the nodes of its group, itself included
type NUMANode = memorymanager.Node

// MemoryTable counts the bytes of one resource on one NUMA node.
//
//	TotalMemSize   uint64
//	SystemReserved uint64
//	Allocatable    uint64
//	Reserved       uint64 // assigned to pods
//	Free           uint64
type MemoryTable = memorymanager.Table

// Block is memory of one type assigned to a container.
//
//	NUMAAffinity []int
//	Type         ResourceName // "memory", "hugepages-2Mi"
//	Size         uint64       // bytes
//
//	func (Block) Identity() string // unique among the blocks of a container
type Block = memorymanager.Block

// DeviceState is the content of a kubelet_internal_checkpoint.
//
//	PodDeviceEntries  []DeviceEntry
//	RegisteredDevices map[string][]string // resource → device IDs
//
//	func (*DeviceState) Holders(yield func(pod, container string))
type DeviceState = devicemanager.State

// DeviceEntry lists the devices of one resource that are assigned to one container.
//
//	PodUID        string
//	ContainerName string
//	ResourceName  string
//	DeviceIDs     DevicesPerNUMA
//	AllocResp     []byte         // protobuf v1beta1.ContainerAllocateResponse
//
//	func (DeviceEntry) IDs() []string    // all devices, in the order of their NUMA nodes
//	func (DeviceEntry) Identity() string // unique among the entries of a file
type DeviceEntry = devicemanager.Entry

// DevicesPerNUMA is a map[int64][]string of device IDs, by NUMA node; -1 is no affinity.
type DevicesPerNUMA = devicemanager.PerNUMA

// DRAState is the content of a dra_manager_state.
//
//	Claims             []ClassicClaim // up to 1.30
//	ClaimInfoStateList []Claim        // from 1.31
//
//	func (DRAState) List() []Claim                              // the claims of any release
//	func (DRAState) MarshalJSON() ([]byte, error)
//	func (*DRAState) Holders(yield func(pod, container string))
type DRAState = dra.State

// Claim is a prepared resource claim.
//
//	ClaimUID    string
//	ClaimName   string
//	Namespace   string
//	PodUIDs     NameSet
//	DriverState map[string]DriverState // by driver name
//
//	func (Claim) Identity() string // the UID
type Claim = dra.Claim

// ClassicClaim is a prepared resource claim up to 1.30.
//
//	DriverName      string
//	ClassName       string
//	ClaimUID        string
//	ClaimName       string
//	Namespace       string
//	PodUIDs         NameSet
//	ResourceHandles []ClaimHandle
//	CDIDevices      map[string][]string // by driver name
//
//	func (ClassicClaim) Identity() string // the UID
type ClassicClaim = dra.ClassicClaim

// ClaimHandle is what a driver allocated for a [ClassicClaim].
//
//	DriverName string
//	Data       string
//	Structured any    // 1.30 only
type ClaimHandle = dra.Handle

// ClaimDevice is one device of a [Claim].
//
//	PoolName     string
//	DeviceName   string
//	ShareID      *string  // from 1.35
//	RequestNames []string
//	CDIDeviceIDs []string
//
//	func (ClaimDevice) Identity() string // distinguishes the devices of a claim
type ClaimDevice = dra.Device

// DriverState is what one driver prepared for a [Claim].
//
//	Devices            []ClaimDevice
//	SkipNodeOperations []string      // from 1.37
type DriverState = dra.DriverState

// NameSet is a map[string]Member: a set of names, such as pod UIDs.
type NameSet = dra.NameSet

// Member is the empty struct that a [NameSet] stores.
type Member = dra.Member

// AllocatedState is the content of an allocated_pods_state, actuated_pods_state or
// pod_status_manager_state. Its maps are by pod UID, then by container name.
// Objects replaces texts that may be secret with hide, unless that is empty.
//
//	Pods         map[string]PodResources            // from 1.33
//	Containers   map[string]map[string]Requirements // 1.32
//	Lists        map[string]map[string]ResourceList // up to 1.31
//	ResizeStatus map[string]string                  // up to 1.31
//
//	func (AllocatedState) ByPod() map[string]PodResources             // of any release
//	func (*AllocatedState) Objects(hide string) []json.RawMessage     // whole pods, from 1.38
//	func (*AllocatedState) Careful() *AllocatedState                  // without whole pods
//	func (*AllocatedState) Holders(yield func(pod, container string))
//	func (AllocatedState) MarshalJSON() ([]byte, error)
type AllocatedState = allocation.State

// PodResources is what was allocated to one pod.
//
//	ContainerResources   map[string]Requirements
//	PodLevelResources    *Requirements           // from 1.35
//	EmptyDirVolumeLimits map[string]*Quantity    // from 1.37
//
//	func (PodResources) Name() (namespace, name string)          // from 1.38
//	func (PodResources) Env(yield func(name, value string) bool) // literal values, from 1.38
type PodResources = allocation.Pod

// Requirements are the resources of a container or a pod.
//
//	Limits   ResourceList
//	Requests ResourceList
//	Claims   []ResourceClaim
type Requirements = allocation.Requirements

// ResourceClaim refers to one of a pod's claims.
//
//	Name    string
//	Request string
type ResourceClaim = allocation.Claim

// ResourceList is a map[ResourceName]Quantity.
type ResourceList = allocation.List

// ResourceName is a string that names a Kubernetes resource: "cpu", "hugepages-1Gi".
type ResourceName = quantity.Resource

// Quantity is an amount as Kubernetes writes it ("500m", "1536Mi"). It converts to a
// resource.Quantity of k8s.io/apimachinery. Scaled values are rounded away from zero,
// and ok is false if the result does not fit.
//
//	Format resource.Format
//
//	func (Quantity) String() string
//	func (Quantity) Int64() (n int64, ok bool)                // not ok for a fraction
//	func (Quantity) Plain() (n int64, ok bool)                // nor for 1000m or 1.5Gi
//	func (Quantity) MilliValue() (n int64, ok bool)
//	func (Quantity) MicroValue() (n int64, ok bool)
//	func (Quantity) Scaled(resource.Scale) (n int64, ok bool)
//	func (Quantity) Float64() float64
//	func (Quantity) Sign() int
//	func (Quantity) Cmp(Quantity) int
//	func (Quantity) Equal(Quantity) bool
//	func (Quantity) Add(Quantity) Quantity
//	func (Quantity) MarshalJSON() ([]byte, error)
//	func (*Quantity) UnmarshalJSON([]byte) error
type Quantity = quantity.Quantity

// ParseQuantity reads an amount as a kubelet does.
func ParseQuantity(text string) (Quantity, error) { return quantity.Parse(text) }

// ParseCPUs returns the CPUs of a set in the list format, "0-3,8", in order.
func ParseCPUs(list string) ([]int, error) { return cpumanager.ParseList(list) }
