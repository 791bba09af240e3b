package rewrite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
)

// restartDelay is how long a failed kubelet takes to listen again. With kubeadm's unit, systemd restarts it after 10 seconds, and it
// needs a few more to start.
var restartDelay = 20 * time.Second

// CheckStopped returns an error if path is a state file of a kubelet that runs or is about to be restarted, or if that
// cannot be determined. root is that of the node. After a recent failure of the kubelet it waits to see whether a
// restart follows, and calls onWait repeatedly meanwhile.
func CheckStopped(ctx context.Context, root, path string, onWait func()) error {
	dir, ok := KubeletDir(path)
	if !ok {
		return nil
	}
	k := Kubelet{root, dir}
	failedStart, err := k.checkNotRunning()
	if err != nil {
		return err
	}
	// Watch until restartDelay has passed since the failure. A failure that is dated in the future comes from a wrong
	// clock, and is not waited for.
	for until := failedStart.Add(restartDelay); time.Now().Before(until) && time.Until(until) <= restartDelay; {
		onWait()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(restartDelay / 100):
		}
		switch latestFailedStart, err := k.checkNotRunning(); {
		case err != nil:
			return err
		case latestFailedStart.After(failedStart):
			return fmt.Errorf("the kubelet of %q keeps failing and is started again, so it would overwrite the new files\n"+
				"first stop whatever restarts the kubelet", dir)
		}
	}
	return nil
}

// KubeletDir returns the directory of the kubelet that keeps a file at path. ok is false unless the path, or the
// target of its links, ends in the name of a state file.
func KubeletDir(path string) (dir string, ok bool) {
	real, _ := filepath.EvalSymlinks(path)
	for _, path := range []string{path, real} {
		abs, _ := filepath.Abs(path)
		for _, f := range kubelet.Files() {
			if dir, ok := strings.CutSuffix(filepath.ToSlash(abs), "/"+f.Name); ok {
				return dir, true
			}
		}
	}
	return "", false
}

// findKubeletPID returns the ID of a kubelet process whose --root-dir is dir, or "" if no such process is visible. Looking
// at sockets alone would miss a kubelet early in its start, or one whose sockets a mount hides.
//
// dir may belong to a node that is mounted below another directory, such as /host. So the function searches the "proc"
// subdirectory of dir and of every directory above it.
func findKubeletPID(dir string) string {
	dirInfo, err := os.Stat(dir)
	if err != nil {
		return ""
	}
	for root := dir; ; root = filepath.Dir(root) { // the /proc of another root is below that
		entries, _ := os.ReadDir(filepath.Join(root, "proc"))
		for _, entry := range entries {
			if first := entry.Name()[0]; first < '0' || first > '9' {
				continue
			}
			proc := filepath.Join(root, "proc", entry.Name())
			if exe, _ := os.Readlink(filepath.Join(proc, "exe")); !launch.IsKubeletBinary(exe) {
				continue
			}
			cmdline, _ := os.ReadFile(filepath.Join(proc, "cmdline"))
			rootDir := launch.StateDir(strings.Split(string(cmdline), "\x00"))
			// The kernel has to follow the link /proc/PID/root, so filepath.Join must not clean this path.
			if rootDirInfo, err := os.Stat(proc + "/root/" + rootDir); err == nil && os.SameFile(dirInfo, rootDirInfo) {
				return filepath.Base(proc)
			}
		}
		if root == filepath.Dir(root) {
			return ""
		}
	}
}

// Kubelet finds out from sockets and processes whether one kubelet runs. Dir is that kubelet's directory as this
// process reaches it, and Root the root of its node, out of which no link is followed.
type Kubelet struct{ Root, Dir string }

const podsSocket, devicesSocket = "/pod-resources/kubelet.sock", "/device-plugins/kubelet.sock"

// sockets lists the kubelet's sockets in the order in which it creates them.
var sockets = [...]string{podsSocket, devicesSocket}

// defaultDir has the device manager's socket whatever --root-dir says.
const defaultDir = "/var/lib/kubelet"

// resolveWithinRoot follows the links in path, a path of this process, as the node at root would. It fails if path is
// outside root. Without a root, it returns path as it is.
func resolveWithinRoot(root, path string) (string, error) {
	if root == "" {
		return path, nil
	}
	files := &input.Reader{Root: root}
	top, err := files.Resolve("/")
	if err != nil {
		return "", err
	}
	inside, err := filepath.Rel(top, path)
	if err != nil || !filepath.IsLocal(inside) {
		return "", fmt.Errorf("%q is outside %q", path, root)
	}
	return files.Resolve(inside)
}

