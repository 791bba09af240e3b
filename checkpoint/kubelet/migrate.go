package kubelet

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/cpumanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
	"github.com/kubeckpt/ckpt/migrate"
)

// Target is the kubelet or the format that a file is migrated to.
type Target struct {
	// Release is a kubelet release such as "1.37". The default is the newest release that writes Format.
	Release string
	// Gates are the kubelet's feature gates. If Gates is nil and Release is empty, Migrate chooses the gates that lose least.
	Gates map[string]bool
	// Format is a format such as "memory/v1". The default is the format that Release writes.
	Format string
}

func (t Target) String() string {
	name := t.Format
	if t.Release != "" {
		name = strings.TrimSpace("kubelet " + t.Release + " " + t.Format)
	}
	for _, gate := range sorted.Keys(t.Gates) {
		if t.Gates[gate] {
			name += " with " + gate
		}
	}
	return cmp.Or(name, "nothing")
}

// A Migration is a file as another kubelet would have written it.
type Migration struct {
	Kind     Kind
	From, To string          // the formats of the source and of Bytes
	Release  string          // the kubelet that writes Bytes
	Gates    map[string]bool // its gates that differ from the default
	Bytes    []byte
	Same     bool           // Bytes are those of the source
	Losses   []migrate.Loss // data of the source that the target does not get
	Gaps     []migrate.Loss // values that the target needs and the source lacks
	Source   Verdict
	Answer   Answer    // what the target does with Bytes
	Findings []Finding // faults of Bytes that the source did not have
	Content  any       // the decoded Bytes; see [Verdict.Content]

	back any
}

// Changes returns where Bytes differ in meaning from the source, by path into the source.
func (m *Migration) Changes() []Change { return Changes(m.Source.Content, cmp.Or(m.back, m.Content)) }

// Migrate converts a state file to the exact bytes that the target kubelet writes for the same content. It ignores
// o.Releases and o.Gates.
//
// Unlike [Convert], Migrate succeeds even if data is lost, so check Losses and Gaps before you use the result. A missing
// checksum is a gap if the target refuses the source without it.
//
// The error is a [*BrokenError], [*LayoutError], [*TargetError], [*ContainersError] or [*RefusedError].
func Migrate(blob []byte, to Target, o Options) (Migration, error) {
	o.Releases, o.Gates = nil, nil
	v := Judge(blob, o)
	if !v.intact() || v.Damage != nil {
		return Migration{}, notMigrated(&v)
	}
	c, err := convertTo(&v, to.Format, conversionGoal{to.Release, to.Gates, true}, &o)
	var container *cpumanager.ContainersError
	switch {
	case errors.As(err, &container):
		return Migration{}, &ContainersError{container.ID, ContainerRef(container.Ref), container.N}
	case c.answer.Verdict == Refused:
		return Migration{}, &RefusedError{c.answer}
	case err != nil:
		return Migration{}, &TargetError{v.Kind, to, err.Error()}
	}
	m := Migration{Kind: v.Kind, From: v.Format, To: c.format, Release: c.answer.Release, Gates: c.answer.Gates, Bytes: c.blob,
		Same: bytes.Equal(c.blob, blob), Losses: []migrate.Loss{}, Gaps: []migrate.Loss{}, Source: v, Answer: c.answer, Content: c.content, back: c.back}
	halves, err := kindNamed(v.Kind).differencesOfHalves(blob, &v)
	if err != nil {
		return Migration{}, &LayoutError{Kind: v.Kind, Detail: err.Error()}
	}
	for _, loss := range append(halves, c.losses()...) {
		m.Losses = append(m.Losses, migrate.Loss(loss))
	}
	for _, gap := range c.gaps {
		m.Gaps = append(m.Gaps, migrate.Loss(gap))
	}
	if v.State == StateUnsigned && needsChecksum(to, &m) {
		const reason = "the source has none, so nothing confirms its content"
		m.Gaps = append(m.Gaps, migrate.Loss{Path: v.Checksums[0].Field, Reason: reason})
	}
	for _, f := range v.Findings {
		if f.Code == finding.UnknownField.Code {
			m.Losses = append(m.Losses, migrate.Loss{Path: f.Path, Reason: f.Message})
		}
	}
	o.Kind, o.Releases, o.Gates = v.Kind, []string{m.Release}, m.Gates
	for _, f := range Judge(c.blob, o).Findings {
		if f.Severity != SeverityInfo && f.Code != finding.Ignores.Code && !slices.Contains(v.Findings, f) {
			m.Findings = append(m.Findings, f)
		}
	}
	if c.unassigned != "" { // the new file alone does not show that the machine has these CPUs
		m.Findings = slices.DeleteFunc(m.Findings, func(f Finding) bool { return f.Code == finding.CPUsUnassigned.Code })
		m.Findings = append(m.Findings, finding.CPUsDropped.At("defaultCpuSet", c.unassigned))
	}
	return m, nil
}

