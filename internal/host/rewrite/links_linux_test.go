package rewrite

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/filestore"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// swappingFS puts a link in place of a temporary file as soon as that file has been created.
type swappingFS struct {
	preservingFS
	name, target string
}

func (s swappingFS) OpenFile(name string, flag int, perm fs.FileMode) (filestore.File, error) {
	f, err := s.preservingFS.OpenFile(name, flag, perm)
	if err == nil && filepath.Base(name) == s.name {
		err = errors.Join(os.Remove(name), os.Symlink(s.target, name))
	}
	return f, err
}

func TestLinkThatReplacesTheTemporaryFileGetsNoAttributes(t *testing.T) {
	d, files := newStateDir(t, "cpu_manager_state")
	private := filepath.Join(t.TempDir(), "private")
	must(t, os.WriteFile(private, []byte("new"), 0o600))
	// Not every user and file system can set these two. The mode shows the fault in any case.
	_ = os.Chown(files[0].Path, 12, 34)
	_ = syscall.Setxattr(files[0].Path, "user.label", []byte("kept"), 0)
	d.store = func(dir, originalsDir string) (*filestore.Store, error) {
		return filestore.Open(swappingFS{preservingFS{dir: originalsDir}, ".cpu_manager_state.tmp", private}, dir)
	}
	if err := d.Replace(files); err == nil || !strings.Contains(err.Error(), "is not a regular file") {
		t.Errorf("got %v, want an error about the link that is now the state file", err)
	}
	var st syscall.Stat_t
	must(t, syscall.Stat(private, &st))
	_, err := syscall.Getxattr(private, "user.label", nil)
	if st.Mode&0o7777 != 0o600 || int(st.Uid) != os.Getuid() || err == nil {
		t.Errorf("the link's target has the mode %o, the owner %d, and the label: %v", st.Mode, st.Uid, err == nil)
	}
}

// Unlike the store, the rehearsal has not set the owner before Sync does.
func TestSyncSetsTheOwnerThroughTheDescriptor(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("not root")
	}
	d, files := newStateDir(t, "cpu_manager_state", "private")
	f, err := os.Create(d.Path + "/new")
	must(t, err)
	defer f.Close()
	must(t, os.Chown(files[0].Path, 12, 34), os.Remove(f.Name()), os.Symlink("private", f.Name()))
	must(t, newFile{File: f, original: files[0].Path}.Sync())
	var created, private syscall.Stat_t
	must(t, syscall.Fstat(int(f.Fd()), &created), syscall.Stat(files[1].Path, &private))
	if created.Uid != 12 || private.Uid != 0 {
		t.Errorf("the new file has the owner %d, and the link's target %d; want 12 and 0", created.Uid, private.Uid)
	}
}

func TestNewFileTakesNoAttributesThroughALink(t *testing.T) {
	d, files := newStateDir(t, "target")
	link := filepath.Join(d.Path, "cpu_manager_state")
	must(t, os.Symlink(files[0].Path, link))
	err := trialFile{dir: d.Path, original: link}.write()
	if _, ok := errors.AsType[*filestore.NotRegularError](err); !ok {
		t.Errorf("got %v, want a NotRegularError", err)
	}
}

// The store checks the type of a file before it opens that file, and a pod can replace the file in between.
func TestStoreOpensNoLinkOrPipe(t *testing.T) {
	d, files := newStateDir(t, "target")
	must(t, os.Symlink(files[0].Path, d.Path+"/link"), syscall.Mkfifo(d.Path+"/pipe", 0o600))
	for _, name := range []string{"link", "pipe"} {
		if _, err := (preservingFS{}).Open(filepath.Join(d.Path, name)); err == nil {
			t.Errorf("the %s was opened", name)
		}
	}
}

// addKubeletProcess adds the process 7 to a copy of /proc. processRoot is the target of its link to its root directory.
func addKubeletProcess(t *testing.T, proc, processRoot string) {
	t.Helper()
	must(t, os.MkdirAll(proc+"/7", 0o700), os.Symlink("/usr/bin/kubelet", proc+"/7/exe"), os.Symlink(processRoot, proc+"/7/root"))
}