// probeSocket connects to a socket below k.Dir, and hangs up. The error is nil if something listens. made is the socket's
// modification time, or zero if the socket does not exist.
func (k Kubelet) probeSocket(socket string) (made time.Time, err error) {
	path, err := resolveWithinRoot(k.Root, k.Dir+socket)
	if err != nil {
		return made, err
	}
	if info, err := os.Lstat(path); err == nil {
		made = info.ModTime()
	}
	return made, Probe(path)
}

// Probe connects to the socket at path, and hangs up. The error is nil if something listens.
func Probe(path string) error {
	err := connect(path)
	if errors.Is(err, syscall.EAGAIN) { // its backlog is full
		return nil
	}
	return err
}

// Listens reports whether a kubelet answers at one of its sockets in dir, a path on the node at root.
func Listens(root, dir string) bool {
	dir, err := (&input.Reader{Root: root}).Resolve(dir)
	return err == nil && slices.ContainsFunc(sockets[:], func(socket string) bool {
		_, err := Kubelet{root, dir}.probeSocket(socket)
		return err == nil
	})
}

// Ready reports whether the kubelet's device manager listens, which shows that the CPU and memory managers have
// accepted their files. since is when its socket was created, even if that kubelet has ended, or zero if there is none.
// Ready looks for the socket both in k.Dir and in defaultDir, and takes the time of the newer one.
func (k Kubelet) Ready() (ready bool, since time.Time) {
	usual, _ := (&input.Reader{Root: k.Root}).Resolve(defaultDir) // "" if there is none
	for _, dir := range slices.Compact([]string{k.Dir, cmp.Or(usual, k.Dir)}) {
		made, err := Kubelet{k.Root, dir}.probeSocket(devicesSocket)
		ready = ready || err == nil
		if made.After(since) {
			since = made
		}
	}
	return ready, since
}

// Visible reports whether the kubelet has a process or a socket that this process can see. Without one, nothing shows
// how far its start has come.
func (k Kubelet) Visible() bool {
	made, _ := k.probeSocket(podsSocket)
	_, since := k.Ready()
	return !made.IsZero() || !since.IsZero() || findKubeletPID(k.Dir) != ""
}

// checkNotRunning returns an error if the kubelet has a visible process or listens at one of its sockets, or if that
// cannot be determined. Connecting also finds a kubelet in another container.
//
// Otherwise the sockets that the last kubelet left behind tell how it ended. It creates the pod resources socket early,
// and the device manager's only after it has accepted its state files. So if the second is missing or clearly older, that
// start failed, and failedStart is its time. It is zero for a kubelet that was stopped, or left no socket.
func (k Kubelet) checkNotRunning() (failedStart time.Time, err error) {
	if pid := findKubeletPID(k.Dir); pid != "" {
		return time.Time{}, fmt.Errorf("a kubelet is running (process %s) and would overwrite the new files; stop it first", pid)
	}
	podsCreated, err := k.checkSocketUnused(podsSocket)
	if err != nil {
		return time.Time{}, err
	}
	devicesCreated, err := k.checkSocketUnused(devicesSocket)
	if err != nil {
		return time.Time{}, err
	}
	if podsCreated.Sub(devicesCreated) > socketSlack {
		return podsCreated, nil
	}
	return time.Time{}, nil
}

// socketSlack is how much older the device manager's socket may be than the pod resources socket, and still count as
// one of the same start.
const socketSlack = 5 * time.Second

// checkSocketUnused returns an error if something listens at a socket below k.Dir, or if that cannot be determined.
// Otherwise it returns when the abandoned socket was created, or the zero time if there is no such socket.
func (k Kubelet) checkSocketUnused(socket string) (created time.Time, err error) {
	path := k.Dir + socket
	switch made, err := k.probeSocket(socket); {
	case err == nil:
		return time.Time{}, fmt.Errorf("a kubelet listens at %q and would overwrite the new files; stop it first", path)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return time.Time{}, nil
	case errors.Is(err, syscall.ECONNREFUSED):
		return made, nil
	default:
		return time.Time{}, fmt.Errorf("ckpt cannot tell whether a kubelet listens at %q: %w", path, err)
	}
}
