package command

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// renamed are the two names of one state: 1.33 changed it, and no kubelet reads both.
var renamed = map[string]string{startup.PodStatusManager: startup.AllocatedPods, startup.AllocatedPods: startup.PodStatusManager}

func stateFileAt(path string) (kubelet.File, bool) {
	for _, f := range kubelet.Files() {
		if strings.HasSuffix("/"+filepath.ToSlash(path), "/"+f.Name) {
			return f, true
		}
	}
	return kubelet.File{}, false
}

// followRename decides about a file that ckpt migrate replaces in place. It goes to the
// target's name if that is free. If both names exist, the older file is stale.
func (o *migrateOptions) followRename(r *input.Reader, f *migratedFile, name kubelet.File, earlier []*migratedFile) {
	release := cmp.Or(o.to.Release, f.Release)
	if release == "" || f.Unused != "" {
		return
	}
	otherName, read := renamed[name.Name], name.Span.Has(release)
	if otherName == "" {
		if !read && f.code == exitGood {
			f.abandon("kubelet " + release + " keeps no such file")
			f.compareAllocated(earlier)
		}
		return
	}
	otherPath := strings.TrimSuffix(f.File, name.Name) + otherName
	if _, err := os.Lstat(otherPath); errors.Is(err, fs.ErrNotExist) {
		if !read && f.code == exitGood {
			f.Out, f.old, f.Info = otherPath, nil, fmt.Sprintf("kubelet %s keeps this in %s; %s stays as it is", release, otherName, name.Name)
		}
		return
	}
	age, err := compareModTimes(f.File, otherPath)
	if read {
		// A new modification time would make the other file look stale.
		if err == nil && age <= 0 && !o.isDir && !f.Same && f.code == exitGood {
			f.Losses = append(f.Losses, format.Loss{Path: otherName, Reason: "it lies beside this file and is not older: migrate the directory, which compares them"})
		}
		return
	}
	c, readErr := r.ReadFile(otherPath, nil)
	other, instead := o.convert(otherPath, c.Bytes, readErr), fmt.Sprintf("kubelet %s reads %s instead, which ", release, otherName)
	switch {
	case err != nil:
		f.Error, f.code = err.Error(), exitUndecided
	case f.code == exitGood && bytes.Equal(f.new, other.new):
		f.skip(instead + "says the same, as far as its format can")
	case age < 0 && other.source.State == kubelet.StateOK:
		f.skip(instead + "is newer: this one is stale")
	case f.code == exitGood:
		if f.abandon(instead + "differs, and is broken or not newer"); len(f.Losses) > 0 {
			f.Info = fmt.Sprintf("to keep this file's state, run `mv -n %s %s` and migrate again", termtext.ShellWord(otherPath), termtext.ShellWord(otherPath+".stale"))
		}
	}
}

func compareModTimes(a, b string) (int, error) {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	if err := errors.Join(errA, errB); err != nil {
		return 0, err
	}
	return x.ModTime().Compare(y.ModTime()), nil
}

// skip leaves a file alone, and nothing is lost by that.
func (f *migratedFile) skip(why string) {
	f.Losses, f.Gaps, f.Then, f.Findings, f.Differences = nil, nil, nil, nil, nil
	f.Unused, f.Error, f.code = why, "", exitGood
}

// abandon leaves a file alone, and all its content is lost to the target.
func (f *migratedFile) abandon(why string) {
	f.skip(why)
	const reason = "the kubelet does not read this file"
	var fields map[string]json.RawMessage
	if blob, err := json.Marshal(f.source.Content); err != nil || json.Unmarshal(blob, &fields) != nil {
		f.Losses = []format.Loss{{Reason: reason}}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains([]string{"null", "{}", "[]", `""`}, string(fields[name])) {
			f.Losses = append(f.Losses, format.Loss{Path: name, Reason: reason})
		}
	}
}

// compareAllocated narrows the losses of actuated_pods_state to the resizes that are under way.
func (f *migratedFile) compareAllocated(earlier []*migratedFile) {
	for _, other := range earlier {
		if len(f.Losses) > 0 && other.Kind == f.Kind && other.code == exitGood && filepath.Base(other.File) == startup.AllocatedPods {
			f.Losses = nil
			for _, c := range kubelet.Changes(f.source.Content, other.source.Content) {
				f.Losses = append(f.Losses, format.Loss{Path: c.Path, Reason: startup.AllocatedPods + " differs, and this file is not read"})
			}
		}
	}
}
