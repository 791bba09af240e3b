package checkpoint_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint"
)

type benchClaim[N any] struct {
	Pod     string
	Devices []string
	N       N
}

// BenchmarkUpdate compares the update of one claim with a plain marshal, write, fsync, rename
// and directory fsync of the same value. They take turns, as the speed of a disk changes from
// second to second. A claim with an interface has to be decoded to see that it comes back.
func BenchmarkUpdate(b *testing.B) {
	for _, size := range []int{110, 1100, 11000} {
		b.Run(fmt.Sprint("simple/", size), func(b *testing.B) { benchmarkUpdate(b, size, func(n int) int { return n }) })
		b.Run(fmt.Sprint("time/", size), func(b *testing.B) { benchmarkUpdate(b, size, func(int) time.Time { return time.Now() }) })
		b.Run(fmt.Sprint("interface/", size), func(b *testing.B) { benchmarkUpdate(b, size, func(n int) any { return float64(n) }) })
	}
}

func benchmarkUpdate[N any](b *testing.B, size int, stamp func(int) N) {
	type claims = map[string]benchClaim[N]
	claim := func(n int) benchClaim[N] {
		return benchClaim[N]{"6b3f1c1e-0000-4000-8000-000000000000", []string{"gpu.example.com/gpu=0", "gpu.example.com/gpu=1"}, stamp(n)}
	}
	all := claims{}
	for i := range size {
		all[fmt.Sprintf("%08x-0000-4000-8000-000000000000", uint32(i)*2654435761)] = claim(i)
	}
	path := filepath.Join(b.TempDir(), "claims")
	s := open(b, path, &checkpoint.Options[claims]{Observe: func(checkpoint.Event) {}})
	must(b, s.Update(b.Context(), func(c *claims) error { *c = all; return nil }))
	var ours, plain time.Duration
	var ratios []float64
	for n := 0; b.Loop(); n++ {
		start := time.Now()
		must(b, s.Update(b.Context(), func(c *claims) error { (*c)["x"] = claim(n); return nil }))
		update := time.Since(start)
		all["x"] = claim(n)
		data, err := json.Marshal(all)
		must(b, err)
		plainWrite(b, path+"2", data)
		write := time.Since(start) - update
		ours, plain, ratios = ours+update, plain+write, append(ratios, float64(write)/float64(update))
	}
	slices.Sort(ratios)
	b.ReportMetric(float64(len(ratios))/ours.Seconds(), "updates/s")
	b.ReportMetric(float64(plain)/float64(ours), "of-plain")
	b.ReportMetric(ratios[len(ratios)/2], "median-of-plain")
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
