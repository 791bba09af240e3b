package host

import (
	"io/fs"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// lastStart returns when a kubelet last got so far as to admit pods, even if it has ended since; zero: unknown.
func (r *reader) lastStart() time.Time {
	// This socket comes after the CPU and memory managers have started, and ignores --root-dir.
	return r.modTime(node.StateDir + "/device-plugins/kubelet.sock")
}

// configPaths returns the files from which the kubelet gets its configuration and flags.
func (r *reader) configPaths() (paths []string) {
	for _, f := range r.Source.Files() {
		paths = append(paths, f.Name)
	}
	if r.Source.Dir != nil { // a directory shows that a file was deleted
		paths = append(paths, r.Source.Dir.Name)
	}
	for _, arg := range r.Args {
		paths = append(paths, arg.File)
	}
	return slices.DeleteFunc(sorted.Unique(paths), func(path string) bool { return path == "" })
}

// changesSinceStart returns what was modified after the kubelet that admitted the running pods had started.
func (r *reader) changesSinceStart() startup.Changes {
	if !r.knowsLastStart() || r.Running.Idle() {
		return startup.Changes{}
	}
	return r.changesAfter(r.lastStart())
}

// startedAsConfigured reports whether the running kubelet has started with the binary, flags and configuration that the
// node has now. A kubelet that no longer runs proves nothing, because one of its settings may have ended it.
func (r *reader) startedAsConfigured() bool {
	runsWithOtherFlags := r.Process != nil && !r.Process.Current
	if !r.Kubelet.Running || !r.knowsLastStart() || runsWithOtherFlags {
		return false
	}
	since := r.changesAfter(r.lastStart())
	return since.Config == nil && !since.Binary
}

// knowsLastStart reports whether the times of files can be compared with lastStart. The times of a copy say nothing.
func (r *reader) knowsLastStart() bool {
	return r.Live && r.opts.Archive == nil && !r.lastStart().IsZero()
}

// changesAfter returns which of the kubelet's binary and configuration files were modified after the time started.
func (r *reader) changesAfter(started time.Time) (since startup.Changes) {
	for _, path := range r.configPaths() {
		if r.modTime(path).After(started) {
			since.Config = append(since.Config, path)
		}
	}
	for _, stat := range []func(string) (fs.FileInfo, error){r.files.Stat, r.files.Lstat} {
		info, err := stat(r.Kubelet.Binary)
		since.Binary = since.Binary || (r.Kubelet.Binary != "" && err == nil && installTime(info).After(started))
	}
	return since
}
