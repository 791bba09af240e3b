package cpualloc

import "github.com/kubeckpt/ckpt/checkpoint/kubelet"

// uncoreRoundsUp are the releases that take an odd number of CPUs from an
// uncore group; before, a half core never fitted.
var uncoreRoundsUp = kubelet.Span{From: "1.34"}

// distributesBySocket are the releases in which align-by-socket affects the distribution across
// NUMA nodes, and in which no node gives more than the poorest has.
var distributesBySocket = kubelet.Span{From: "1.37"}

// takesExactly are the releases that choose CPUs by what each core, socket and node
// has. Before, they went by averages, and a CPU that was offline could mislead them.
var takesExactly = kubelet.Span{From: "1.38"}
