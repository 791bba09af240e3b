// Package effort decides how much the tests do.
//
// A plain "go test" is the quick run, in which long tests take a small fixed sample of their cases. With CKPT_EFFORT=1, the
// tests run as in .ci/run, and the numbers that they pass to this package hold. CKPT_EFFORT=20 tries twenty times as many
// random cases.
//
// Without the variable, -run, -fuzz or a flag of the tests, such as -update, also means an effort of 1. So -run is not limited
// to the quick sample, and no golden is written from it. But only the variable lets a test mount a file system or start systemd.
package effort

import (
	"cmp"
	"flag"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// quickShare is the part of the random cases that the quick run tries: one in so many.
const quickShare = 10

// configured returns CKPT_EFFORT, or 0 if it is not a positive number.
func configured() int {
	n, _ := strconv.Atoi(os.Getenv("CKPT_EFFORT"))
	return max(n, 0)
}

// asksForTests reports whether flags choose tests or cases, or ask for new goldens.
func asksForTests(flags *flag.FlagSet) (asks bool) {
	flags.Visit(func(f *flag.Flag) {
		if f.Name == "test.run" || f.Name == "test.fuzz" || !strings.HasPrefix(f.Name, "test.") {
			asks = true
		}
	})
	return asks
}

// Quick reports whether this is the quick run. Like all that depends on the effort, it needs the parsed flags, so it must not
// initialise a package's variable.
func Quick() bool { return configured() == 0 && !asksForTests(flag.CommandLine) }

// Long skips a test in the quick run. It is for a slow test that has no cases to sample.
func Long(t testing.TB) {
	t.Helper()
	if Quick() {
		t.Skipf("takes long; run it with -run '^%s$', or set CKPT_EFFORT=1", t.Name())
	}
}

// MayMount reports whether tests may mount file systems and start systemd.
func MayMount() bool { return configured() > 0 }

// Mounts skips a test that mounts a file system or starts systemd, unless that is allowed.
func Mounts(t testing.TB) {
	t.Helper()
	if !MayMount() {
		t.Skip("mounts file systems; to run it, set CKPT_EFFORT=1 as root")
	}
}

// factor returns the effort as a fraction.
func factor() (times, per int) {
	if Quick() {
		return 1, quickShare
	}
	return max(configured(), 1), 1
}

// Times scales a number of cases. It rounds up, so Times(1) is never less than 1.
func Times(n int) int {
	times, per := factor()
	return (n*times + per - 1) / per
}

// Cases is [Times] for cases that are so slow that the quick run tries only a few.
func Cases(n, few int) int {
	if Quick() {
		return few
	}
	return Times(n)
}

// Every scales the step through cases of which every nth is tried.
func Every(n int) int {
	times, per := factor()
	return max(n*per/times, 1)
}

// Sample returns the cases at a step of Every(4): all from CKPT_EFFORT=3 on.
func Sample[T any](all []T) []T { return atStep(all, Every(4)) }

// Some returns the cases at a step of Every(1): all, except in the quick run.
func Some[T any](all []T) []T { return atStep(all, Every(1)) }

// Few returns all cases, except in the quick run, which takes n of them at even distances.
func Few[T any](n int, all []T) []T {
	if !Quick() {
		return all
	}
	return atStep(all, (len(all)+n-1)/n)
}

// FewOf is [Few] for a table that is a map.
func FewOf[K cmp.Ordered, T any](n int, all map[K]T) map[K]T {
	few := map[K]T{}
	for _, key := range Few(n, slices.Sorted(maps.Keys(all))) {
		few[key] = all[key]
	}
	return few
}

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
