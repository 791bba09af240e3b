package host

import (
	"io/fs"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// kubeletSocket is the socket that the kubelet creates once its CPU and memory managers have started. Its path ignores
// --root-dir.
const kubeletSocket = node.StateDir + "/" + node.DevicePluginSocket

// lastStart returns when a kubelet last started far enough to admit pods, even if it has ended since. It returns the
// zero time if that is unknown.
func lastStart(files nodeFiles) time.Time { return files.modTime(kubeletSocket) }

// configPaths returns the sorted paths of the files from which the kubelet gets its configuration and flags. They include
// the directory of drop-in files, if there is one.
func (r *reader) configPaths() (paths []string) {
	for _, f := range r.snap.Source.Files() {
		paths = append(paths, f.Name)
	}
	if r.snap.Source.Dir != nil { // the directory's time shows whether a file was deleted
		paths = append(paths, r.snap.Source.Dir.Name)
	}
	for _, arg := range r.snap.Args {
		paths = append(paths, arg.File)
	}
	return slices.DeleteFunc(sorted.Unique(paths), func(path string) bool { return path == "" })
}

// changesSinceStart returns which of the kubelet's binary and configuration files were modified after its last start, when
// it admitted the running pods. The result is empty if the time of that start is unknown, or if no pod runs.
func (r *reader) changesSinceStart() startup.Changes {
	if !r.knowsLastStart() || r.snap.Running.Idle() {
		return startup.Changes{}
	}
	return r.changedFiles()
}

// startedAsConfigured reports whether the running kubelet has started with the binary, flags and configuration that the
// node has now. A kubelet that no longer runs proves nothing, because one of its settings may have ended it.
func (r *reader) startedAsConfigured() bool {
	runsWithOtherFlags := r.snap.Process != nil && !r.snap.Process.Current
	if !r.snap.Kubelet.Running || !r.knowsLastStart() || runsWithOtherFlags {
		return false
	}
	since := r.changedFiles()
	return since.Config == nil && !since.Binary
}

// knowsLastStart reports whether it is known when the kubelet last started, so that the times of files can be compared with
// that. It is false for a copy of a node, because copying changes the times of files.
func (r *reader) knowsLastStart() bool {
	return r.snap.Live && r.opts.Archive == nil && !lastStart(r.files).IsZero()
}

// changedFiles returns which of the kubelet's binary and configuration files were modified or replaced after its last
// start. Call it only if knowsLastStart is true.
func (r *reader) changedFiles() (since startup.Changes) {
	for _, path := range r.configPaths() {
		if r.isChangedSinceStart(path) {
			since.Config = append(since.Config, path)
		}
	}
	since.Binary = r.snap.Kubelet.Binary != "" && r.isChangedSinceStart(r.snap.Kubelet.Binary)
	return since
}

func (r *reader) isChangedSinceStart(path string) bool {
	started := lastStart(r.files)
	// If path is a link, either its target or the link itself may have been replaced.
	for _, stat := range []func(string) (fs.FileInfo, error){r.files.stat, r.files.root.Lstat} {
		info, err := stat(path)
		if err == nil && (info.ModTime().After(started) || isInstalledSinceStart(r.files, info)) {
			return true
		}
	}
	return false
}

// isInstalledSinceStart reports whether a file was put in its place after the kubelet created its socket. It compares the
// change times of their inodes, because package managers, mv and cp -p keep an older modification time.
func isInstalledSinceStart(files nodeFiles, file fs.FileInfo) bool {
	socket, err := files.stat(kubeletSocket)
	return err == nil && input.ChangeTime(file).After(input.ChangeTime(socket))
}
