package cpualloc

import "github.com/kubeckpt/ckpt/checkpoint/kubelet"

// uncoreRoundsUp are the releases that can take an odd number of CPUs from an uncore group. Older releases take only
// whole cores.
var uncoreRoundsUp = kubelet.Span{From: "1.34"}

// distributesBySocket are the releases in which align-by-socket affects the distribution across NUMA nodes. They also
// cap each node's share at the free CPUs of the node that has the fewest.
var distributesBySocket = kubelet.Span{From: "1.37"}

// takesExactly are the releases that use the real size of each core, socket and NUMA node. Older releases use averages,
// which an offline CPU can distort.
var takesExactly = kubelet.Span{From: "1.38"}
