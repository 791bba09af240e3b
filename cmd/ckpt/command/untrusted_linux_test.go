package command

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const backupSuffix = ".ckpt-backup-20260101T000000Z"

// replaceWith removes whatever is at path, and calls create to put something else there.
func replaceWith(t *testing.T, path string, create func() error) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(path), os.MkdirAll(filepath.Dir(path), 0o700), create()); err != nil {
		t.Fatal(err)
	}
}

func putLink(t *testing.T, path, target string) {
	t.Helper()
	replaceWith(t, path, func() error { return os.Symlink(target, path) })
}

func putPipe(t *testing.T, path string) {
	t.Helper()
	replaceWith(t, path, func() error { return syscall.Mkfifo(path, 0o600) })
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFixFindsABadLockBeforeItStopsTheKubelet(t *testing.T) {
	for lock, isLink := range map[string]bool{".cpu_manager_state.lck": false, ".ckpt-fix.log.lck": false, ".ckpt-fix.pending.lck": true} {
		t.Run(lock, func(t *testing.T) {
			good := brokenNode(t)
			fakeUnit(t, "active running")
			if isLink {
				putLink(t, dir+lock, absolute(t, "machine"))
			} else { // only the attempt to lock finds a directory
				putScript(t, dir+lock+"/file", "")
			}
			code, said, now := fixNode(t)
			if log, _ := os.ReadFile("log"); code == exitGood || now == good || len(log) > 0 || !strings.Contains(said, lock+`" is not a regular file; remove it`) {
				t.Errorf("code %d, systemctl was told %q; want no stop, and the name of the lock file: %s", code, log, said)
			}
			if info, err := os.Stat("machine"); err != nil || info.Mode() != 0o600 {
				t.Errorf("the link's target has changed: %v, %v", info.Mode(), err)
			}
			replaceWith(t, dir+lock, func() error { return nil })
			if code, said, now := fixNode(t); code != exitGood || now != good {
				t.Errorf("without that file: code %d: %s", code, said)
			}
		})
	}
}

func TestDryRunFindsALinkInPlaceOfALockFile(t *testing.T) {
	good := brokenNode(t)
	putLink(t, dir+".cpu_manager_state.lck", "config.yaml")
	says(t, "fix --dry-run --root host --machine machine --kubelet 1.36", exitBad, "the lock file ")
	putScript(t, dir+fakenode.CPUFile, good)
	says(t, "migrate --dry-run --in-place --kubelet 1.37 host", exitUndecided, "the lock file ")
}

func TestUndoInADirectoryThatHasBecomeALink(t *testing.T) {
	good := brokenNode(t)
	putScript(t, "data/file.ckpt-backup-20260101T000000Z", "old")
	putScript(t, "data/file", good)
	putLink(t, "logged/moved", "../data")
	entry := `{"files":[{"file":"moved/file","was":%q,"is":%q}]}`
	putScript(t, "logged/ckpt-fix.log", fmt.Sprintf(entry, rewrite.ContentHash([]byte("old")), rewrite.ContentHash([]byte(good))))
	logged := rewrite.Open("", absolute(t, "logged"))
	files, err := logged.PlanUndo(nil)
	err = errors.Join(err, logged.Replace(files))
	if now, _ := os.ReadFile("data/file"); err != nil || string(now) != "old" {
		t.Errorf("got %q, %v; want the old content", now, err)
	}
}

func TestUndoNamesABackupBesideOneThatItCannotPlace(t *testing.T) {
	brokenNode(t)
	putScript(t, dir+filepath.Base(fakenode.DeviceFile)+backupSuffix, "old")
	putScript(t, dir+"device-plugins", "")
	says(t, "fix --undo --dry-run --root host", exitUndecided, absolute(t, dir+fakenode.DeviceFile), "is not a directory")
	putScript(t, dir+fakenode.CPUFile+backupSuffix, "old")
	says(t, "fix --undo --dry-run --root host", exitBad, "sudo cp -p "+absolute(t, dir+fakenode.CPUFile))
}

func TestMigrateBehindAnAbsoluteLink(t *testing.T) {
	good := brokenNode(t)
	putScript(t, "host/data/cpu_manager_state", good)
	putLink(t, "host"+node.StateDir, "/data")
	says(t, "migrate --in-place --kubelet 1.37 host", exitGood, "ckpt verify --kubelet 1.37 --root ")
	source := migrateSource{path: "host", node: &host.Options{Root: "host"}, reader: &input.Reader{Root: "host"}}
	if got := source.shownToMove(node.StateDir + "/file"); got != "host/data/file" {
		t.Errorf("mv would get %s, want host/data/file", got)
	}
}

func TestUndoAdvisesOnlyPathsInTheRoot(t *testing.T) {
	for title, c := range map[string]struct{ file, link, target, want string }{
		"a linked state file": {fakenode.CPUFile, fakenode.CPUFile, "outside/file", "OUTSIDE/file\n"},
		"a linked directory":  {fakenode.DeviceFile, "device-plugins", "outside", "OUTSIDE/kubelet_internal_checkpoint\n"},
		"a linked backup":     {fakenode.CPUFile, fakenode.CPUFile + backupSuffix, "outside/file", "cp -p OUTSIDE/file "},
	} {
		t.Run(title, func(t *testing.T) {
			brokenNode(t)
			// If ckpt read these files, it would find nothing to restore.
			putScript(t, "outside/file", "old")
			putScript(t, "outside/kubelet_internal_checkpoint", "old")
			putScript(t, dir+filepath.Base(c.file)+backupSuffix, "old")
			putLink(t, dir+c.link, absolute(t, c.target))
			inRoot := absolute(t, "host") + absolute(t, "outside")
			says(t, "fix --undo --dry-run --root host", exitBad, strings.Replace(c.want, "OUTSIDE", inRoot, 1))
		})
	}
}

func TestUndoNamesTheBackupOfAMissingDirectory(t *testing.T) {
	brokenNode(t)
	putScript(t, dir+filepath.Base(fakenode.DeviceFile)+backupSuffix, "old")
	plugins := absolute(t, dir+"device-plugins")
	says(t, "fix --undo --dry-run --root host", exitBad, "sudo mkdir -p "+plugins+" && sudo cp -p ")
	if _, err := os.Stat(plugins); err == nil {
		t.Error("a dry run has created device-plugins")
	}
}

func TestUndoReadsNoLogOutsideTheRoot(t *testing.T) {
	brokenNode(t)
	putScript(t, "outside/cpu_manager_state", "")
	putScript(t, "outside/ckpt-fix.log", `{"files":[{"file":"cpu_manager_state","was":"a","is":"b"}]}`)
	target := absolute(t, "outside/cpu_manager_state")
	putScript(t, "host"+target, "")
	putLink(t, "host/data/file", target)
	says(t, "fix --undo --dry-run --root host /data/file", exitGood, "There is nothing to undo.")
}

func TestUndoCreatesNoDirectoryThatTheLogNames(t *testing.T) {
	brokenNode(t)
	putScript(t, dir+"ckpt-fix.log", `{"files":[{"file":"../../../../new/deeper/file","why":"undo","was":"a","is":"b"}]}`)
	says(t, "fix --undo --dry-run "+dir+fakenode.CPUFile, exitGood, "There is nothing to undo.")
	if _, err := os.Stat("new"); err == nil {
		t.Error("a dry run has created a directory")
	}
}

// Each of these commands would hang if it opened the pipe.
func TestPipeInPlaceOfADirectory(t *testing.T) {
	const cpus = "/sys/devices/system/cpu"
	for _, path := range []string{"/proc", "/sys", cpus, cpus + "/cpu0/topology", "/sys/devices/system/node/node0", node.StateDir} {
		t.Run(path, func(t *testing.T) {
			root := withKubelet(t, newFakeNode(t), false)
			putPipe(t, root+path)
			if code, out, errs := runCkpt("verify", "--root", root); code == exitGood {
				t.Errorf("verify calls the node good: %s%s", out, errs)
			}
			if code, out, errs := runCkpt("fix", "--undo", "--dry-run", "--root", root); (code == exitGood) == (path == node.StateDir) {
				t.Errorf("the undo ends with code %d: %s%s", code, out, errs)
			}
		})
	}
}

// If the search listed the directory again for each link, this test would take many minutes.
func TestManyLinksToTheirOwnDirectory(t *testing.T) {
	good := brokenNode(t)
	putScript(t, "nodes/copy/cpu_manager_state", good)
	var archive bytes.Buffer
	members := tar.NewWriter(&archive)
	err := members.AddFS(os.DirFS("nodes"))
	for i := range 5000 {
		link := &tar.Header{Typeflag: tar.TypeSymlink, Name: fmt.Sprint("copy/", i), Linkname: "."}
		err = errors.Join(err, members.WriteHeader(link), os.Symlink(".", "nodes/"+link.Name))
	}
	if err := errors.Join(err, members.Close()); err != nil {
		t.Fatal(err)
	}
	putScript(t, "nodes.tar", archive.String())
	says(t, "verify nodes", exitUndecided, "the state files that were found are intact")
	says(t, "verify nodes.tar", exitUndecided, "the state files that were found are intact")
}

// A directory with state files is not a node if nodes lie below it, also behind a link.
func TestLinkToAFolderOfNodes(t *testing.T) {
	good := brokenNode(t)
	putScript(t, "top/report/cpu_manager_state", good)
	putLink(t, "top/report/again", ".")
	putLink(t, "top/report/nodes", absolute(t, "."))
	putLink(t, "top/node-1", absolute(t, "host"))
	says(t, "verify top", exitBad, "node-1", `"top/report/cpu_manager_state" was not checked`)
}

func TestOnlyPlainUnitsOfThePendingFileAreStarted(t *testing.T) {
	for pending, want := range map[string]string{
		`{"dependents":["--made-up=1","*","/dev/sda","agent.service"]}`:                        "start --no-block kubelet.service agent.service good\n",
		`{"dependents":["agent.service"],"accepted":[` + strings.Repeat("{},", 1<<19) + "{}]}": "", // past the limit, so the kubelet stays stopped
	} {
		t.Run(pending[:20], func(t *testing.T) {
			brokenNode(t)
			fakeUnit(t, "inactive dead")
			putScript(t, dir+"ckpt-fix.pending", pending)
			_, said, _ := fixNode(t)
			if log, _ := os.ReadFile("log"); string(log) != want {
				t.Errorf("systemctl was told %q, want %q: %s", log, want, said)
			}
		})
	}
}

func TestUnitFileWithTheNameOfAnOptionOrAPattern(t *testing.T) {
	for title, name := range map[string]string{"option": "--kube-made-up.service", "pattern": "kube-made-up*.service"} {
		t.Run(title, func(t *testing.T) {
			brokenNode(t)
			fakeUnit(t, "active running")
			replaceWith(t, "host/etc/systemd/system", func() error { return nil })
			putScript(t, "host/etc/systemd/system/"+name, "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml")
			_, said, _ := fixNode(t, "--allow-loss")
			if log, _ := os.ReadFile("log"); strings.Contains(said, "made-up") || !strings.HasPrefix(string(log), "stop kubelet.service") {
				t.Errorf("systemctl was told %q, want only the default unit: %s", log, said)
			}
		})
	}
}

// nodeWithDamagedRecord returns a running system whose advice is to delete recordOfCache.
func nodeWithDamagedRecord(t *testing.T) *fakenode.Node {
	n := isolatedNode(t, "1.36", defaultIDs, 0)
	n.Files[recordOfCache] = []byte("{")
	return n
}

func TestPrintedPathStaysInTheRoot(t *testing.T) {
	t.Run("a linked directory of a pod", func(t *testing.T) {
		root := withKubelet(t, nodeWithDamagedRecord(t), false)
		putScript(t, root+"/data/pod/userns", "{")
		putLink(t, filepath.Dir(root+node.StateDir+"/"+recordOfCache), "/data/pod")
		says(t, "verify --root "+root, exitBad, "sudo rm "+root+"/data/pod/userns\n")
	})
	t.Run("a linked record", func(t *testing.T) {
		root := withKubelet(t, nodeWithDamagedRecord(t), false)
		putScript(t, root+"/data/record", "{")
		putLink(t, root+node.StateDir+"/"+recordOfCache, "/data/record")
		says(t, "verify --root "+root, exitBad, "sudo rm "+root+node.StateDir+"/"+recordOfCache+"\n")
	})
	t.Run("dots in --root-dir", func(t *testing.T) {
		n := nodeWithDamagedRecord(t)
		n.LaunchWithFlags("--root-dir=/nothing/../../.."+node.StateDir, "")
		root := withKubelet(t, n, false)
		says(t, "verify --root "+root, exitBad, "sudo rm "+root+node.StateDir+"/"+recordOfCache+"\n")
	})
}

func TestPrintedPathStartsWithNoDash(t *testing.T) {
	n, parent := nodeWithDamagedRecord(t), t.TempDir()
	n.Write(parent + "/-node")
	t.Chdir(parent)
	says(t, "verify ./-node", exitBad, "sudo rm ./-node/var/")
	says(t, "verify --root -node", exitBad, "sudo rm ./-node/var/", "--root ./-node")
}
