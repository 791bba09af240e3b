package rewrite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/podresources"
	"github.com/kubeckpt/ckpt/internal/node"
)

// restartDelay is how long a failed kubelet takes to listen again. With kubeadm's unit, systemd restarts it after 10 seconds, and it
// needs a few more to start.
var restartDelay = 20 * time.Second

// CheckStopped returns an error if path is a state file of a kubelet that runs or is about to be restarted, or if that
// cannot be determined. root is that of the node. After a recent failure of the kubelet it waits to see whether a
// restart follows, and calls onWait repeatedly meanwhile.
func CheckStopped(ctx context.Context, root, path string, onWait func()) error {
	dir, isStateFile := KubeletDir(root, path)
	if !isStateFile {
		return nil
	}
	k := Kubelet{Root: root, Dir: dir}
	failedStart, err := k.checkNotRunning()
	if err != nil {
		return err
	}
	for restartMayFollow(failedStart) {
		onWait()
		pollInterval := restartDelay / 100
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
		latestFailedStart, err := k.checkNotRunning()
		if err != nil {
			return err
		}
		if latestFailedStart.After(failedStart) {
			return fmt.Errorf("the kubelet of %q keeps failing and is started again, so it would overwrite the new files\n"+
				"first stop whatever restarts the kubelet", dir)
		}
	}
	return nil
}

// restartMayFollow reports whether the kubelet failed so recently that an automatic restart may still come. It is false for
// the zero time, which means no failure, and for a time in the future, which comes from a wrong clock.
func restartMayFollow(failedStart time.Time) bool {
	age := time.Since(failedStart)
	return age >= 0 && age < restartDelay
}

// KubeletDir returns the directory of the kubelet that keeps a file at path. ok is false unless the path, or the
// target of its links, ends in the name of a state file. No link is followed out of root, which may be "".
func KubeletDir(root, path string) (dir string, ok bool) {
	candidates := []string{path}
	if linkTarget, err := nodeRoot(root).locate(path); err == nil {
		candidates = append(candidates, linkTarget)
	}
	for _, candidate := range candidates {
		abs, _ := filepath.Abs(candidate)
		for _, f := range kubelet.Files() {
			if dir, ok := strings.CutSuffix(filepath.ToSlash(abs), "/"+f.Name); ok {
				return dir, true
			}
		}
	}
	return "", false
}

// Kubelet finds out from sockets and processes whether one kubelet runs. Dir is that kubelet's directory as this
// process reaches it, and Root the root of its node, out of which no link is followed.
type Kubelet struct{ Root, Dir string }

const podsSocket, devicesSocket = "/" + podresources.Socket, "/" + node.DevicePluginSocket

// sockets lists the kubelet's sockets in the order in which it creates them.
var sockets = [...]string{podsSocket, devicesSocket}

// defaultDir is the kubelet's default --root-dir. The device manager's socket is below it even if --root-dir is different.
const defaultDir = node.StateDir

// probeSocket connects to a socket below k.Dir, and hangs up. The error is nil if something listens. made is the socket's
// modification time, or zero if the socket does not exist.
func (k Kubelet) probeSocket(socket string) (made time.Time, err error) {
	path, err := nodeRoot(k.Root).resolve(k.Dir + socket)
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
	if errors.Is(err, syscall.EAGAIN) { // something listens, but its queue of connections is full
		return nil
	}
	return err
}

// Listens reports whether a kubelet answers at one of its sockets in dir, a path on the node at root.
func Listens(root, dir string) bool {
	dir, err := (&input.Reader{Root: root}).Resolve(dir)
	if err != nil {
		return false
	}
	k := Kubelet{Root: root, Dir: dir}
	for _, socket := range sockets {
		if _, err := k.probeSocket(socket); err == nil {
			return true
		}
	}
	return false
}

// HasStarted reports whether a kubelet listens in dir, a path on the node at root, and has accepted its state files.
func HasStarted(root, dir string) bool {
	resolved, err := (&input.Reader{Root: root}).Resolve(dir)
	return err == nil && Listens(root, dir) && Kubelet{Root: root, Dir: resolved}.HasStarted()
}

// HasStarted reports whether the kubelet runs, and has accepted its state files. Listening is not enough: a kubelet in a crash
// loop opens its pod resources socket at every attempt.
func (k Kubelet) HasStarted() bool {
	if ready, created := k.Ready(); !created.IsZero() {
		return ready
	}
	// The device manager's socket may have been deleted, or a mount may hide it. A failing kubelet does not last this long.
	opened, err := k.probeSocket(podsSocket)
	return err == nil && time.Since(opened) > time.Minute
}

// Ready reports whether the kubelet's device manager listens at its socket, which shows that the CPU and memory managers
// have accepted their files. since is when that socket was last created, even if its kubelet has ended. It is zero if there
// is no such socket.
func (k Kubelet) Ready() (ready bool, since time.Time) {
	dirs := []string{k.Dir}
	// The kubelet puts this socket below /var/lib/kubelet whatever --root-dir says.
	if standardDir, err := (&input.Reader{Root: k.Root}).Resolve(defaultDir); err == nil && standardDir != k.Dir {
		dirs = append(dirs, standardDir)
	}
	for _, dir := range dirs {
		created, err := Kubelet{Root: k.Root, Dir: dir}.probeSocket(devicesSocket)
		if err == nil {
			ready = true
		}
		if created.After(since) {
			since = created
		}
	}
	return ready, since
}

// Visible reports whether the kubelet has a process or a socket that this process can see. If it has neither, ckpt cannot
// observe how far the kubelet's start has come.
func (k Kubelet) Visible() bool {
	podsSocketCreated, _ := k.probeSocket(podsSocket)
	_, devicesSocketCreated := k.Ready()
	hasSocket := !podsSocketCreated.IsZero() || !devicesSocketCreated.IsZero()
	return hasSocket || findKubeletPID(k.Dir) != ""
}

// checkNotRunning returns an error if the kubelet has a visible process or listens at one of its sockets, or if that
// cannot be determined. If the kubelet is down because its last start failed, failedStart is the time of that start.
// Otherwise failedStart is zero.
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
	// A kubelet creates the pod resources socket early, and the device manager's socket only after it has accepted its state
	// files. So if the device manager's socket is missing or clearly older, the last start did not get that far.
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
	created, err = k.probeSocket(socket)
	switch {
	case err == nil:
		return time.Time{}, fmt.Errorf("a kubelet listens at %q and would overwrite the new files; stop it first", path)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return time.Time{}, nil
	case errors.Is(err, syscall.ECONNREFUSED):
		return created, nil
	default:
		return time.Time{}, fmt.Errorf("ckpt cannot tell whether a kubelet listens at %q: %w", path, err)
	}
}
