// Package effort scales randomized and sampled tests. Their numbers hold for CKPT_EFFORT=1, and
// CKPT_EFFORT=20 tries twenty times as many cases. Without the variable, a third is tried.
package effort

import (
	"flag"
	"os"
	"runtime/debug"
	"strconv"
)

// factor returns the effort as a fraction.
func factor() (times, per int) {
	n, err := strconv.Atoi(os.Getenv("CKPT_EFFORT"))
	if err != nil || n < 1 {
		return 1, 3
	}
	return n, 1
}

// Times scales a number of cases. It rounds up, so Times(1) is never less than 1.
func Times(n int) int {
	times, per := factor()
	return (n*times + per - 1) / per
}

// Every scales the step through cases of which every nth is tried.
func Every(n int) int {
	times, per := factor()
	return max(n*per/times, 1)
}

// Sample returns the cases at a step of Every(4): all from CKPT_EFFORT=3 on.
func Sample[T any](all []T) []T { return atStep(all, Every(4)) }

// Some returns the cases at a step of Every(1): all with any CKPT_EFFORT.
func Some[T any](all []T) []T { return atStep(all, Every(1)) }

func atStep[T any](all []T, step int) (some []T) {
	for i := 0; i < len(all); i += step {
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
