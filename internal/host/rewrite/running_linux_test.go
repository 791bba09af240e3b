package rewrite

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// listen does what a kubelet does in the working directory. A path from there is
// short enough for a socket.
func listen(t *testing.T, socket string) *net.UnixListener {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(socket), 0o700); err != nil {
		t.Fatal(err)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	l.SetUnlinkOnClose(false) // nor does a kubelet that is killed
	t.Cleanup(func() { l.Close() })
	return l
}

// waited is a context that tells when somebody waits for its end.
type waited struct {
	context.Context
	begins func()
}

func (w waited) Done() <-chan struct{} {
	w.begins()
	return w.Context.Done()
}

func TestStopped(t *testing.T) {
	const pods, devices = "pod-resources/kubelet.sock", "device-plugins/kubelet.sock"
	failed := func(t *testing.T, ago time.Duration) {
		listen(t, pods).Close()
		if err := os.Chtimes(pods, time.Time{}, time.Now().Add(-ago)); err != nil {
			t.Fatal(err)
		}
	}
	meanwhile := map[string]func(*testing.T){
		"started again": func(t *testing.T) { listen(t, devices) },
		"fails again": func(t *testing.T) {
			os.Remove(pods)
			failed(t, 0)
		},
	}
	for name, test := range map[string]struct {
		file string
		make func(*testing.T)
		want string // of the error; empty: none
	}{
		"nobody":         {"cpu_manager_state", func(*testing.T) {}, ""},
		"pods":           {"cpu_manager_state", func(t *testing.T) { listen(t, pods) }, "a kubelet listens at "},
		"devices":        {"dra_manager_state", func(t *testing.T) { listen(t, devices) }, "a kubelet listens at "},
		"device file":    {"device-plugins/kubelet_internal_checkpoint", func(t *testing.T) { listen(t, devices) }, "a kubelet listens at "},
		"another file":   {"mended", func(t *testing.T) { listen(t, pods) }, ""},
		"ended long ago": {"cpu_manager_state", func(t *testing.T) { failed(t, time.Hour) }, ""},
		"stopped":        {"cpu_manager_state", func(t *testing.T) { listen(t, pods).Close(); listen(t, devices).Close() }, ""},
		"started again":  {"cpu_manager_state", func(t *testing.T) { failed(t, time.Second) }, "a kubelet listens at "},
		"fails again":    {"cpu_manager_state", func(t *testing.T) { failed(t, time.Second) }, "is started again"},
		"cannot be told": {"cpu_manager_state", func(t *testing.T) {
			if err := os.Symlink("pod-resources", "pod-resources"); err != nil {
				t.Fatal(err)
			}
		}, "cannot tell whether"},
	} {
		for _, deep := range []string{".", strings.Repeat("d", 120)} { // longer than the address of a socket
			t.Run(name+" "+deep[:1], func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), deep)
				if err := os.MkdirAll(dir, 0o700); err != nil {
					t.Fatal(err)
				}
				t.Chdir(dir)
				test.make(t)
				once := sync.OnceFunc(func() {
					if do := meanwhile[name]; do != nil {
						do(t)
					}
				})
				err := CheckStopped(waited{t.Context(), once}, "", filepath.Join(dir, test.file), func() {})
				if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
					t.Errorf("got %v, want %q", err, test.want)
				}
			})
		}
	}
}

// TestStoppedWaits: a kubelet that ended moments ago is given its time, no more.
func TestStoppedWaits(t *testing.T) {
	defer func(d time.Duration) { restartDelay = d }(restartDelay)
	restartDelay = 200 * time.Millisecond
	t.Chdir(t.TempDir())
	listen(t, "pod-resources/kubelet.sock").Close()
	socket, err := os.Stat("pod-resources/kubelet.sock")
	if err != nil {
		t.Fatal(err)
	}
	if err := CheckStopped(t.Context(), "", "cpu_manager_state", func() {}); err != nil || time.Since(socket.ModTime()) < restartDelay {
		t.Errorf("%v after %v", err, time.Since(socket.ModTime()))
	}
	restartDelay = time.Hour
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := CheckStopped(ctx, "", "cpu_manager_state", func() {}); err != context.Canceled {
		t.Errorf("interrupted: %v", err)
	}
}

// A link in a copy of a node leads to the copy's socket, not to this machine's.
func TestSocketsStayInRoot(t *testing.T) {
	outside, root := t.TempDir(), t.TempDir()
	t.Chdir(outside)
	listen(t, "kubelet.sock")
	if err := errors.Join(os.MkdirAll(root+outside, 0o700), os.Mkdir(root+"/k", 0o700), os.Symlink(outside, root+"/k/device-plugins")); err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{false, true} {
		if want {
			t.Chdir(root + outside)
			listen(t, "kubelet.sock")
		}
		ready, _ := Kubelet{root, root + "/k"}.Ready()
		err := CheckStopped(t.Context(), root, root+"/k/cpu_manager_state", func() {})
		if ready != want || Listens(root, "/k") != want || (err != nil) != want {
			t.Errorf("socket in the root: %v; ready: %v, %v", want, ready, err)
		}
	}
}

