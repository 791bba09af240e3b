package migrate_test

import (
	"encoding/json"
	"errors"
	"log"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/testkit/testchild"
	"github.com/kubeckpt/ckpt/migrate"
)

// logOfWriting writes the value twice, each time with a new chain, and returns what log/slog has printed.
func logOfWriting[T any](t *testing.T, value T, sum func(*T) *checksum.Checksum) string {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	for range 2 {
		_, err := migrate.First[T]("v7").Sealed(nil, sum).Encode(value)
		must(t, err)
	}
	return logged.String()
}

type selfDecoding struct {
	Map map[string]int `json:",omitempty"`
	Sum checksum.Checksum
}

func (c *selfDecoding) UnmarshalJSON(data []byte) error {
	type plain selfDecoding
	return json.Unmarshal(data, (*plain)(c))
}

func TestWarningOfGuessedForms(t *testing.T) {
	// A type gets one warning per process, so the test could not be repeated in this one.
	const role = "CKPT_TEST_GUESSED_FORMS"
	if _, isChild := testchild.Values(role); !isChild {
		child, err := testchild.Command(role)
		must(t, err)
		child.Args = append(child.Args, "-test.run=^"+t.Name()+"$")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}

	type lists struct {
		Map   map[string]int `json:",omitempty"`
		Slice []int          `json:",omitempty"`
	}
	type flat struct {
		lists
		Sum checksum.Checksum
	}
	type halfSet flat
	type nested struct {
		Inner   lists
		Pointer *lists
		Next    *nested
		Sum     checksum.Checksum
	}
	type certain struct {
		Map      map[string]lists
		Slice    []lists
		Excluded lists `json:"-"`
		Sum      checksum.Checksum
	}
	type header struct{ Sum checksum.Checksum }
	type needsHeader struct {
		lists
		Header *header
	}
	type needsElement struct {
		Headers []header `json:",omitempty"`
	}
	full := lists{map[string]int{"a": 1}, []int{1}}
	makeMap := func(l *lists) {
		if len(l.Map) == 0 {
			l.Map = map[string]int{}
		}
	}

	for _, tt := range []struct{ name, fields, logged string }{
		{"all forms are set", "", logOfWriting(t, flat{}, func(c *flat) *checksum.Checksum {
			makeMap(&c.lists)
			if len(c.Slice) == 0 {
				c.Slice = nil
			}
			return &c.Sum
		})},
		{"no form is set", "lists.Map, lists.Slice", logOfWriting(t, flat{lists: full}, func(c *flat) *checksum.Checksum { return &c.Sum })},
		{"one form is set", "lists.Slice", logOfWriting(t, halfSet{}, func(c *halfSet) *checksum.Checksum {
			makeMap(&c.lists)
			return &c.Sum
		})},
		{"nested in a pointer", "Inner.Map, Inner.Slice, Pointer.Map, Pointer.Slice",
			logOfWriting(t, &nested{}, func(c **nested) *checksum.Checksum { return &(*c).Sum })},
		{"its own JSON method", "Map", logOfWriting(t, selfDecoding{}, func(c *selfDecoding) *checksum.Checksum { return &c.Sum })},
		{"nothing to guess", "", logOfWriting(t, certain{}, func(c *certain) *checksum.Checksum { return &c.Sum })},
		{"sum panics on a zero value", "lists.Map, lists.Slice",
			logOfWriting(t, needsHeader{full, &header{}}, func(c *needsHeader) *checksum.Checksum { return &c.Header.Sum })},
		{"sum panics on an empty slice", "",
			logOfWriting(t, needsElement{[]header{{}}}, func(c *needsElement) *checksum.Checksum { return &c.Headers[0].Sum })},
	} {
		warnsOnce := strings.Count(tt.logged, "WARN") == 1 && strings.Contains(tt.logged, "version v7")
		if tt.fields == "" && tt.logged != "" {
			t.Errorf("%s: got %q, want no warning", tt.name, tt.logged)
		}
		if tt.fields != "" && (!warnsOnce || !strings.Contains(tt.logged, ": "+tt.fields+". ")) {
			t.Errorf("%s: got %q, want one warning about %s", tt.name, tt.logged, tt.fields)
		}
	}

	type named struct {
		Pods map[string]header `json:",omitempty"`
		Sum  checksum.Checksum
	}
	logged := logOfWriting(t, &named{}, func(c **named) *checksum.Checksum { return &(*c).Sum })
	if want := "if len((*c).Pods) == 0 { (*c).Pods = map[string]header{} }"; !strings.Contains(logged, want) {
		t.Errorf("got %q, want the code %q", logged, want)
	}
}

func TestSealedWritesTheCPUFileOfAnIdleKubelet(t *testing.T) {
	type cpuV2 struct {
		PolicyName    string                       `json:"policyName"`
		DefaultCPUSet string                       `json:"defaultCpuSet"`
		Entries       map[string]map[string]string `json:"entries,omitempty"`
		Checksum      checksum.Checksum            `json:"checksum"`
	}
	v := migrate.First[cpuV2]("v2").Sealed(checksum.Name[cpuV2]("state.CPUManagerCheckpoint"), func(c *cpuV2) *checksum.Checksum {
		if len(c.Entries) == 0 {
			c.Entries = map[string]map[string]string{}
		}
		return &c.Checksum
	})
	want, err := os.ReadFile("../testdata/kubelets/cpu/1.29/created-at-start-none.json")
	must(t, err)
	if got, err := v.EncodeAs("v2", cpuV2{PolicyName: "none"}); err != nil || string(got.JSON) != string(want) {
		t.Errorf("got %s, %v, want %s", got.JSON, err, want)
	}
}

func TestExampleOfEncodeAsWithoutDevices(t *testing.T) {
	for _, state := range []State{{}, {Devices: map[string][]string{}}} {
		asV1, errV1 := stateVersions().EncodeAs("v1", state)
		asV2, errV2 := stateVersions().EncodeAs("v2", state)
		must(t, errors.Join(errV1, errV2))
		t.Run("release 1", func(t *testing.T) {
			type State StateV1
			old := oldProgram[State]{
				func() *State { return &State{Devices: map[string]string{}} },
				func(s *State) *checksum.Checksum { return &s.Checksum },
			}
			if _, ok := old.read(asV1.JSON); !ok {
				t.Errorf("the old program rejects %s", asV1.JSON)
			}
		})
		t.Run("release 2", func(t *testing.T) {
			type State StateV2
			old := oldProgram[State]{
				func() *State { return &State{Devices: map[string][]string{}} },
				func(s *State) *checksum.Checksum { return &s.Checksum },
			}
			if _, ok := old.read(asV2.JSON); !ok {
				t.Errorf("the old program rejects %s", asV2.JSON)
			}
		})
	}
}