func TestProcessSearchInAnUntrustedTree(t *testing.T) {
	for title, c := range map[string]struct {
		arrange func(t *testing.T, root, outside string)
		want    string
	}{
		"the kubelet's directory is an absolute link": {func(t *testing.T, root, _ string) {
			addKubeletProcess(t, root+"/proc", root)
			must(t, os.Remove(root+defaultDir), os.Symlink("/data", root+defaultDir))
		}, "7"},
		"cmdline is a pipe": {func(t *testing.T, root, _ string) {
			addKubeletProcess(t, root+"/proc", root)
			must(t, syscall.Mkfifo(root+"/proc/7/cmdline", 0o600))
		}, "7"},
		"cmdline has a flag past the limit": {func(t *testing.T, root, _ string) {
			addKubeletProcess(t, root+"/proc", root)
			must(t, os.WriteFile(root+"/proc/7/cmdline", []byte(strings.Repeat("k", maxCommandLine)+"\x00--root-dir=/other"), 0o600))
		}, "7"},
		"proc is a pipe": {func(t *testing.T, root, _ string) { must(t, syscall.Mkfifo(root+"/proc", 0o600)) }, ""},
		"proc leads out of the root": {func(t *testing.T, root, outside string) {
			addKubeletProcess(t, outside, root)
			must(t, os.Symlink(outside, root+"/proc"))
		}, ""},
		"the root of the process leads out of the root": {func(t *testing.T, root, _ string) {
			addKubeletProcess(t, root+"/proc", "/")
			must(t, os.WriteFile(root+"/proc/7/cmdline", []byte("kubelet\x00--root-dir="+root+"/data"), 0o600))
		}, ""},
	} {
		t.Run(title, func(t *testing.T) {
			root := t.TempDir()
			must(t, os.MkdirAll(root+"/var/lib", 0o700), os.Mkdir(root+"/data", 0o700), os.Symlink("../../data", root+defaultDir))
			c.arrange(t, root, t.TempDir())
			if pid := findKubeletPID(root + "/data"); pid != c.want {
				t.Errorf("found process %q, want %q", pid, c.want)
			}
		})
	}
}

// The kernel's link to the root of a process counts wherever it leads, as for a kubelet in a container.
func TestProcessWithAnotherRoot(t *testing.T) {
	if root := os.Getenv("KUBELET_ROOT"); root != "" { // this is the process that the test starts below
		must(t, syscall.Chroot(root))
		fmt.Println()
		_, _ = io.ReadAll(os.Stdin) // it runs until the test closes the pipe
		return
	}
	if os.Getuid() != 0 {
		t.Skip("not root")
	}
	root := t.TempDir()
	self, err := os.ReadFile("/proc/self/exe")
	must(t, err, os.WriteFile(root+"/kubelet", self, 0o700))
	must(t, os.MkdirAll(root+"/var/lib", 0o700), os.Mkdir(root+"/data", 0o700), os.Symlink("/data", root+defaultDir))
	kubelet := exec.Command(root+"/kubelet", "-test.run=^"+t.Name()+"$")
	kubelet.Env = append(os.Environ(), "KUBELET_ROOT="+root)
	end, endErr := kubelet.StdinPipe()
	out, outErr := kubelet.StdoutPipe()
	must(t, endErr, outErr, kubelet.Start())
	defer kubelet.Wait()
	defer end.Close()
	_, err = out.Read(make([]byte, 1)) // the process has changed its root
	must(t, err)
	if pid := findKubeletPID(root + "/data"); pid != fmt.Sprint(kubelet.Process.Pid) {
		t.Errorf("found process %q, want %d", pid, kubelet.Process.Pid)
	}
}

func TestProbeThroughAPipeOnALongPath(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), strings.Repeat("d", 120))
	must(t, syscall.Mkfifo(pipe, 0o600))
	if err := Probe(pipe + "/kubelet.sock"); !errors.Is(err, syscall.ENOTDIR) {
		t.Errorf("got %v, want ENOTDIR", err)
	}
}
