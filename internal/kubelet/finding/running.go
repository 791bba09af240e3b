package finding

// MayNotReturn says what is at stake wherever advice ends a running pod of which too little is known.
const MayNotReturn = "a pod may not come back if it has no controller, a custom controller, or restartPolicy: Never"

// ConfinedByParent replaces the hint of OtherCPUs and Intruder if the container's own cpuset is right.
const ConfinedByParent = "the container's own cpuset is right, so a parent cgroup may exclude its CPUs; " +
	"check cpuset.cpus.effective of the cgroups above the container, and AllowedCPUs= of their systemd slices"

const (
	repin    = "find the program that changes cgroups; recreating the pod restores its cpuset, but " + MayNotReturn
	recreate = "decide whether to recreate the pod"
)

// How a running container differs from the state files. The first argument names it.
var (
	OtherCPUs = Row{"cpuset-mismatch", Warning, "%s runs on CPUs %s, but is assigned %s%s", repin}
	Intruder  = Row{"exclusive-cpus-shared", Warning, "%s runs on CPUs %s, but %s exclusive to %s",
		"if it is a debug container, stop it, because the kubelet never moves debug containers; otherwise, " + repin}
	OtherNUMANodes = Row{"numa-mismatch", Warning, "%s can use memory of %s, but is assigned %s",
		recreate + "; " + MayNotReturn + ". If a new pod has the same fault, the runtime or another program overrides cpuset.mems"}
	NoAssignment = Row{"assignment-missing", Warning, "%s is Guaranteed and requests %s, but has no entry in %s",
		"a missing entry can be normal if the pod has pod-level resources (spec.resources); otherwise " +
			recreate + " to get the assignment; " + MayNotReturn}
	OtherSize    = Row{"assignment-size-mismatch", Warning, "%s requests %s, but is assigned %s", recreate + "; " + MayNotReturn}
	NoDeviceFile = Row{"device-file-missing", Warning, "%s is assigned %s, which does not exist",
		recreate + ", so that the device plugin is asked again; " + MayNotReturn}
	// The message includes the advice, because a bad answer and the plan of a repair show no hints.
	PluginGone = Row{DeviceNotRegistered.Code, Warning,
		"%s cannot start again until the device plugin for %s registers; bring the plugin back before you restart a running kubelet",
		"check that the device plugin runs on this node, and read its log"}
)

const prepareAgain = "decide whether to recreate the pods of the claim, so that the driver prepares it again; " + MayNotReturn

// How a resource claim differs from what its driver has. The first two arguments name a pod and the claim.
var (
	DriverGone = Row{"claim-driver-gone", Warning, "%s cannot finish terminating or start again: its claim %s needs DRA driver %s, %s",
		"bring the driver back on this node; the kubelet waits for it"}
	CDIUnresolvable = Row{"claim-cdi-unresolvable", Warning, "%s cannot start or restart a container with claim %s: %s", prepareAgain}
	ClaimForgotten  = Row{"claim-forgotten", Warning,
		"%s has claim %s, which is missing from the checkpoint of DRA driver %s: the driver may prepare its devices for another claim", prepareAgain}
	DriverCheckpointCorrupt = Row{"claim-checkpoint-corrupt", Warning,
		"%s has claim %s, but the checkpoint of DRA driver %s is corrupt: the driver may fail, or forget the claim",
		"see the driver's log; if the driver has started without its claims, " + prepareAgain}
)

// Faults that are found only in a DRA driver's own files and sockets.
var (
	ClaimDropped = Row{"claim-dropped", Warning,
		"DRA driver %s has prepared claim %s, which is missing from %s: its pods cannot restart a container, and %s never released",
		"if such a pod still exists, a new sandbox makes the kubelet prepare the claim again; let a pod with restartPolicy: Never finish"}
	DriverUnwatched = Row{"claim-driver-unwatched", Warning,
		"DRA driver %s registers in %s, but the kubelet watches %s: no pod with one of its claims can start",
		"configure the driver with the kubelet's --root-dir"}
)

// CPUDriverConflict takes the name of the driver.
var CPUDriverConflict = Row{"claim-cpu-policy-conflict", Warning,
	"DRA driver %s and cpuManagerPolicy static exclude each other: the kubelet overwrites the CPUs that the driver gives to containers",
	"use only one of them on this node; to see the steps for keeping the driver, run ckpt verify --set cpuManagerPolicy=none"}

// Mismatches lists all findings about an assignment that does not match the node.
var Mismatches = []Row{OtherCPUs, Intruder, OtherNUMANodes, NoAssignment, OtherSize, NoDeviceFile, DeviceNotRegistered,
	DriverGone, CDIUnresolvable, ClaimForgotten, DriverCheckpointCorrupt, ClaimDropped, DriverUnwatched}
