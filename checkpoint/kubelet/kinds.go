package kubelet

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/internal/kubelet/allocation"
	"github.com/kubeckpt/ckpt/internal/kubelet/cpumanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/devicemanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/dra"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/memorymanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Kind says which part of the kubelet a file belongs to.
type Kind string

const (
	CPU       Kind = "cpu"       // cpu_manager_state
	Memory    Kind = "memory"    // memory_manager_state
	Device    Kind = "device"    // device-plugins/kubelet_internal_checkpoint
	DRA       Kind = "dra"       // dra_manager_state
	Allocated Kind = "allocated" // allocated_pods_state, actuated_pods_state, pod_status_manager_state
	Unknown   Kind = "unknown"
)

// File is a file name that the kubelet uses.
type File struct {
	Kind Kind
	Name string // relative to its root directory: "device-plugins/kubelet_internal_checkpoint"
	Span Span   // the releases that use it

	fixed bool // --root-dir does not move it
}

// Path returns where a kubelet with the given --root-dir keeps the file. An empty rootDir means the default. The
// device manager's file does not depend on --root-dir.
func (f File) Path(rootDir string) string {
	return format.FileName{Name: f.Name, Fixed: f.fixed}.Path(rootDir)
}

// Files returns every file name that a known kubelet uses, in the order of
// the kubelet's start.
func Files() []File { return slices.Clone(files()) }

var files = sync.OnceValue(func() (all []File) {
	for _, name := range []Kind{DRA, CPU, Memory, Device, Allocated} {
		for _, f := range kindNamed(name).Files() {
			span := Span{From: f.Span.From.String()}
			if f.Span.To > 0 {
				span.To = f.Span.To.String()
			}
			all = append(all, File{name, f.Name, span, f.Fixed})
		}
	}
	return all
})

// kinds lists all known kinds of file. A new kind needs one line here.
var kinds = []kind{
	typed[cpumanager.State]{cpumanager.Kind{}},
	typed[memorymanager.State]{memorymanager.Kind{}},
	typed[devicemanager.State]{devicemanager.Kind{}},
	typed[dra.State]{dra.Kind{}},
	typed[allocation.State]{allocation.Kind{}},
}

// kind is a [format.Kind] without the type of its content.
type kind interface {
	Name() string
	Files() []format.FileName
	Marks() [][]string
	Signs() []string
	Dispensable() bool

	open(blob []byte) file
	formats() []FormatInfo
	texts(blob []byte, id string) ([]Text, error)
	holds(content any) bool
	encode(content any, version string, gates map[string]bool) ([]byte, error)
	withDirectory(o *Options) []Answer
	convert(v *Verdict, goal conversionGoal, o *Options) (conversion, error)
	differencesOfHalves(blob []byte, v *Verdict) ([]format.Loss, error)
	kubelets() []release.Kubelet
	example(by release.Kubelet) (id string, blob []byte, err error)
}

// file is a [format.File] without the type of its content.
type file interface {
	AsWritten() bool
	Good() bool
	AllGood() bool
	Layouts() (likely, others []format.Layout)
	judge(o *Options, other string) Verdict
}

type typed[S any] struct{ format.Kind[S] }

type typedFile[S any] struct {
	kind format.Kind[S]
	*format.File[S]
}

func (k typed[S]) open(blob []byte) file { return typedFile[S]{k.Kind, format.Open(k.Kind, blob)} }

func kindNamed(name Kind) kind {
	for _, k := range kinds {
		if k.Name() == string(name) {
			return k
		}
	}
	return nil
}

// KindOfName returns the kind of a file from its name or path, as Judge does, or "" if the name is not known. A
// name that contains a known one also counts, such as "node7-cpu_manager_state.bak".
func KindOfName(name string) Kind {
	name = name[strings.LastIndexAny(name, `/\`)+1:]
	for _, f := range files() {
		if strings.Contains(name, f.Name[strings.LastIndexByte(f.Name, '/')+1:]) {
			return f.Kind
		}
	}
	return ""
}

// kindOfContent detects the kind of a file from its bytes, or returns nil. The result is certain for a file that
// is exactly as a kubelet wrote it. For other files, it is a guess from the names of the JSON members.
func (f *Opened) kindOfContent() kind {
	for _, k := range kinds {
		if f.asKind(k).AsWritten() {
			return k
		}
	}
	outer, inner := memberNames(f.blob)
	for _, several := range []bool{false, true} {
		for _, in := range []names{outer, inner} {
			for _, k := range kinds {
				for _, mark := range k.Marks() {
					hasSeveralNames := len(mark) > 1
					if hasSeveralNames == several && in.hasAll(mark) {
						return k
					}
				}
			}
		}
	}
	for _, k := range kinds {
		if len(outer) > 0 && f.asKind(k).Good() {
			return k
		}
	}
	return nil
}

// names is the set of an object's member names, both as written and in lower case.
type names map[string]bool

// hasAll reports whether n contains every name in mark. A mark with a single name matches in any case.
func (n names) hasAll(mark []string) bool {
	if len(mark) == 1 {
		return n[strings.ToLower(mark[0])]
	}
	for _, name := range mark {
		if !n[name] {
			return false
		}
	}
	return true
}

// memberNames returns the names in an object, and in the document that it may have in
// its member data.
func memberNames(blob []byte) (outer, inner names) {
	var top map[string]json.RawMessage
	json.Unmarshal(blob, &top)
	outer, inner = names{}, names{}
	for name, raw := range top {
		outer[name], outer[strings.ToLower(name)] = true, true
		if !strings.EqualFold(name, "data") {
			continue
		}
		var text string
		if json.Unmarshal(raw, &text) == nil {
			raw = json.RawMessage(text)
		}
		var in map[string]json.RawMessage
		json.Unmarshal(raw, &in)
		for name := range in {
			inner[name], inner[strings.ToLower(name)] = true, true
		}
	}
	return outer, inner
}
