// Package kubelet reads the checkpoint files in which a kubelet keeps the CPUs, memory,
// devices, claims and resources of its pods, and says how each release treats them.
//
// Most programs need only one of [ReadCPU], [ReadMemory], [ReadDevices], [ReadDRA] and
// [ReadAllocated], which return the content of a file of any version.
//
// [Judge] returns a verdict on a file: which version it is, whether its checksum matches, what
// the kubelet of each release does with it, and what is wrong in it. [Diagnose] says what
// may have happened to a damaged one, and [Encode] writes one.
//
// The functions do no I/O and accept any bytes. The same bytes and options give the same
// answer, unless a context ends a search early. Tests compare the answers with real kubelets.
// The answers are about the file alone. Package preflight checks whether a file fits its node's
// machine and configuration.
package kubelet

import (
	"bytes"
	"slices"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Judge says what a file is, whether it is good, what each kubelet would do
// with it, and what is wrong with it.
func Judge(blob []byte, o Options) Verdict { return Open(blob).Judge(o) }

// Opened is a file that can be judged several times without being decoded again. It is not safe for concurrent
// use.
type Opened struct {
	blob []byte
	as   map[kind]file
	// pasted is nil until the file turns out not to be JSON.
	pasted *pasted
}

// Open prepares a file for judging. The caller must not modify blob afterwards.
func Open(blob []byte) *Opened { return &Opened{blob: blob, as: map[kind]file{}} }

// Judge answers as [Judge] does.
func (f *Opened) Judge(o Options) Verdict {
	v := f.judge(o)
	if v.Damage != nil {
		return f.judgePasted(v, o)
	}
	return v
}

func (f *Opened) judge(o Options) Verdict {
	k := kindNamed(o.kind())
	if k == nil {
		k = f.kindOfContent()
		if k == nil {
			return notACheckpoint(f.blob)
		}
		v := f.asKind(k).judge(&o, "")
		if f.isOfAnotherProgram(k, v) {
			v = notACheckpoint(f.blob)
			v.Findings = []Finding{finding.OtherProgram.At("")}
		}
		return v
	}
	if !f.asKind(k).Good() {
		if found := f.kindOfContent(); found != nil && found != k && f.asKind(found).Good() {
			return f.asKind(k).judge(&o, found.Name())
		}
	}
	return f.asKind(k).judge(&o, "")
}

// isOfAnotherProgram reports whether a file only resembles kind k. That is so if the file does not fit the kind's
// fields, and also contains none of its Signs. Both are required, so that a damaged file or a newer kubelet's file
// is not mistaken for another program's.
func (f *Opened) isOfAnotherProgram(k kind, v Verdict) bool {
	fitsFields := v.State != StateDamaged && !v.has(finding.UnknownField)
	if fitsFields || f.asKind(k).Good() {
		return false
	}
	if members, _ := memberNames(f.blob); !members["checksum"] { // a fragment, rather than any program's checkpoint
		return false
	}
	return !slices.ContainsFunc(k.Signs(), func(sign string) bool { return bytes.Contains(f.blob, []byte(sign)) })
}

// asKind returns the file as one of a kind.
func (f *Opened) asKind(k kind) file {
	if f.as[k] == nil {
		f.as[k] = k.open(f.blob)
	}
	return f.as[k]
}

// AsWritten reports whether a file is byte for byte what a kubelet writes, and its checksum matches. In such a
// file, map keys are sorted and no key occurs twice.
func AsWritten(blob []byte, kind Kind) bool {
	k := kindNamed(kind)
	return k != nil && k.open(blob).AsWritten()
}

// notACheckpoint returns the verdict for a file that is not a kubelet checkpoint.
func notACheckpoint(blob []byte) Verdict {
	v := Verdict{Kind: Unknown, State: StateOther, Checksums: []Checksum{}, Kubelets: []Answer{}}
	found := finding.NotACheckpoint.At("")
	if d := format.SyntaxDamage(blob); d != nil {
		v.State, v.Damage = StateDamaged, d
		found = d.Finding(blob)
	}
	v.Findings = []Finding{found}
	return v
}

func (f typedFile[S]) judge(o *Options, other string) Verdict {
	got := f.Judge(o.question(other))
	v := Verdict{
		Kind: Kind(f.kind.Name()), State: got.State, Policy: got.Policy, Damage: got.Damage,
		Checksums: append([]Checksum{}, got.Checksums...), Findings: append([]Finding{}, got.Findings...), Kubelets: []Answer{},
	}
	if got.Version != nil {
		v.Format, v.Written = string(v.Kind)+"/"+got.Version.Name, format.Writers(f.kind, got.Version)
	}
	if got.Content != nil {
		v.Content = got.Content
	}
	for _, k := range got.Kubelets {
		v.Kubelets = append(v.Kubelets, answerOf(f.kind.Name(), k))
	}
	return v
}

func answerOf[S any](kind string, k format.Answer[S]) Answer {
	a := Answer{Release: k.Release.String(), Gates: k.Changed(), Verdict: k.Outcome, Error: k.Error, Lost: k.Lost,
		Panics: k.Crashes, Random: len(k.Others) > 0, Stops: k.Stops, Frees: k.Frees, Measured: true, others: k.Others, otherPolicy: k.OtherPolicy}
	if k.Read != nil {
		a.Read = kind + "/" + k.Read.Name
	}
	if k.Held != nil {
		a.state = k.Held
	}
	if a.Lost == nil {
		a.Lost = []string{}
	}
	return a
}

// question translates o for package format. other is the file's real kind, if that is not the expected one.
func (o *Options) question(other string) format.Question {
	q := format.Question{Node: o.node(), OtherKind: other, Gates: o.Gates}
	for _, name := range o.Releases {
		if m, ok := release.Parse(name); ok {
			q.Releases = append(q.Releases, m)
		}
	}
	return q
}

// kind returns the kind that is asked for, or that the file's name tells.
func (o *Options) kind() Kind {
	if o.Kind != "" {
		return o.Kind
	}
	return KindOfName(o.FileName)
}

func (o *Options) node() format.Node {
	containers := collections.MapValues(o.Containers, func(c ContainerRef) format.Container { return format.Container(c) })
	return format.Node{File: o.FileName, RootDir: o.RootDir, Policy: o.Policy, Containers: containers}
}
