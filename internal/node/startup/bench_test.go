package startup_test

import (
	"path/filepath"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// BenchmarkStart judges the recorded starts for all releases at once, and the
// largest machine beside them.
func BenchmarkStart(b *testing.B) {
	var inputs []startup.Input
	for i, r := range readRecorded(b, filepath.Join(recordings, "cases.jsonl.gz")) {
		q, err := r.input("1.37")
		if q.Releases = nil; err == nil && i%10 == 0 {
			inputs = append(inputs, q)
		}
	}
	b.Run("recorded", func(b *testing.B) {
		for i := range b.N {
			if _, err := startup.Start(inputs[i%len(inputs)]); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("largest", func(b *testing.B) {
		q := startup.Input{Machine: largest(), Config: config.OfFields(static(nil, "4097")), Only: kubelet.CPU}
		for b.Loop() {
			if _, err := startup.Start(q); err != nil {
				b.Fatal(err)
			}
		}
	})
}
