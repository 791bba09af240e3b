//go:build unix

package kubetypes

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/filestore"
)

// BenchmarkManager compares CreateCheckpoint with the same write without its check, and also times GetCheckpoint. The three take
// turns, because the speed of a disk changes from second to second.
func BenchmarkManager(b *testing.B) {
	type claims = map[string]benchClaim[string]
	for _, size := range []int{110, 1100, 11000} {
		all := claims{}
		for i := range size {
			uid := fmt.Sprintf("%08x-0000-4000-8000-000000000000", uint32(i)*2654435761)
			all[uid] = benchClaim[string]{uid, []string{"gpu.example.com/gpu=0", "gpu.example.com/gpu=1"}, strconv.Itoa(i)}
		}
		b.Run(fmt.Sprint("sum-of-value/", size), func(b *testing.B) {
			benchmarkManager(b, &summedValue[claims]{Value: all}, func() checkpoint.Checkpoint { return &summedValue[claims]{} })
		})
		b.Run(fmt.Sprint("sum-of-JSON/", size), func(b *testing.B) {
			benchmarkManager(b, &summedJSON[claims]{Value: all}, func() checkpoint.Checkpoint { return &summedJSON[claims]{} })
		})
		b.Run(fmt.Sprint("constructor/", size), func(b *testing.B) {
			benchmarkManager(b, newConstructed(all), func() checkpoint.Checkpoint { return newConstructed(claims{}) })
		})
	}
}

func benchmarkManager(b *testing.B, value checkpoint.Checkpoint, newReader func() checkpoint.Checkpoint) {
	store, err := filestore.Open(filestore.OS{}, b.TempDir())
	must(b, err)
	m := checkpoint.NewManager(store)
	var checked, unchecked, read stopwatch
	var ratios []float64
	for b.Loop() {
		with := checked.time(func() { must(b, m.CreateCheckpoint("claims", value)) })
		without := unchecked.time(func() {
			data, err := value.MarshalCheckpoint()
			must(b, err)
			must(b, store.Write("claims", data))
		})
		read.time(func() { must(b, m.GetCheckpoint("claims", newReader())) })
		ratios = append(ratios, float64(with)/float64(without))
	}
	milliseconds := func(w stopwatch) float64 { return float64(w.wall) / float64(time.Millisecond) / float64(len(ratios)) }
	slices.Sort(ratios)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(milliseconds(checked), "ms/write")
	b.ReportMetric(milliseconds(unchecked), "ms/unchecked")
	b.ReportMetric(milliseconds(read), "ms/read")
	b.ReportMetric(ratios[len(ratios)/2], "median-write/unchecked")
	b.ReportMetric(float64(checked.cpu)/float64(unchecked.cpu), "cpu-write/unchecked")
	b.ReportMetric(float64(read.cpu)/float64(unchecked.cpu), "cpu-read/unchecked")
}
