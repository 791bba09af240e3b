package kubelet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"slices"
	"strconv"
	"testing"

	"k8s.io/utils/dump"

	"github.com/kubeckpt/ckpt/internal/kubelet/fastsum"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// tested is what tests ask of a kind beside what the package needs.
type tested interface {
	kind
	faults(content any) []finding.Finding
	lost(full, held any) []string
	// write returns the file of a kubelet that restores content.
	write(t testing.TB, content any, by release.Kubelet, containers map[string]ContainerRef) []byte
	// resigned returns a file under the checksums that it should have as a version.
	resigned(blob []byte, version int) []byte
	judgePlainly(blob []byte, o Options) Verdict
	scanner(version string) func(s *fastsum.Scanner, blob []byte) bool
	reference(tb testing.TB, version string, blob []byte)
	checkRows(t *testing.T)
	Gates() release.Gates
	kubelets() []release.Kubelet
}

func testedKind(name Kind) tested { return kindNamed(name).(tested) }

// of returns the kubelet of a release with some gates on.
func of(k tested, name string, gates map[string]bool) release.Kubelet {
	for _, r := range k.kubelets() {
		if r.Release.String() == name && r == release.Configured(r.Release, k.Gates(), gates) {
			return r
		}
	}
	panic("no " + name)
}

func minor(name string) int {
	m, _ := release.Parse(name)
	return int(m)
}

func (k typed[S]) faults(content any) []finding.Finding { return format.Faults(k.Kind, content.(*S)) }
func (k typed[S]) lost(full, held any) []string         { return k.Lost(full.(*S), held.(*S)) }

func (k typed[S]) write(t testing.TB, content any, by release.Kubelet, containers map[string]ContainerRef) []byte {
	t.Helper()
	full := content.(*S)
	node := (&Options{Policy: k.Policy(full), Containers: containers}).node()
	held := format.Restore(k.Kind, full, by, &node)
	if held.Held == nil {
		t.Fatal(held.Error)
	}
	blob, err := format.WrittenBy(k.Kind, by).Encode(k.ToWrite(full, held.Held))
	if err != nil {
		t.Fatal(err)
	}
	return blob
}

func (k typed[S]) resigned(blob []byte, version int) []byte {
	v := k.Versions()[version%len(k.Versions())]
	if format.SyntaxDamage(blob) != nil || k.TooLarge(blob) != "" {
		return blob
	}
	_, texts, err := format.Open(k.Kind, blob).Texts(v)
	if err != nil {
		return blob
	}
	typ, _ := v.Types()
	for i := range v.Sums {
		first := slices.IndexFunc(texts, func(t format.Text) bool { return t.Field == v.Sums[i].Field })
		if n := jsontree.Parse(blob, typ).Top().Part(v.Sums[i].Field); n != nil {
			blob = slices.Concat(blob[:n.From], strconv.AppendUint(nil, texts[first].Sum, 10), blob[n.To:])
		}
	}
	return blob
}

func (k typed[S]) judgePlainly(blob []byte, o Options) Verdict {
	return typedFile[S]{k.Kind, format.OpenPlainly(k.Kind, blob)}.judge(&o, "")
}

func (k typed[S]) scanner(version string) func(s *fastsum.Scanner, blob []byte) bool {
	return k.version(version).Scan
}

// reference does what a kubelet does: encoding/json, the dump, hash/fnv. Of a file
// with two halves it checks the sum that the kubelet checks; it decodes a document
// within a string as well.
func (k typed[S]) reference(tb testing.TB, version string, blob []byte) {
	v := k.version(version)
	doc := v.New()
	if err := json.Unmarshal(blob, doc); err != nil {
		tb.Fatal(err)
	}
	if in, ok := doc.(format.InString[S]); ok {
		text, into := in.Inner()
		if err := json.Unmarshal([]byte(*text), into); err != nil {
			tb.Fatal(err)
		}
	}
	if covers := v.Covers(0, doc); v.Sums[0].CRC {
		crc32.ChecksumIEEE([]byte(covers.(string)))
	} else {
		h := fnv.New32a()
		fmt.Fprintf(h, "%v", dump.ForHash(covers))
		h.Sum32()
	}
}

// The members of two formats, for tests that edit files.
type (
	cpuV2 struct {
		PolicyName    string                       `json:"policyName"`
		DefaultCPUSet string                       `json:"defaultCpuSet"`
		Entries       map[string]map[string]string `json:"entries,omitempty"`
		Checksum      uint64                       `json:"checksum"`
	}
	memoryV1 struct {
		PolicyName   string          `json:"policyName"`
		MachineState NUMANodes       `json:"machineState"`
		Entries      ContainerMemory `json:"entries,omitempty"`
		Checksum     uint64          `json:"checksum"`
	}
)

// otherSum returns a file with another number for the checksum that decides.
func otherSum(t *testing.T, g golden, sum uint64) []byte {
	t.Helper()
	stored := strconv.FormatUint(Judge(g.read(t), g.options()).Checksums[0].Stored, 10)
	return bytes.Replace(g.read(t), []byte(stored), strconv.AppendUint(nil, sum, 10), 1)
}
