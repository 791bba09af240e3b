// Package effort scales randomized and sampled tests, which are small by default. With
// CKPT_EFFORT=20, they try twenty times as many cases.
package effort

import (
	"flag"
	"os"
	"runtime/debug"
	"strconv"
)

func factor() int {
	n, err := strconv.Atoi(os.Getenv("CKPT_EFFORT"))
	if err != nil {
		return 1
	}
	return max(n, 1)
}

// Times returns how often to do what is usually done n times.
func Times(n int) int { return n * factor() }

// Every returns the step through cases of which usually every nth is tried.
func Every(n int) int { return max(n/factor(), 1) }

// Sample returns every fourth case, and all from CKPT_EFFORT=3 on.
func Sample[T any](all []T) (some []T) {
	for i := 0; i < len(all); i += Every(4) {
		some = append(some, all[i])
	}
	return some
}

// RelaxGC trades memory for time. Tests allocate much and keep little, so by default the
// collector runs after every few megabytes. Call it from TestMain; benchmarks keep the default.
func RelaxGC() {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() != "" {
		return
	}
	debug.SetGCPercent(1000)
	debug.SetMemoryLimit(512 << 20)
}
