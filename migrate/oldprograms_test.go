package migrate_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"testing"

	"k8s.io/utils/dump"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/migrate"
)

// An oldProgram stores a C as the kubelet does. Of this module, it uses only the type of the checksum field, whose name is hashed.
type oldProgram[C any] struct {
	empty func() *C // returns the value into which a file is decoded
	sum   func(*C) *checksum.Checksum
}

func hashOf(v any) checksum.Checksum {
	hash := fnv.New32a()
	fmt.Fprint(hash, dump.ForHash(v))
	return checksum.Checksum(hash.Sum32())
}

func (p oldProgram[C]) write(t *testing.T, c C) []byte {
	*p.sum(&c) = 0
	*p.sum(&c) = hashOf(&c)
	file, err := json.Marshal(c)
	must(t, err)
	return file
}

func (p oldProgram[C]) read(file []byte) (c *C, ok bool) {
	c = p.empty()
	err := json.Unmarshal(file, c)
	stored := *p.sum(c)
	*p.sum(c) = 0
	return c, err == nil && stored == hashOf(c)
}

// The types of release 3. They have maps and slices with and without omitempty, at the top and within elements.
type (
	podInfo struct {
		Tags  map[string]string `json:",omitempty"`
		CPUs  []int             `json:",omitempty"`
		Notes map[string]string
	}
	nodeV1 struct {
		Devices  map[string]string `json:",omitempty"`
		Labels   map[string]string
		Reserved []int `json:",omitempty"`
		Cells    []int
		Pods     map[string]*podInfo
		Checksum checksum.Checksum
	}
	nodeV2 struct {
		Devices  map[string]string `json:",omitempty"`
		Shared   map[string]string `json:",omitempty"`
		Labels   map[string]string
		Reserved []int `json:",omitempty"`
		Cells    []int
		Pods     map[string]*podInfo
		Checksum checksum.Checksum
	}
	nodeV3 struct {
		Node     nodeV2
		Owner    string
		Checksum checksum.Checksum
	}
)

func downToNodeV1(c nodeV2) nodeV1 {
	return nodeV1{Devices: c.Devices, Labels: c.Labels, Reserved: c.Reserved, Cells: c.Cells, Pods: c.Pods}
}

// nodeVersions returns the chain of release 3. It calls setForm for each outer map that has the tag omitempty.
func nodeVersions(setForm func(*map[string]string)) migrate.Version[nodeV3] {
	names := checksum.Merge(checksum.Name[nodeV1]("migrate_test.Checkpoint"), checksum.Name[nodeV2]("migrate_test.Checkpoint"))
	v1 := migrate.First[nodeV1]("v1").Sealed(names, func(c *nodeV1) *checksum.Checksum {
		setForm(&c.Devices)
		return &c.Checksum
	})
	upToV2 := func(c nodeV1) (nodeV2, error) {
		return nodeV2{Devices: c.Devices, Labels: c.Labels, Reserved: c.Reserved, Cells: c.Cells, Pods: c.Pods}, nil
	}
	v2 := migrate.Next(v1, "v2", upToV2, downToNodeV1).Sealed(names, func(c *nodeV2) *checksum.Checksum {
		setForm(&c.Devices)
		setForm(&c.Shared)
		return &c.Checksum
	})
	upToV3 := func(c nodeV2) (nodeV3, error) { return nodeV3{Node: c}, nil }
	return migrate.Next(v2, "v3", upToV3, func(c nodeV3) nodeV2 { return c.Node }).
		Sealed(nil, func(c *nodeV3) *checksum.Checksum { return &c.Checksum })
}