// needsChecksum reports whether the target of m refuses the source, which has no checksum, before it looks at the content. A
// target without a release stands for all releases that write its format.
func needsChecksum(to Target, m *Migration) bool {
	releases := []string{m.Release}
	if to.Release == "" {
		k := kindNamed(m.Kind)
		for _, w := range k.kubelets() {
			if writes, _, _ := k.example(w); writes == m.To {
				releases = append(releases, w.Release.String())
			}
		}
	}
	return slices.ContainsFunc(m.Source.Kubelets, func(a Answer) bool {
		isTarget := slices.Contains(releases, a.Release) && maps.Equal(a.Gates, m.Gates)
		return isTarget && a.Verdict == Refused && a.Read == ""
	})
}

func notMigrated(v *Verdict) error {
	layout, broken := &LayoutError{Kind: v.Kind}, &BrokenError{State: v.State}
	for _, f := range v.Findings {
		switch {
		case f.Code == finding.WrongKind.Code:
			return &BrokenError{v.State, f}
		case f.Code == finding.UnknownField.Code:
			layout.Fields = append(layout.Fields, f.Path)
		case f.Severity == SeverityError:
			broken.Finding = cmp.Or(broken.Finding, f)
		}
	}
	if v.Damage == nil && (v.Format == "" || layout.Fields != nil) {
		return layout
	}
	return broken
}

// BrokenError is returned by [Migrate] for a file that is corrupt, damaged or of the wrong kind.
type BrokenError struct {
	State   State
	Finding Finding // the file's first error
}

func (e *BrokenError) Error() string {
	if e.State == StateOther {
		return e.Finding.Message
	}
	return fmt.Sprintf("the file is %s: %s", e.State, e.Finding.Message)
}

// LayoutError is returned by [Migrate] for a file that no known release writes.
type LayoutError struct {
	Kind   Kind
	Fields []string // unknown paths, if that is why
	Detail string
}

func (e *LayoutError) Error() string {
	text := "the layout is not that of any known release, and the file may be of a newer version"
	if len(e.Fields) > 0 {
		text += ": unknown " + strings.Join(e.Fields[:min(len(e.Fields), 3)], ", ")
	}
	return strings.TrimSuffix(text+": "+e.Detail, ": ")
}

// TargetError is returned by [Migrate] for a target that the file cannot be written for.
type TargetError struct {
	Kind   Kind
	Target Target
	Reason string
}

func (e *TargetError) Error() string {
	return fmt.Sprintf("%s cannot be the target of a %s file: %s", e.Target, e.Kind, e.Reason)
}

// ContainersError is returned by [Migrate] for a container that [Options.Containers] lacks, or has twice.
type ContainersError struct {
	ID  string       // the unknown ID; empty: that of Ref is unknown
	Ref ContainerRef // the container whose ID is unknown
	N   int          // containers with that name: 0, or several
}

func (e *ContainersError) Error() string {
	return (&cpumanager.ContainersError{ID: e.ID, Ref: format.Container(e.Ref), N: e.N}).Error()
}

// RefusedError is returned by [Migrate] for a file that the target would refuse.
type RefusedError struct{ Answer Answer }

func (e *RefusedError) Error() string {
	return fmt.Sprintf("kubelet %s would refuse the new file: %s", e.Answer.Release, words.InOneLine(e.Answer.Error))
}
