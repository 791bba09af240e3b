package command

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kubeckpt/ckpt/internal/testkit/testchild"
)

const validMemoryFile = examplesDir + "valid/memory_manager_state"

func childCkpt(t *testing.T, args ...string) *exec.Cmd {
	cmd, err := testchild.Command(childRole, args...)
	if err != nil {
		t.Fatal(err)
	}
	return cmd
}

func namesIn(t *testing.T, dir string) (names []string) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// A limit on the size of files makes each write fail half way, as a full disk does.
func TestFailedWriteLeavesTheOldFileOrNone(t *testing.T) {
	for _, line := range []string{
		"collect --root " + exampleNode + " @/new",
		"verify -o json --write @/old " + exampleNode,
		"migrate --kubelet 1.37 -o @/new " + validMemoryFile,
	} {
		dir := t.TempDir()
		setContent(t, dir+"/old", "old")
		child := childCkpt(t, strings.Fields(strings.ReplaceAll(line, "@", dir))...)
		limited := exec.Command("sh", append([]string{"-c", `ulimit -f 1 && exec "$@"`, "sh"}, child.Args...)...)
		limited.Env = child.Env
		out, _ := limited.CombinedOutput()
		if limited.ProcessState.ExitCode() != exitUndecided || !strings.Contains(string(out), "file too large") {
			t.Errorf("%s: %v: %s", line, limited.ProcessState, out)
		}
		if names, old := namesIn(t, dir), contentOf(t, dir+"/old"); len(names) != 1 || old != "old" {
			t.Errorf("%s leaves the files %q, and old contains %q", line, names, old)
		}
	}
}

func TestOutputOfAnyNameGoesThroughTheStore(t *testing.T) {
	dir := t.TempDir()
	out := dir + "/state (1).json"
	setContent(t, out, "old")
	setContent(t, dir+"/.state (1).json.tmp", "left by a killed process")
	releases := []string{"1.34", "1.37"}
	for range 10 {
		var writers sync.WaitGroup
		codes := make([]int, len(releases))
		setContent(t, out, "old")
		for i, release := range releases {
			writers.Go(func() { codes[i], _, _ = runCkpt("migrate", "--kubelet", release, "-o", out, validMemoryFile) })
		}
		writers.Wait()
		kept := map[string]bool{}
		for _, name := range namesIn(t, dir) {
			if strings.HasPrefix(name, ".") {
				t.Fatalf("%s is left over", name)
			}
			kept[contentOf(t, dir+"/"+name)] = true
			os.Remove(dir + "/" + name)
		}
		for i, release := range releases {
			_, result, _ := runCkpt("migrate", "--kubelet", release, "-o", "-", validMemoryFile)
			if !kept["old"] || (codes[i] == exitGood && !kept[result]) {
				t.Fatalf("the old content or the result for %s is in neither the file nor a backup", release)
			}
		}
	}
}

func TestOutputOfUserWithCapability(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a capability to another user")
	}
	dir := t.TempDir()
	child := childCkpt(t, "migrate", "--kubelet", "1.37", "-o", dir+"/new", validMemoryFile)
	child.Path = "/proc/self/exe" // the other user may not enter the directory of the test binary
	child.SysProcAttr = &syscall.SysProcAttr{
		Credential: &syscall.Credential{Uid: 65534, Gid: 65534}, AmbientCaps: []uintptr{unix.CAP_DAC_OVERRIDE},
	}
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// An answer can quote a state file, and can have a similar name. A later run must still replace it.
func TestWriteReplacesItsOwnAnswer(t *testing.T) {
	dir := t.TempDir()
	valid := contentOf(t, validMemoryFile)
	setContent(t, dir+"/syntax", strings.Replace(valid, `"machineState":`, `"machineState"`, 1))
	for _, form := range []string{"text", "json", "jsonl", "tsv", "prom", "npd"} {
		for _, paths := range [][]string{{validMemoryFile}, {dir + "/syntax"}, {dir + "/syntax", validMemoryFile}, {exampleNode}} {
			args := append([]string{"verify", "-o", form}, paths...)
			want, _, _ := runCkpt(args...)
			args = append(args, "--write", filepath.Join(t.TempDir(), "memory_manager_state."+form))
			for range 2 {
				if code, _, errs := runCkpt(args...); code != want {
					t.Errorf("%q: exit code %d, want %d: %s", args, code, want, errs)
				}
			}
		}
	}
}

