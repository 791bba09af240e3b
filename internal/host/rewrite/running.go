package rewrite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
)

// restart is how soon a kubelet that failed listens again. systemd starts it after
// 10 seconds, as kubeadm installs it, and it needs a few more.
var restart = 20 * time.Second

// Stopped returns an error if path is a state file of a kubelet that runs, or that is
// about to be started again, and if that cannot be told. Where only time can tell, it
// waits, and calls waits before.
func Stopped(ctx context.Context, root, path string, waits func()) error {
	dir, ok := KubeletDir(path)
	if !ok {
		return nil
	}
	k := Kubelet{root, dir}
	failed, err := k.listening()
	if err != nil {
		return err
	}
	for until := failed.Add(restart); time.Now().Before(until) && time.Until(until) <= restart; {
		waits()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(restart / 100):
		}
		switch again, err := k.listening(); {
		case err != nil:
			return err
		case again.After(failed):
			return fmt.Errorf("a kubelet on %q fails and is started again, and would write over the result: stop what starts it first", dir)
		}
	}
	return nil
}

// KubeletDir returns the directory of the kubelet that keeps a file at path.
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

// process returns the number of a process that is a kubelet with its files in dir; "":
// there is none that can be seen. A kubelet listens only once it has come far, and a
// mount of its directory alone may hide its sockets.
func process(dir string) string {
	its, err := os.Stat(dir)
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
			if exe, _ := os.Readlink(filepath.Join(proc, "exe")); !executable.MatchString(exe) {
				continue
			}
			line, _ := os.ReadFile(filepath.Join(proc, "cmdline"))
			own := defaultDir
			if m := rootDir.FindSubmatch(line); m != nil {
				own = string(m[1])
			}
			// Not joined: root is a link, and what it leads to counts.
			if there, err := os.Stat(proc + "/root/" + own); err == nil && os.SameFile(its, there) {
				return filepath.Base(proc)
			}
		}
		if root == filepath.Dir(root) {
			return ""
		}
	}
}

var (
	executable = regexp.MustCompile(`/kubelet(-?v?\d[^/]*)?( \(deleted\))?$`)
	rootDir    = regexp.MustCompile(`\x00--?root-dir[=\x00]([^\x00]*)`)
)

// Kubelet is the kubelet that keeps its files in Dir, a path for this process, on the node
// at Root. No link to one of its sockets leads out of Root.
type Kubelet struct{ Root, Dir string }

const podsSocket, devicesSocket = "/pod-resources/kubelet.sock", "/device-plugins/kubelet.sock"

// sockets are those at which a kubelet listens, in the order in which it begins to.
var sockets = [...]string{podsSocket, devicesSocket}

// defaultDir has the device manager's socket whatever --root-dir says.
const defaultDir = "/var/lib/kubelet"

// confine follows the links of a path for this process as the node at root would.
func confine(root, path string) (string, error) {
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
		return "", fmt.Errorf("%q is outside of %q", path, root)
	}
	return files.Resolve(inside)
}

// probe connects to a socket, and returns when it was made; zero: there is none.
func (k Kubelet) probe(socket string) (made time.Time, err error) {
	path, err := confine(k.Root, k.Dir+socket)
	if err != nil {
		return made, err
	}
	if info, err := os.Lstat(path); err == nil {
		made = info.ModTime()
	}
	if err = connect(path); errors.Is(err, syscall.EAGAIN) { // its backlog is full
		err = nil
	}
	return made, err
}

// Listens reports whether a kubelet answers at one of its sockets in dir, a path on the node at root.
func Listens(root, dir string) bool {
	dir, err := (&input.Reader{Root: root}).Resolve(dir)
	return err == nil && slices.ContainsFunc(sockets[:], func(socket string) bool {
		_, err := Kubelet{root, dir}.probe(socket)
		return err == nil
	})
}

// Ready reports whether the kubelet's device manager listens. It starts after the CPU and
// memory managers have accepted their files. since is when it last began to, even if it has
// ended; zero: unknown.
func (k Kubelet) Ready() (ready bool, since time.Time) {
	usual, _ := (&input.Reader{Root: k.Root}).Resolve(defaultDir) // "" if there is none
	for _, dir := range slices.Compact([]string{k.Dir, cmp.Or(usual, k.Dir)}) {
		made, err := Kubelet{k.Root, dir}.probe(devicesSocket)
		if ready = ready || err == nil; made.After(since) {
			since = made
		}
	}
	return ready, since
}

// Visible reports whether there is a process or a socket by which to follow the kubelet's start.
func (k Kubelet) Visible() bool {
	made, _ := k.probe(podsSocket)
	_, since := k.Ready()
	return !made.IsZero() || !since.IsZero() || process(k.Dir) != ""
}

// listening returns an error if a kubelet runs that is seen, or that listens at one of
// its sockets, or if that cannot be told. A kubelet that ends leaves its sockets
// behind, so they are connected to. One in another container is found as well.
//
// If the last kubelet did not get as far as its device manager, which listens last,
// failed is when it was started. One that did has been stopped.
func (k Kubelet) listening() (failed time.Time, err error) {
	if pid := process(k.Dir); pid != "" {
		return failed, fmt.Errorf("a kubelet runs (process %s), and would write over the result: stop it first", pid)
	}
	var since [len(sockets)]time.Time
	for i, name := range sockets {
		path := k.Dir + name
		switch made, err := k.probe(name); {
		case err == nil:
			return failed, fmt.Errorf("a kubelet listens at %q, and would write over the result: stop it first", path)
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		case errors.Is(err, syscall.ECONNREFUSED):
			since[i] = made
		default:
			return failed, fmt.Errorf("whether a kubelet listens at %q cannot be told: %w", path, err)
		}
	}
	if since[0].Sub(since[1]) > 5*time.Second {
		failed = since[0]
	}
	return failed, nil
}
