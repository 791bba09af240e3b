package cpualloc

import "github.com/kubeckpt/ckpt/checkpoint/kubelet"

// uncoreRoundsUp are the releases that take an odd number of CPUs from an
// uncore group; before, a half core never fitted.
var uncoreRoundsUp = kubelet.Span{From: "1.34"}

// socketsCount are the releases in which align-by-socket weighs on the
// distribution, and which cap it.
var socketsCount = kubelet.Span{From: "1.37"}

// takesExactly are the releases that choose CPUs by what each core, socket and node
// has. Before, they went by averages, and a CPU that was offline could mislead them.
var takesExactly = kubelet.Span{From: "1.38"}
