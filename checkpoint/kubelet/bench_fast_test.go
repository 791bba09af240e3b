package kubelet

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/kubelet/fastsum"
)

var samplePods = []int{1, 110, 5000}

// BenchmarkSums compares the check of a file's checksums, from its bytes, with the
// kubelet's way.
func BenchmarkSums(b *testing.B) {
	for _, s := range sampleFormats {
		for _, pods := range samplePods {
			b.Run(s.name+"/"+strconv.Itoa(pods), func(b *testing.B) {
				blob, k := sampleFile(b, s.kind, s.release, pods), testedKind(s.kind)
				scan := k.scanner(s.name)
				var sc fastsum.Scanner
				duel(b, func() {
					if !scan(&sc, blob) {
						b.Fatal("not verified")
					}
				}, func() { k.reference(b, s.name, blob) })
			})
		}
	}
}

// BenchmarkJudge compares the full verdict for all releases, findings included, on
// the files that kubelets wrote for 110 pods, with the check that one kubelet makes.
func BenchmarkJudge(b *testing.B) {
	for _, g := range goldens(b) {
		if !strings.Contains(g.File, "110") {
			continue
		}
		b.Run(strings.TrimSuffix(g.File, ".json"), func(b *testing.B) {
			blob, k := g.read(b), testedKind(g.Kind)
			version := Judge(blob, g.options()).Format
			duel(b, func() { Judge(blob, Options{Kind: g.Kind}) }, func() { k.reference(b, version, blob) })
		})
	}
}

// duel runs two functions in short turns, as ckpt and reference, so that both
// meet the same load. Each reports its best time; ckpt also reports how many
// times as long the reference takes.
func duel(b *testing.B, ckpt, reference func()) {
	const turn = 200 * time.Microsecond
	spend := func(f func()) time.Duration {
		start, calls := time.Now(), 0
		for calls == 0 || time.Since(start) < turn {
			f()
			calls++
		}
		return time.Since(start) / time.Duration(calls)
	}
	run := func(b *testing.B) (best, other time.Duration) {
		best, other = spend(ckpt), spend(reference)
		for b.Loop() {
			best, other = min(best, spend(ckpt)), min(other, spend(reference))
		}
		b.ReportMetric(0, "ns/op") // of a turn, which says nothing
		return best, other
	}
	b.Run("ckpt", func(b *testing.B) {
		best, other := run(b)
		b.ReportMetric(float64(best)/1e3, "µs/file")
		b.ReportMetric(testing.AllocsPerRun(3, ckpt), "allocs/file")
		b.ReportMetric(float64(other)/float64(best), "x-faster")
	})
	b.Run("reference", func(b *testing.B) {
		_, other := run(b)
		b.ReportMetric(float64(other)/1e3, "µs/file")
		b.ReportMetric(testing.AllocsPerRun(1, reference), "allocs/file")
	})
}

// BenchmarkLinear shows that a pod costs as much in a huge file as in a small
// one.
func BenchmarkLinear(b *testing.B) {
	for _, s := range sampleFormats[:2] {
		for _, pods := range []int{500, 5000, 50_000} {
			b.Run(s.name+"/"+strconv.Itoa(pods), func(b *testing.B) {
				blob, scan := sampleFile(b, s.kind, s.release, pods), testedKind(s.kind).scanner(s.name)
				var sc fastsum.Scanner
				best := time.Hour
				for b.Loop() {
					start := time.Now()
					if !scan(&sc, blob) {
						b.Fatal("not verified")
					}
					best = min(best, time.Since(start))
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(float64(best)/float64(pods), "ns/pod")
				b.ReportMetric(float64(len(blob))/best.Seconds()/1e6, "MB/s")
			})
		}
	}
}
