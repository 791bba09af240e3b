package kubelet

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// damaged does something to a file in one to three places.
func damaged(r *rand.Rand, blob, other []byte) []byte {
	out := bytes.Clone(blob)
	for range 1 + r.IntN(3) {
		a := r.IntN(len(out))
		b := min(a+r.IntN(40), len(out))
		switch r.IntN(6) {
		case 0:
			out = slices.Delete(out, a, b)
		case 1:
			out = slices.Insert(out, a, out[a:b]...)
		case 2:
			c := r.IntN(len(other))
			out = slices.Insert(out, a, other[c:min(c+r.IntN(200), len(other))]...)
		case 3:
			out = out[:a+1]
		case 4:
			clear(out[a:b])
		case 5:
			out = slices.Concat(out[:a], []byte([]string{"null", "{}", "[]", `""`, "-1", "1e9", `\u0000`, "}", `"`}[r.IntN(9)]), out[b:])
		}
		if len(out) == 0 {
			return []byte("{")
		}
	}
	return out
}

// Whatever was done to a file, something is said, and what it is said to have been
// has matching checksums.
func TestDiagnoseAnything(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	all := goldens(t)
	for range effort.Times(100) {
		g, h := all[r.IntN(len(all))], all[r.IntN(len(all))]
		blob := damaged(r, g.read(t), h.read(t))
		o := Options{Kind: g.Kind}
		if r.IntN(4) == 0 {
			o.Kind = ""
		}
		v := Judge(blob, o)
		list := Diagnose(&countedContext{Context: context.Background(), left: 300}, blob, DiagnoseOptions{Options: o})
		if len(list) == 0 && (v.State == StateCorrupt || v.State == StateDamaged) {
			t.Errorf("%s: nothing is said of %.500q", g.File, blob)
		}
		for _, x := range list {
			if x.Text == "" || x.Kind == "" {
				t.Errorf("%s: %.500q: %+v, want a text and a kind", g.File, blob, x)
			}
			if x.Was == nil {
				continue
			}
			if decides, _ := knownFiles(kinds).Good(x.Was); !decides {
				t.Errorf("%s: %.500q was %.500q: the checksum does not match", g.File, blob, x.Was)
			}
		}
	}
}
