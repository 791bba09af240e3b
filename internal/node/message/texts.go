package message

// The texts that the simulated start prints, with the kubelet's typing errors.
const (
	CPUsDiffer          Text = `current set of available CPUs "{online}" doesn't match with CPUs in state "{recorded}"`
	ReservedNotShared   Text = `not all reserved cpus: "{reserved}" are present in defaultCpuSet: "{shared}"`
	ReservedStillShared Text = `some of strictly reserved cpus: "{reserved}" are present in defaultCpuSet: "{shared}"`
	SharedPoolEmpty     Text = `default cpuset cannot be empty`
	AssignmentOverlaps  Text = `pod: {uid}, container: {container} cpuset: "{cpus}" overlaps with default cpuset "{shared}"`
	ReservedOffline     Text = `reserved-cpus: {reserved} is not a subset of online-cpus: {online}`
	NoCPUReserved       Text = `[cpumanager] unable to determine reserved CPU resources for static policy`
	TooManyCPUsReserved Text = `[cpumanager] unable to reserve the required amount of CPUs (size of {found} did not equal {count})`

	MemoryDiffers        Text = `[memorymanager] the expected machine state is different from the real one`
	MachineStateEmpty    Text = `[memorymanager] machine state can not be empty when it has memory assignments`
	AssignedNUMANodeGone Text = `[memorymanager] (pod: {uid}, container: {container}) the memory assignment uses the NUMA that does not exist`
	AssignedMemoryGone   Text = `[memorymanager] (pod: {uid}, container: {container}) ` +
		`the memory assignment uses memory resource that does not exist`
	ReservedMemorySum     Text = `the total amount "{reserved}" of type "{resource}" is not equal to the value "{expected}" determined by Node Allocatable feature`
	NoMemoryReserved      Text = `[memorymanager] you should specify the system reserved memory`
	ReservedNUMANodeGone  Text = `the reserved memory configuration references a NUMA node {node} that does not exist on this machine`
	ReservedMemoryInexact Text = `could not covert a variable of type Quantity to int64`

	UnknownPolicy          Text = `unknown policy: "{policy}"`
	PolicyForWindows       Text = `policy "BestEffort" is not available for platform "linux"`
	OptionsWithoutPolicy   Text = `None policy: received unsupported options={}`
	UnknownCPUOption       Text = `unknown CPU Manager Policy option: "{option}"`
	UnknownTopologyOption  Text = `unknown Topology Manager Policy option: "{option}"`
	CPUOptionGated         Text = `CPU Manager Policy {level}-level Options not enabled, but option "{option}" provided`
	TopologyOptionGated    Text = `topology manager policy {level}-level options not enabled, but option "{option}" provided`
	TopologyOptionGatedOld Text = `Topology Manager Policy {level}-level Options not enabled, but option "{option}" provided`
	CPUOptionsGated        Text = `CPU Manager policy options {} require feature gates "{gate}", "{otherGate}" enabled`
	TopologyOptionsGated   Text = `topology manager policy options {} require feature gates "{gate}" enabled`
	BadOptionValue         Text = `bad value for option "{option}": {error}`
	OptionNotANumber       Text = `unable to convert policy option to integer "{option}": {error}`
	OptionTooSmall         Text = `the minimum value of "{option}" should not be less than {minimum}`
	OptionsConflict        Text = `static policy options {option} and {otherOption} can not be used at the same time`
	SocketsAndSingleNode   Text = `Topolgy manager single-numa-node policy is incompatible with CPUManager align-by-socket policy option`
	MoreSocketsThanNodes   Text = `Align by socket is not compatible with hardware where number of sockets are more than number of NUMA`
	TooManyNUMANodes       Text = `unsupported on machines with more than {limit} NUMA Nodes`
	BadReservation         Text = `--{kind}-reserved value failed to parse: {error}`
	UnknownEvictionSignal  Text = `unsupported eviction signal {signal}`
	EvictionShareOutside   Text = `eviction percentage threshold {signal} must be {bound}: {value}`
	EvictionAmountNegative Text = `eviction threshold {signal} must be positive: {value}`
)