func TestWriteRefusesItsInputs(t *testing.T) {
	node, _ := filepath.Abs(exampleNode)
	t.Chdir(t.TempDir())
	if err := errors.Join(os.MkdirAll("host/conf.d", 0o755), os.MkdirAll("host/var/lib/kubelet", 0o755)); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"host/conf.d/in", "host/conf.d", "--root host /conf.d/in", "--pods host/conf.d/in " + node, "--machine host/conf.d/in " + node,
		"--config host/conf.d/../conf.d/in " + node, "--config-dir host/conf.d " + node, "--containers host/conf.d/in " + node,
		"--config /conf.d/in host", "--kubelet-flags=--config=/conf.d/in host",
	} {
		setContent(t, "host/conf.d/in", "text")
		says(t, "verify --write ./host/conf.d/in "+line, exitUsage, "is an input of this command")
	}
}

func TestWriteTellsReportsFromCopies(t *testing.T) {
	dir := t.TempDir() + "/"
	write := "verify " + validMemoryFile + " --write " + dir
	for _, report := range []string{"cpu_manager_state-report-20270101", "cpu_manager_state.node1"} {
		says(t, write+report, exitGood)
		says(t, write+report, exitGood)
		for _, damaged := range []string{"\x00\x00", "{\"poli\n"} {
			setContent(t, dir+report, damaged)
			says(t, write+report, exitUsage, "a copy of a state file")
		}
	}
	for _, name := range []string{"cpu_manager_state.1", "cpu_manager_state.bak2", "cpu_manager_state(1)", "node1-cpu_manager_state"} {
		says(t, write+name, exitGood)
		setContent(t, dir+name, "damaged\n")
		says(t, write+name, exitUsage, "a copy of a state file")
	}
	says(t, write+"cpu_manager_state", exitUsage, "a state file of the kubelet")
	says(t, write+"kubelet_internal_checkpoint", exitUsage, "a state file of the kubelet")
}

func TestWriteProtectsAFileUnderAnyPath(t *testing.T) {
	valid, _ := filepath.Abs(validMemoryFile)
	dir := t.TempDir()
	driver, unit := dir+"/plugins/gpu.example.com", dir+"/node/"+kubeletUnit
	newFakeNode(t).Write(dir + "/node")
	err := errors.Join(os.MkdirAll(driver+"/sub", 0o755), os.Symlink(driver, dir+"/driver"), os.Symlink(driver+"/sub", dir+"/sub"),
		os.MkdirAll(filepath.Dir(unit), 0o755), os.Symlink(filepath.Dir(unit), dir+"/units"))
	if err != nil {
		t.Fatal(err)
	}
	setContent(t, unit, "[Service]\nExecStart=/usr/bin/kubelet\n")
	says(t, "verify "+valid+" --write "+dir+"/units/kubelet.service", exitUsage, "used by the kubelet")
	for workDir, name := range map[string]string{
		driver: "checkpoint.json", dir + "/plugins": "gpu.example.com/checkpoint.json",
		dir: "driver/checkpoint.json", dir + "/driver": "checkpoint.json", dir + "/sub": "../checkpoint.json",
	} {
		setContent(t, driver+"/checkpoint.json", `{"checksum":1,"v1":{"prep`)
		t.Chdir(workDir)
		says(t, "verify "+valid+" --write "+name, exitUsage, "the checkpoint of another program")
	}
}