// TestNothingBeside: what is written is refused beside a kubelet, too.
func TestNothingBeside(t *testing.T) {
	t.Chdir(t.TempDir())
	listen(t, "pod-resources/kubelet.sock")
	if err := os.WriteFile("cpu_manager_state", []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	dir, _ := os.Getwd()
	err := Open("", dir).Replace([]File{{Path: filepath.Join(dir, "cpu_manager_state"), Old: []byte("old"), New: []byte("new")}})
	if err == nil || !strings.Contains(err.Error(), "a kubelet listens at ") {
		t.Errorf("got %v", err)
	}
	if b, err := os.ReadFile("cpu_manager_state"); err != nil || string(b) != "old" {
		t.Errorf("got %q, %v; want the old content", b, err)
	}
}

// TestProcess: a kubelet that does not listen yet is found by its process, and only if its
// files are those.
func TestProcess(t *testing.T) {
	shell, err := os.ReadFile("/bin/sh")
	if err != nil {
		t.Skip(err)
	}
	dir, other := t.TempDir(), t.TempDir()
	exe := filepath.Join(other, "kubelet")
	if err := os.WriteFile(exe, shell, 0o700); err != nil {
		t.Fatal(err)
	}
	run := exec.Command(exe, "-c", "echo; read end", "kubelet", "--root-dir="+dir)
	run.Args[0] = "sh"
	end, err := run.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := run.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err != nil { // it runs
		t.Fatal(err)
	}
	if err := CheckStopped(t.Context(), "", filepath.Join(dir, "cpu_manager_state"), func() {}); err == nil || !strings.Contains(err.Error(), "a kubelet is running (process ") {
		t.Errorf("got %v", err)
	}
	if err := CheckStopped(t.Context(), "", filepath.Join(other, "cpu_manager_state"), func() {}); err != nil {
		t.Errorf("of another directory: %v", err)
	}
	end.Close()
	_ = run.Wait() // read has found the end
	if err := CheckStopped(t.Context(), "", filepath.Join(dir, "cpu_manager_state"), func() {}); err != nil {
		t.Errorf("after it: %v", err)
	}
}

func TestProcessBelowRootWithPatternCharacters(t *testing.T) {
	root := filepath.Join(t.TempDir(), "node[1]")
	dir, proc := root+defaultDir, root+"/proc/7"
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.MkdirAll(proc, 0o700), os.Symlink("/usr/bin/kubelet", proc+"/exe"), os.Symlink(root, proc+"/root")); err != nil {
		t.Fatal(err)
	}
	if pid := findKubeletPID(dir); pid != "7" {
		t.Errorf("found process %q, want 7", pid)
	}
}

func TestProcessWithUnusualCommandLine(t *testing.T) {
	for _, c := range []struct{ exe, args, want string }{
		{"/usr/bin/kubelet.real", "--root-dir=/data", "7"},
		{"/nix/store/.kubelet-wrapped (deleted)", "--root_dir /data", "7"},
		{"/usr/bin/kubelet", "--root-dir=/other --root-dir=/data", "7"},
		{"/usr/bin/kubelet", "--root-dir=/data --root-dir=/other", ""},
		{"/usr/bin/kubelet-exporter", "--root-dir=/data", ""},
	} {
		root := t.TempDir()
		dir, proc := root+"/data", root+"/proc/7"
		cmdline := strings.ReplaceAll("kubelet "+c.args+" ", " ", "\x00")
		err := errors.Join(os.MkdirAll(dir, 0o700), os.MkdirAll(proc, 0o700), os.Symlink(c.exe, proc+"/exe"), os.Symlink(root, proc+"/root"),
			os.WriteFile(proc+"/cmdline", []byte(cmdline), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		if pid := findKubeletPID(dir); pid != c.want {
			t.Errorf("%s %s: found process %q, want %q", c.exe, c.args, pid, c.want)
		}
	}
}

func TestKubeletDirOfMissingFileIgnoresWorkingDirectory(t *testing.T) {
	workDir := t.TempDir() + "/cpu_manager_state"
	if err := os.Mkdir(workDir, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Chdir(workDir)
	if dir, ok := KubeletDir("", t.TempDir()+"/missing"); ok {
		t.Errorf("a missing file of another name belongs to the kubelet in %s", dir)
	}
}
