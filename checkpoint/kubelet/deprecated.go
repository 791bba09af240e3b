package kubelet

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/dra"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// AllocationResultModel holds the NamedResources of a claim in 1.30.
//
// Deprecated: Marshal ClaimHandle.Structured as JSON.
type AllocationResultModel = dra.AllocationResultModel

// FormatID names an on-disk version of a kind, such as cpu/v2.
//
// Deprecated: Use the string in [Verdict.Format].
type FormatID struct {
	Kind    Kind
	Version string
}

func (id FormatID) String() string {
	if id == (FormatID{}) {
		return ""
	}
	return string(id.Kind) + "/" + id.Version
}

// A Verifier recognizes files that are exactly as a kubelet wrote them.
//
// Deprecated: Use [AsWritten], which is faster.
type Verifier struct{}

// Quick is what a Verifier says about a file.
//
// Deprecated: Use [Verdict].
type Quick struct {
	Format    FormatID
	Policy    []byte
	Checksums []Checksum
}

// Verify reports whether blob is exactly as a kubelet writes it, and all its checksums match.
// An empty kind stands for any. False is no verdict: ask [Judge].
func (*Verifier) Verify(kind Kind, blob []byte) (Quick, bool) {
	for _, k := range kinds {
		if f := k.open(blob); (kind == "" || kind == Kind(k.Name())) && f.AsWritten() && f.AllGood() {
			if v := f.judge(&Options{}, ""); v.State == StateOK {
				return Quick{FormatID{v.Kind, strings.TrimPrefix(v.Format, k.Name()+"/")}, append([]byte(nil), v.Policy...), v.Checksums}, true
			}
		}
	}
	return Quick{}, false
}

// Compatibility says which kubelets read each other's files of one kind.
//
// Deprecated: Use [Formats], or [Judge] on the file in question.
type Compatibility struct {
	Kind    Kind
	Readers []Kubelet
	Rows    []CompatibilityRow
	Remarks []string // what the rows cannot show
}

// Kubelet is a release with the gates that are on.
//
// Deprecated: Use [Answer.Release] and [Answer.Gates].
type Kubelet struct {
	Release string
	Gates   []string
}

// CompatibilityRow says what each reader does with a file that uses all fields of its writers.
//
// Deprecated: Use [Verdict.Kubelets].
type CompatibilityRow struct {
	Writers []Kubelet
	Format  string
	Answers []Answer // one for each reader
}

// Compatibilities returns the matrix of each kind.
//
// Deprecated: Use [Formats], or [Judge] on the file in question.
func Compatibilities() []Compatibility {
	return compatibilityMatrices(func(blob []byte, o Options) []Answer { return Judge(blob, o).Kubelets })
}

// Migrations is [Compatibilities] for files that [Migrate] has converted for each reader.
//
// Deprecated: Use [Convert] on the file in question.
func Migrations() []Compatibility {
	return compatibilityMatrices(func(blob []byte, o Options) (answers []Answer) {
		v, k := Judge(blob, o), kindNamed(o.Kind)
		for _, r := range k.kubelets() {
			a := Answer{Release: r.Release.String(), Gates: r.Changed(), Verdict: Accepted}
			c, err := k.convert(&v, conversionGoal{a.Release, a.Gates, true}, &o)
			for _, gap := range c.gaps {
				c.lost = append(c.lost, gap.Path+" (unknown)")
			}
			if err != nil {
				a.Verdict, a.Error = Refused, err.Error()
			} else if len(c.lost) > 0 {
				a.Verdict, a.Lost = Lossy, c.lost
			}
			answers = append(answers, a)
		}
		return answers
	})
}

func compatibilityMatrices(read func([]byte, Options) []Answer) (all []Compatibility) {
	alike := func(a, b Answer) bool {
		return a.Verdict == b.Verdict && a.Error == b.Error && slices.Equal(a.Lost, b.Lost)
	}
	for _, k := range kinds {
		c := Compatibility{Kind: Kind(k.Name())}
		if k.Dispensable() {
			c.Remarks = []string{"A kubelet that refuses this file logs the error and starts without it."}
		}
		for _, w := range k.kubelets() {
			writer := Kubelet{w.Release.String(), w.Gates.Names()}
			c.Readers = append(c.Readers, writer)
			id, blob, err := k.example(w)
			if err != nil {
				c.Remarks = append(c.Remarks, err.Error())
				continue
			}
			answers := read(blob, Options{Kind: c.Kind, Containers: map[string]ContainerRef{format.ExampleContainer: {format.ExamplePod, "app"}}})
			i := slices.IndexFunc(c.Rows, func(r CompatibilityRow) bool { return r.Format == id && slices.EqualFunc(r.Answers, answers, alike) })
			if i < 0 {
				i, c.Rows = len(c.Rows), append(c.Rows, CompatibilityRow{Format: id, Answers: answers})
			}
			c.Rows[i].Writers = append(c.Rows[i].Writers, writer)
		}
		all = append(all, c)
	}
	return all
}
