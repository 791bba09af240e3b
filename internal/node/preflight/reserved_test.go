package preflight_test

import (
	"path/filepath"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
)

// TestReservedElsewhere: from one release to the next, other CPUs may be reserved, and the
// file of a busy node is refused. The way out is to reserve those of before by name.
func TestReservedElsewhere(t *testing.T) {
	refused := 0
	for _, r := range readRecorded(t, filepath.Join(recordings, "reserved.jsonl.gz")) {
		old := r.Kubelets[0]
		for _, want := range r.Kubelets {
			q, err := r.question(want.Version)
			if err != nil {
				t.Fatal(err)
			}
			a := startOne(t, q)
			if a.ReservedCPUs != want.ReservedCPUs || a.Starts != want.Accepted || a.Error != want.Error {
				t.Errorf("%s on %s reserves %s, want %s: %q, want %q", r.ID, want.Version, a.ReservedCPUs, want.ReservedCPUs, a.Error, want.Error)
			}
			if a.Starts || !old.Accepted {
				continue
			}
			refused++
			p := preflight.Problems(q, a)
			if len(p) != 1 || p[0].Better != old.ReservedCPUs {
				t.Errorf("%s on %s: %+v, want those of %s: %s", r.ID, want.Version, p, old.Version, old.ReservedCPUs)
				continue
			}
			named := `{"reservedSystemCPUs":"` + p[0].Better + `",` + string(r.Config[1:])
			if q.Config, err = config.Parse([]byte(named)); err != nil {
				t.Fatal(err)
			}
			if a := startOne(t, q); !a.Starts {
				t.Errorf("%s with reservedSystemCPUs %s: %s", r.ID, p[0].Better, a.Error)
			}
		}
	}
	if refused != 169 {
		t.Errorf("%d are refused, want 169", refused)
	}
}