func randomNode(r *rand.Rand) nodeV2 {
	text := func() string { return []string{"", "a", "gpu-0", `<"é">`}[r.IntN(4)] }
	someMap := func() map[string]string {
		return []map[string]string{nil, {}, {text(): text(), "b": text()}}[r.IntN(3)]
	}
	someList := func() []int { return [][]int{nil, {}, {r.IntN(8)}, {r.IntN(8), 9}}[r.IntN(4)] }
	somePods := []map[string]*podInfo{nil, {}, {text(): nil}, {text(): {someMap(), someList(), someMap()}}}[r.IntN(4)]
	return nodeV2{someMap(), someMap(), someMap(), someList(), someList(), somePods, checksum.Checksum(r.Uint32())}
}

func TestEncodeAsAgainstOldPrograms(t *testing.T) {
	// An old program has either nil or an empty map after it has decoded a file that omits the map.
	for reader, omitted := range map[string]func() map[string]string{
		"leaves maps nil": func() map[string]string { return nil },
		"makes its maps":  func() map[string]string { return map[string]string{} },
	} {
		told := nodeVersions(func(m *map[string]string) {
			if len(*m) == 0 {
				*m = omitted()
			}
		})
		t.Run("release 1 "+reader, func(t *testing.T) {
			type Checkpoint nodeV1
			old := oldProgram[Checkpoint]{
				func() *Checkpoint { return &Checkpoint{Devices: omitted()} },
				func(c *Checkpoint) *checksum.Checksum { return &c.Checksum },
			}
			compareWithOldProgram(t, told, "v1", old, func(c nodeV2) Checkpoint { return Checkpoint(downToNodeV1(c)) })
		})
		t.Run("release 2 "+reader, func(t *testing.T) {
			type Checkpoint nodeV2
			old := oldProgram[Checkpoint]{
				func() *Checkpoint { return &Checkpoint{Devices: omitted(), Shared: omitted()} },
				func(c *Checkpoint) *checksum.Checksum { return &c.Checksum },
			}
			compareWithOldProgram(t, told, "v2", old, func(c nodeV2) Checkpoint { return Checkpoint(c) })
		})
	}
}

// compareWithOldProgram tries random values. told is the chain that knows which form of an omitted map the old program accepts.
func compareWithOldProgram[C any](t *testing.T, told migrate.Version[nodeV3], version string, old oldProgram[C], convert func(nodeV2) C) {
	untold := nodeVersions(func(*map[string]string) {})
	r := rand.New(rand.NewPCG(1, 2))
	soundFiles := 0
	for range effort.Times(500) {
		node := randomNode(r)
		want := old.write(t, convert(node))
		// With the wrong form of an omitted field, the old program rejects its own file. What it has decoded has the right form.
		decoded, isSound := old.read(want)
		if !isSound {
			want = old.write(t, *decoded)
		}
		if _, ok := old.read(want); !ok {
			t.Fatalf("the old program rejects %s", want)
		}
		wantEncoded := func(what string, v3 migrate.Version[nodeV3], value nodeV3) {
			if got, err := v3.EncodeAs(version, value); err != nil || !bytes.Equal(got.JSON, want) {
				t.Fatalf("%s %#v:\n got %s, %v\nwant %s", what, value, got.JSON, err, want)
			}
		}

		wantEncoded("the value", told, nodeV3{Node: node, Owner: "web-0"})
		if _, err := untold.EncodeAs(version, nodeV3{Node: node}); err != nil {
			t.Fatalf("%#v: %v", node, err)
		}
		// Release 1 lacks the map Shared, but its form in the value counts on the way down.
		if isSound && (version == "v2" || len(node.Shared) > 0) {
			soundFiles++
			wantEncoded("without the form, the value", untold, nodeV3{Node: node})
		}
		for _, v3 := range []migrate.Version[nodeV3]{told, untold} {
			doc, err := v3.Detect(want)
			must(t, err)
			upgraded, err := v3.Decode(doc)
			must(t, err)
			wantEncoded("the old program's file, decoded as", v3, upgraded)
		}
	}
	if soundFiles == 0 {
		t.Error("the old program has rejected all of its own files")
	}
}
