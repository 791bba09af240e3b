package startup

import (
	"bytes"
	"cmp"
	"context"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Cache keeps decoded state files for an Input and all its copies, so that a proposed change to one file does not
// decode the others again. It also keeps results derived from the files, because the search for advice plans the same
// repairs under many configurations.
type Cache struct {
	files       map[string][]*openedFile // by name; one element for each distinct content
	cpuStarts   memo[cpuStartKey, Result]
	topologies  memo[machine.Machine, *cpualloc.Topology]
	encodings   memo[encodingKey, []byte]
	inventories []cachedInventory
	// Starts counts the simulated starts.
	Starts int
}

// openedFile is one content of a state file, decoded, with the results that are cached for it.
type openedFile struct {
	blob []byte
	*kubelet.Opened
	// verdict is the result of [Input.Verdict], or nil if that is not known yet.
	verdict *kubelet.Verdict
	// explanations say what damaged the file. They are valid once diagnosed is set.
	explanations []kubelet.Explanation
	diagnosed    bool
	verdicts     memo[kubelet.Options, kubelet.Verdict] // for [Input.Judge]
	changesTo    memo[[]byte, []kubelet.Change]         // for [Input.Changes], by the new content
	conversions  memo[writer, []byte]                   // for [Input.Convert]
}

// judgeAndRemember checks the file under the given options, and returns the verdict. It never reads a cache.
//
// As a side effect, the verdict on an intact file fills the cache of [Input.Verdict]. The options do not matter for that, because
// Input.Verdict promises only the state and the content of an intact file. For any other file it needs the answers of all releases.
func (f *openedFile) judgeAndRemember(o kubelet.Options) kubelet.Verdict {
	v := f.Judge(o)
	if v.State == kubelet.StateOK {
		f.verdict = &v
	}
	return v
}

// openFile returns the decoded form of the input's state file called name. The result is cached, so the same bytes are
// decoded only once.
func (in *Input) openFile(name string) *openedFile { return in.cache().open(name, in.Files[name]) }

// cache returns in.Cache. If the input has none, it returns a new, empty cache, which is not kept for later calls.
func (in *Input) cache() *Cache { return cmp.Or(in.Cache, new(Cache)) }

// open returns the decoded form of blob, which is a content of the state file called name. Each distinct content is
// decoded once, and then taken from the cache.
func (c *Cache) open(name string, blob []byte) *openedFile {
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

// Verdict returns whether a state file is intact, corrupt or damaged, with its decoded content. It returns the zero
// Verdict for a missing file.
//
// The field Kubelets says what each release does with the file. For an intact file it may list only some releases. For
// any other file it lists all.
func (in *Input) Verdict(name string) kubelet.Verdict {
	if _, found := in.Files[name]; !found {
		return kubelet.Verdict{}
	}
	f := in.openFile(name)
	if f.verdict != nil {
		return *f.verdict
	}
	// Checking one release is cheaper, and is enough if the file turns out to be intact.
	verdict := f.Judge(in.optionsFor(name, []string{in.newestSelected()}))
	if verdict.State != kubelet.StateOK {
		verdict = f.Judge(in.optionsFor(name, allReleases))
	}
	f.verdict = &verdict
	return *f.verdict
}

// Findings returns what is wrong in a state file for the selected releases.
func (in *Input) Findings(name string) []kubelet.Finding {
	return in.openFile(name).Judge(in.optionsFor(name, in.Releases)).Findings
}

// allReleases is the empty list of releases, which stands for all.
var allReleases []string

// optionsFor returns the options with which package kubelet checks the state file called name against the given
// releases. An empty list of releases stands for all.
func (in *Input) optionsFor(name string, releases []string) kubelet.Options {
	return kubelet.Options{FileName: name, Releases: releases, Containers: in.Containers}
}

// Diagnose searches for what damaged a state file, and uses the content of the other state files as hints.
//
// The search can take seconds and does not depend on the release, so it runs only once for each content of the file. Later
// calls get the cached result, even if ctx cut the search short or the other files have changed since.
func (in *Input) Diagnose(ctx context.Context, name string) []kubelet.Explanation {
	f := in.openFile(name)
	if !f.diagnosed {
		var others []any
		for _, other := range StateFiles {
			if content := in.Content(other.Name); content != nil && other.Name != name {
				others = append(others, content)
			}
		}
		o := kubelet.DiagnoseOptions{Options: in.optionsFor(name, allReleases), Hints: kubelet.HintsOf(others...)}
		f.explanations = kubelet.Diagnose(ctx, f.blob, o)
		f.diagnosed = true
	}
	return slices.Clone(f.explanations)
}

// SearchWasCutShort reports whether [Input.Diagnose] has run for a state file, and could not finish.
func (in *Input) SearchWasCutShort(name string) bool {
	return diagnosis.CutShort(in.openFile(name).explanations)
}

// startCPUManagerWithoutFile simulates how the CPU manager of the one selected release starts without
// cpu_manager_state. The CPU field of the result is nil if the manager does not start. The result is cached by release,
// configuration and machine.
func (in *Input) startCPUManagerWithoutFile() Result {
	key := cpuStartKey{release: in.Releases[0], config: in.Settings().Config, machine: in.Machine}
	return in.cache().cpuStarts.get(key, func() Result {
		withoutFiles := *in
		withoutFiles.Files, withoutFiles.Backups = nil, nil
		withoutFiles.Only = kubelet.CPU
		results, err := Start(withoutFiles)
		if err != nil {
			return Result{}
		}
		return results[0]
	})
}

type cpuStartKey struct {
	release string
	config  Config
	machine machine.Machine
}

// topology returns the machine as the CPU manager sees it.
func (in *Input) topology() *cpualloc.Topology {
	return in.cache().topologies.get(in.Machine, func() *cpualloc.Topology { return cpualloc.NewTopology(&in.Machine) })
}

// Judge returns what the selected releases do with the state file called name, if its bytes are blob and they run with
// these feature gates. The verdict is cached, so callers must not change it.
func (in *Input) Judge(name string, blob []byte, gates map[string]bool) kubelet.Verdict {
	f := in.cache().open(name, blob)
	o := in.optionsFor(name, in.Releases)
	o.Gates = gates
	return f.verdicts.get(o, func() kubelet.Verdict { return f.Judge(o) })
}

// Changes returns the values that differ between two contents of the state file called name. It returns nil if either
// cannot be decoded. The result is cached, so callers must not change it.
func (in *Input) Changes(name string, oldBlob, newBlob []byte) []kubelet.Change {
	oldFile := in.cache().open(name, oldBlob)
	return oldFile.changesTo.get(newBlob, func() []kubelet.Change {
		before, after := in.ContentOf(name, oldBlob), in.ContentOf(name, newBlob)
		if before == nil || after == nil {
			return nil
		}
		return kubelet.Changes(before, after)
	})
}

// ContentOf decodes blob as if it were the state file called name, even if its checksum is wrong. It returns nil if
// blob cannot be decoded. The result is cached, so callers must not change it.
func (in *Input) ContentOf(name string, blob []byte) any {
	other := *in
	other.Files = Files{name: blob}
	return other.Content(name)
}

// writer is the release and the feature gates of a kubelet, which determine the format of the files that it writes.
type writer struct {
	release string
	gates   map[string]bool
}

type encodingKey struct {
	writer
	content any
}

// Encode returns the bytes that the first selected release, with these feature gates, writes for the decoded content of
// a state file. The cache keeps both content and the result, so callers must not change either afterwards.
func (in *Input) Encode(content any, gates map[string]bool) ([]byte, error) {
	key := encodingKey{writer: writer{release: in.Releases[0], gates: gates}, content: content}
	return in.cache().encodings.try(key, func() ([]byte, error) {
		return kubelet.Encode(content, in.Releases[0], gates)
	})
}

// Convert returns the bytes of a state file in the format that the first selected release writes with these feature
// gates. The result is cached, so callers must not change it.
func (in *Input) Convert(name string, gates map[string]bool) ([]byte, error) {
	f := in.openFile(name)
	return f.conversions.try(writer{in.Releases[0], gates}, func() ([]byte, error) {
		return kubelet.Convert(f.blob, in.Releases[0], gates, in.optionsFor(name, allReleases))
	})
}

// A memo caches a few results. Its keys are compared deeply, so they may contain maps and slices.
type memo[K, V any] struct {
	keys   []K
	values []V
	errs   []error
}

// try returns the cached value and error for key. If key is new, it calls compute and caches both of its results.
func (m *memo[K, V]) try(key K, compute func() (V, error)) (V, error) {
	for i := range m.keys {
		if reflect.DeepEqual(&m.keys[i], &key) {
			return m.values[i], m.errs[i]
		}
	}
	value, err := compute()
	m.keys = append(m.keys, key)
	m.values = append(m.values, value)
	m.errs = append(m.errs, err)
	return value, err
}

// get returns the cached value for key. If there is none yet, it calls compute and caches the result.
func (m *memo[K, V]) get(key K, compute func() V) V {
	value, _ := m.try(key, func() (V, error) { return compute(), nil })
	return value
}
