package kubelet

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// FuzzJudge holds whatever comes to the promises of Judge.
func FuzzJudge(f *testing.F) {
	for _, g := range effort.Some(goldens(f)) {
		if b := g.read(f); len(b) < 4<<10 {
			f.Add(b, string(g.Kind))
		}
	}
	for name := range editedFiles {
		f.Add(editedFile(f, name), "")
	}
	f.Add([]byte(`{"data":"{\"ofAnotherProgram\":{}}","checksum":1}`), "")
	f.Fuzz(func(t *testing.T, blob []byte, kind string) {
		o := Options{Kind: Kind(kind)}
		v := Judge(blob, o)
		if !reflect.DeepEqual(v, Judge(blob, o)) {
			t.Fatal("two judgements differ")
		}
		if _, err := json.Marshal(v); err != nil {
			t.Fatal(err)
		}
		if (v.State == StateDamaged) != (v.Damage != nil) {
			t.Fatalf("state %s, damage %+v", v.State, v.Damage)
		}
		if v.Damage == nil && !json.Valid(blob) {
			t.Fatalf("state %s of what is not JSON", v.State)
		}
		bad := v.State == StateDamaged || v.State == StateCorrupt || v.State == StateOther
		if bad && !hasError(v) {
			t.Fatalf("state %s without an error among %+v", v.State, v.Findings)
		}
		if v.State == StateOK && (len(v.Checksums) == 0 || !v.Checksums[0].OK || v.Format == "") {
			t.Fatalf("ok with format %q and checksums %+v", v.Format, v.Checksums)
		}
		for _, a := range v.Kubelets {
			if (a.Verdict == Refused) != (a.Error != "") || (a.Verdict == Lossy) != (len(a.Lost) > 0 && a.Error == "") {
				t.Fatalf("inconsistent answer %+v", a)
			}
		}
		if texts, err := Texts(blob, "", o); err == nil && texts[0].Format != v.Format && v.Damage == nil {
			t.Fatalf("hashed as %s, judged as %s", texts[0].Format, v.Format)
		}
	})
}

func hasError(v Verdict) bool {
	for _, f := range v.Findings {
		if f.Severity == SeverityError {
			return true
		}
	}
	return false
}

// An amount of a million digits is not spelled again for each guess.
func TestLongAmount(t *testing.T) {
	blob := `{"allocationEntries":{"pod":{"app":{"cpu":"` + strings.Repeat("7", 1_000_000) + `","memory":"1Gi"}}},"checksum":1}`
	if v := Judge([]byte(blob), Options{Kind: Allocated}); v.State != StateCorrupt {
		t.Errorf("the state is %s", v.State)
	}
}
