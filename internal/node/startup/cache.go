package startup

import (
	"bytes"
	"cmp"
	"context"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Cache keeps decoded state files for an Input and all its copies, so that a proposed
// change to one file does not decode the others again.
type Cache struct {
	files       map[string][]*openedFile // every content that a name has had
	cpuStarts   []cachedCPUStart
	inventories []cachedInventory
	// Starts counts the simulated starts.
	Starts int
}

// openedFile is one content of a state file, decoded, with the results that are cached for it.
type openedFile struct {
	blob []byte
	*kubelet.Opened
	// verdict is cached for [Input.Verdict]; nil: not known yet.
	verdict *kubelet.Verdict
	// explanations say what damaged it, once diagnosed is set.
	explanations []kubelet.Explanation
	diagnosed    bool
}

// judge returns the file's verdict under the given options. The verdict of an intact file is also cached for
// [Input.Verdict].
func (f *openedFile) judge(o kubelet.Options) kubelet.Verdict {
	v := f.Judge(o)
	if v.State == kubelet.StateOK {
		f.verdict = &v
	}
	return v
}

// openFile returns a state file, decoded only once for each content.
func (in *Input) openFile(name string) *openedFile {
	c, blob := cmp.Or(in.Cache, new(Cache)), in.Files[name]
	for _, f := range c.files[name] {
		if bytes.Equal(f.blob, blob) {
			return f
		}
	}
	if c.files == nil {
		c.files = map[string][]*openedFile{}
	}
	f := &openedFile{blob: blob, Opened: kubelet.Open(blob)}
	c.files[name] = append(c.files[name], f)
	return f
}

// Content returns the decoded content of a state file, even if its checksum is wrong; nil if it is missing or does
// not decode.
func (in *Input) Content(name string) any { return in.Verdict(name).Content }

// IntactContent returns what a state file says; nil if it is missing or damaged.
func (in *Input) IntactContent(name string) any {
	v := in.Verdict(name)
	if v.State != kubelet.StateOK {
		return nil
	}
	return v.Content
}

// Verdict returns whether a state file is intact, corrupt or damaged, with its decoded content. The verdict of a
// missing file is zero. The Kubelets of an intact file may have only some releases; those of any other file have all.
func (in *Input) Verdict(name string) kubelet.Verdict {
	if _, found := in.Files[name]; !found {
		return kubelet.Verdict{}
	}
	f := in.openFile(name)
	o := kubelet.Options{Kind: kubelet.KindOfName(name), FileName: name, Containers: in.Containers}
	if f.verdict == nil { // one release is enough to find a file intact, and judge then sets f.verdict
		o.Releases = []string{in.newestSelected()}
		f.judge(o)
	}
	if f.verdict == nil {
		o.Releases = nil
		v := f.Judge(o)
		f.verdict = &v
	}
	return *f.verdict
}

// Findings returns what is wrong in a state file for the selected releases.
func (in *Input) Findings(name string) []kubelet.Finding {
	o := kubelet.Options{Kind: kubelet.KindOfName(name), FileName: name, Releases: in.Releases, Containers: in.Containers}
	return in.openFile(name).Judge(o).Findings
}

// Diagnose searches for what damaged a state file, with hints from the others. The search can
// take seconds and does not depend on the release, so it runs once for each content.
func (in *Input) Diagnose(ctx context.Context, name string) []kubelet.Explanation {
	f := in.openFile(name)
	if !f.diagnosed {
		var others []any
		for _, other := range StateFiles {
			if content := in.Content(other.Name); content != nil && other.Name != name {
				others = append(others, content)
			}
		}
		o := kubelet.DiagnoseOptions{Options: kubelet.Options{FileName: name, Containers: in.Containers}, Hints: kubelet.HintsOf(others...)}
		f.explanations = kubelet.Diagnose(ctx, f.blob, o)
		f.diagnosed = true
	}
	return slices.Clone(f.explanations)
}

// cachedCPUStart is a result of startCPUManagerWithoutFile, with the configuration and machine for which it holds.
type cachedCPUStart struct {
	config  Config
	machine machine.Machine
	result  Result
}

// startCPUManagerWithoutFile simulates the CPU manager of the one selected release without its file, once for each
// configuration and machine. Its CPU state is nil if the manager does not start.
func (in *Input) startCPUManagerWithoutFile() Result {
	c := cmp.Or(in.Cache, new(Cache))
	settings := in.Settings()
	for _, f := range c.cpuStarts {
		if f.result.Release == in.Releases[0] && reflect.DeepEqual(&f.config, &settings.Config) && reflect.DeepEqual(&f.machine, &in.Machine) {
			return f.result
		}
	}
	withoutFiles := *in
	withoutFiles.Files, withoutFiles.Backups, withoutFiles.Only = nil, nil, kubelet.CPU
	results, err := Start(withoutFiles)
	if err != nil {
		return Result{}
	}
	c.cpuStarts = append(c.cpuStarts, cachedCPUStart{settings.Config, in.Machine, results[0]})
	return results[0]
}
