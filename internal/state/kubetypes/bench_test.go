//go:build unix

package kubetypes

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/migrate"
)

type benchClaim[N any] struct {
	Pod     string
	Devices []string
	N       N
}

// BenchmarkUpdate compares the update of one claim with a plain marshal, write, fsync, rename
// and directory fsync of the same value, in one version. They take turns, as the speed of a disk
// changes from second to second.
func BenchmarkUpdate(b *testing.B) {
	for _, size := range []int{110, 1100, 11000} {
		run := func(name string, benchmark func(*testing.B, int)) {
			b.Run(fmt.Sprint(name, "/", size), func(b *testing.B) { benchmark(b, size) })
		}
		run("strings", updatesOf(strconv.Itoa, false))
		run("metav1.Time", updatesOf(func(n int) metav1.Time { return metav1.Unix(1766645012+int64(n), 0) }, false))
		run("Quantity", updatesOf(func(n int) resource.Quantity { return resource.MustParse(fmt.Sprint(n+1, "Mi")) }, false))
		run("any", updatesOf(func(n int) any { return float64(n) }, false))
		run("any-object", updatesOf(func(n int) any { return map[string]any{"replicas": float64(n), "mode": "shared"} }, false))
		run("two-versions", updatesOf(strconv.Itoa, true))
		run("any-two-versions", updatesOf(func(n int) any { return float64(n) }, true))
	}
}

type benchClaims[N any] struct{ Claims map[string]benchClaim[N] }

// benchVersions has a v1 with the devices of each claim.
func benchVersions[N any]() migrate.Version[benchClaims[N]] {
	type claimsV1 struct{ Claims map[string][]string }
	up := func(claimsV1) (benchClaims[N], error) { return benchClaims[N]{}, errors.ErrUnsupported }
	return migrate.Next(migrate.First[claimsV1]("v1"), "v2", up, func(now benchClaims[N]) claimsV1 {
		old := claimsV1{make(map[string][]string, len(now.Claims))}
		for uid, c := range now.Claims {
			old.Claims[uid] = c.Devices
		}
		return old
	})
}

func updatesOf[N any](stamp func(int) N, twoVersions bool) func(*testing.B, int) {
	claim := func(n int) benchClaim[N] {
		return benchClaim[N]{"6b3f1c1e-0000-4000-8000-000000000000", []string{"gpu.example.com/gpu=0", "gpu.example.com/gpu=1"}, stamp(n)}
	}
	return func(b *testing.B, size int) {
		all := benchClaims[N]{map[string]benchClaim[N]{}}
		for i := range size {
			all.Claims[fmt.Sprintf("%08x-0000-4000-8000-000000000000", uint32(i)*2654435761)] = claim(i)
		}
		options := &checkpoint.Options[benchClaims[N]]{Observe: func(checkpoint.Event) {}}
		if twoVersions {
			options.Version = benchVersions[N]()
		}
		path := filepath.Join(b.TempDir(), "claims")
		s, err := checkpoint.Open(path, options)
		must(b, err)
		must(b, s.Update(b.Context(), func(c *benchClaims[N]) error { *c = all; return nil }))
		changed := "80000000-0000-4000-8000-000000000001"
		var ours, plain stopwatch
		var ratios []float64
		for n := 0; b.Loop(); n++ {
			update := ours.time(func() {
				must(b, s.Update(b.Context(), func(c *benchClaims[N]) error { c.Claims[changed] = claim(n); return nil }))
			})
			write := plain.time(func() {
				all.Claims[changed] = claim(n)
				data, err := json.Marshal(all)
				must(b, err)
				plainWrite(b, path+"2", data)
			})
			ratios = append(ratios, float64(write)/float64(update))
		}
		slices.Sort(ratios)
		b.ReportMetric(float64(len(ratios))/ours.wall.Seconds(), "updates/s")
		b.ReportMetric(float64(plain.wall)/float64(ours.wall), "of-plain")
		b.ReportMetric(ratios[len(ratios)/2], "median-of-plain")
		b.ReportMetric(float64(plain.cpu)/float64(ours.cpu), "cpu-of-plain")
	}
}

// A stopwatch adds up elapsed time, and the CPU time of the process, which other programs disturb less.
type stopwatch struct{ wall, cpu time.Duration }

func (w *stopwatch) time(work func()) time.Duration {
	start, cpu := time.Now(), cpuTime()
	work()
	elapsed := time.Since(start)
	w.wall, w.cpu = w.wall+elapsed, w.cpu+cpuTime()-cpu
	return elapsed
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for bad arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func plainWrite(b *testing.B, path string, data []byte) {
	f, err := os.Create(path + ".plain")
	must(b, err)
	_, err = f.Write(data)
	must(b, err)
	must(b, f.Sync())
	must(b, f.Close())
	must(b, os.Rename(path+".plain", path))
	dir, err := os.Open(filepath.Dir(path))
	must(b, err)
	must(b, dir.Sync())
	must(b, dir.Close())
}
