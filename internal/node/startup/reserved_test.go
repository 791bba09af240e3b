package startup_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// TestReservedElsewhere: from one release to the next, other CPUs may be reserved, and the
// file of a busy node is refused. The way out is to reserve those of before by name.
func TestReservedElsewhere(t *testing.T) {
	refused := 0
	for _, r := range effort.Some(readRecorded(t, filepath.Join(recordings, "reserved.jsonl.gz"))) {
		old := r.Kubelets[0]
		for _, want := range r.Kubelets {
			q, err := r.input(want.Version)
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
			p := problem.Find(q, a)
			if len(p) != 1 || p[0].Better != old.ReservedCPUs {
				t.Errorf("%s on %s: %+v, want those of %s: %s", r.ID, want.Version, p, old.Version, old.ReservedCPUs)
				continue
			}
			named := `{"reservedSystemCPUs":"` + p[0].Better + `",` + string(r.Config[1:])
			q.Config = configOfFile([]byte(named))
			if a := startOne(t, q); !a.Starts {
				t.Errorf("%s with reservedSystemCPUs %s: %s", r.ID, p[0].Better, a.Error)
			}
		}
	}
	if refused == 0 || !effort.Quick() && refused != 169 {
		t.Errorf("%d are refused, want 169", refused)
	}
}

// The reserved-hugepages scenarios of tools/live run the same starts on a real kubelet.
func TestReservedHugepages(t *testing.T) {
	for _, c := range []struct{ release, name, amount, onNode0, want string }{
		{"1.37", "hugepages-2Mi", "4Mi", "4Mi", `cannot reserve "hugepages-2Mi" resource`},
		{"1.38", "hugepages-2Mi", "4Mi", "4Mi", ""},
		{"1.38", "hugepages-32Mi", "64Mi", "", ""},
		{"1.38", "hugepages-2Mi", "4Mi", "", `the total amount "0" of type "hugepages-2Mi" is not equal to the value "4Mi"`},
		{"1.38", "hugepages-2Mi", "3Gi", "3Gi", `Resource "hugepages-2Mi" has a reservation of`},
		{"1.38", "hugepages-2Mi", "3Mi", "", "must be a positive integer multiple of page size 2Mi"},
		{"1.38", "hugepages-0", "2Mi", "", "must be a positive integer multiple of page size 0"},
		{"1.38", "hugepages-big", "2Mi", "", `invalid hugepage resource name "hugepages-big"`},
	} {
		n := newNode(t)
		n.release, n.config.KubeReserved = c.release, map[string]string{c.name: c.amount}
		if c.onNode0 != "" {
			n.config.ReservedMemory[0].Limits[c.name] = c.onNode0
		}
		q := n.input()
		q.Files = nil
		if a := startOne(t, q); a.Starts != (c.want == "") || !strings.Contains(a.Error, c.want) {
			t.Errorf("%+v: starts %t, %q", c, a.Starts, a.Error)
		}
	}
}

// For an amount such as 1000.5Gi, the kubelet's error has a memory address, so ckpt cannot give the same text.
func TestExcessiveReservationInOwnWords(t *testing.T) {
	for amount, wantOwn := range map[string]bool{"1000Gi": false, "1000.5Gi": true} {
		n := newNode(t)
		n.config.KubeReserved = map[string]string{"memory": amount}
		steps := startOne(t, n.input()).Steps
		i := slices.IndexFunc(steps, func(s startup.Step) bool { return strings.Contains(s.Error, "has a reservation of") })
		if i < 0 {
			t.Fatalf("%s: no step refuses the reservation: %+v", amount, steps)
		}
		if steps[i].Own != wantOwn {
			t.Errorf("%s: Own is %t for %q", amount, steps[i].Own, steps[i].Error)
		}
	}
}
