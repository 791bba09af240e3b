package command

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// The tests of this file combine commands, flags and paths. In the tables, "@" stands for the directory of writeSandbox.

// The kinds of path. No release in the tables accepts the edited memory file, whose checksum is 0.
var (
	goodPaths  = []string{"@/good", "@/good/var/lib/kubelet", "@/good/var/lib/kubelet/cpu_manager_state", "@/files/copy.json", "@/files"}
	badNodes   = []string{"@/lost", "@/moved", "@/shrunk", "@/edited", "@/lost.tar.gz", "@/folder"}
	otherPaths = []string{"@/good.tar.gz", "@/edited.json", "@/edited/var/lib/kubelet/memory_manager_state", "@/cut.bak", "@/missing"}
	allPaths   = slices.Concat(goodPaths, badNodes, otherPaths)
)

// The outputs that ckpt must not destroy, and those that --write replaces.
var (
	preciousOutputs = []string{
		"@/good/var/lib/kubelet/cpu_manager_state", "@/good/var/lib/kubelet/" + fakenode.DeviceFile, "@/lost/var/lib/kubelet/cpu_manager_state",
		"@/moved/data/kubelet/cpu_manager_state", "@/files/copy.json", "@/cut.bak", "@/cpu_manager_state.orig", "@/link", "@/good.tar.gz",
		"@/good/var/lib/kubelet/" + backupInSandbox, "@/good/var/lib/kubelet/ckpt-fix.log", "@/log.copy",
		"@/good/var/lib/kubelet/config.yaml", "@/config.copy", "@/moved/" + unitDropIn, "@/moved/" + kubeletUnit,
	}
	ordinaryOutputs = []string{"@/answer.txt", "@/cpu_manager_state.prom", "@/good/answer.txt", "@/new"}
)

const backupInSandbox = "cpu_manager_state.ckpt-backup-20260101T000000Z"

// commandStarts are the command lines to which flags and paths are added. A command that ends in --root gets its path there.
var commandStarts = []string{
	"verify", "verify --root", "explain", "explain --root", "diff", "fix --yes", "fix --yes --root", "collect --root @/good",
	"migrate --kubelet 1.34 --in-place", "migrate --kubelet 1.34 --output @/new", "migrate --format memory/v1 --output -",
	"debug dump", "debug state", "debug machine --root", "debug formats", "version",
}

// flagValues are the values with which each flag is tried. A key may start with a command. A switch needs no entry.
var flagValues = map[string][]string{
	"write": slices.Concat(preciousOutputs, ordinaryOutputs), "migrate output": preciousOutputs,
	"output": {"json"}, "verify output": {"json", "prom", "npd", "tsv"},
	"kind": {"cpu"}, "policy": {"static"}, "kubelet": {"1.35", "1.13"}, "format": {"memory/v1"}, "gates": {"PodLevelResourceManagers=false"},
	"root": {"@/good"}, "config": {"@/config.copy"}, "config-dir": {"@/empty"}, "kubelet-flags": {"--config=/var/lib/kubelet/config.yaml"},
	"machine": {"@/machine.json"}, "sysfs": {"@/good/sys"}, "procfs": {"@/good/proc"}, "containers": {"@/containers.json"}, "pods": {"@/pods.json"},
	"only": {"cpu"}, "set": {"maxPods=200"}, "cpu": {"3"}, "numa": {"0"}, "pod": {"dpdk-7x"}, "fits": {"cpu=1,memory=1Gi"},
	"with": {"@/files/copy.json"}, "as": {"cpu/v2"},
}

// untried are the commands and flags that the test leaves out, with the reason.
var untried = map[string]string{
	"help": "it reads no path", "completion": "it reads no path", "debug": "it only has subcommands",
	"--every": "it repeats the same check, and does not end",
}

// writeSandbox creates the nodes and files of the tables in dir.
func writeSandbox(t *testing.T, dir string) {
	const cpu, memory = fakenode.CPUFile, fakenode.MemoryFile
	node := func(name string, change func(*fakenode.Node)) *fakenode.Node {
		n := newFakeNode(t)
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.Release, n.Others = "1.34", map[string]string{}
		change(n)
		n.Write(filepath.Join(dir, name))
		return n
	}
	const log = `{"time":"2026-01-01T00:00:00Z","files":[{"file":"cpu_manager_state","why":"restore","was":"1","is":"2"}]}` + "\n"
	good := node("good", func(n *fakenode.Node) {
		n.Files[backupInSandbox], n.Files[rewrite.Log] = []byte("garbage"), []byte(log)
	})
	node("lost", func(n *fakenode.Node) { delete(n.Files, cpu) })
	node("folder/nodes/lost", func(n *fakenode.Node) { delete(n.Files, cpu) })
	node("shrunk", func(n *fakenode.Node) { n.MemoryKiB[1] -= 4 })
	node("moved", func(n *fakenode.Node) {
		n.LaunchWithFlags("", "")
		n.Others[unitDropIn] = execStart + "--root-dir=/data/kubelet"
		n.Others["data/kubelet/"+cpu] = strings.Repeat("\x00", 80)
		delete(n.Files, cpu)
		delete(n.Files, memory)
	})
	edited := node("edited", func(n *fakenode.Node) {
		n.Files[memory] = withoutChecksum(bytes.ReplaceAll(n.Files[memory], []byte("sidecar"), []byte(editedName)))
	})
	config, err := os.ReadFile(dir + "/good/var/lib/kubelet/config.yaml")
	if err != nil {
		t.Fatal(err)
	}
	_, machine, _ := runCkpt("debug", "machine", "--root", dir+"/good", "-o", "json")
	for name, content := range map[string]string{
		"files/copy.json": string(good.Files[cpu]), "folder/" + cpu: string(good.Files[cpu]), "edited.json": string(edited.Files[memory]),
		"cut.bak": string(good.Files[cpu][:100]), "cpu_manager_state.orig": "\x00\x00\x00\x00", "log.copy": log, "config.copy": string(config),
		"machine.json": machine, "containers.json": `{"containers":[]}`, "pods.json": `{"kind":"List","items":[]}`, "empty/.keep": "",
		"answer.txt": "old", "cpu_manager_state.prom": "old", "good/answer.txt": "old",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("files/copy.json", dir+"/link"); err != nil {
		t.Fatal(err)
	}
	says(t, "collect --root "+dir+"/good "+dir+"/good.tar.gz", exitGood)
	says(t, "collect --root "+dir+"/lost "+dir+"/lost.tar.gz", exitGood)
}

const editedName = "mistyped"

// sandbox runs command lines in the directory of writeSandbox, and puts its files back after each.
type sandbox struct {
	t        *testing.T
	dir      string
	original map[string]string
	alone    map[string]int // the exit codes of the command lines that exitCode has run
}

func newSandbox(t *testing.T) *sandbox {
	s := &sandbox{t: t, dir: t.TempDir(), alone: map[string]int{}}
	writeSandbox(t, s.dir)
	s.original = s.files()
	return s
}

// files returns the content of each regular file by its path, apart from those that describe a machine.
func (s *sandbox) files() map[string]string {
	all := map[string]string{}
	err := filepath.WalkDir(s.dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains([]string{"sys", "proc", "pods"}, entry.Name()):
			return fs.SkipDir
		case entry.Type().IsRegular():
			content, err := os.ReadFile(path)
			all["@"+strings.TrimPrefix(path, s.dir)] = string(content)
			return err
		}
		return nil
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return all
}

// lineResult is what a command line has done.
type lineResult struct {
	code           int
	stdout, stderr string
	changed        map[string]string // the content of each file that is new or has changed; "" for a deleted one
}

func (s *sandbox) run(line string) (r lineResult) {
	r.code, r.stdout, r.stderr = runCkpt(strings.Fields(strings.ReplaceAll(line, "@", s.dir))...)
	r.changed = s.files()
	for name, content := range s.original {
		if now := r.changed[name]; now == content {
			delete(r.changed, name)
		} else {
			r.changed[name] = now
		}
	}
	for name := range r.changed {
		path := s.dir + name[1:]
		err := os.RemoveAll(path)
		if content, existed := s.original[name]; existed && err == nil {
			err = os.WriteFile(path, []byte(content), 0o644)
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
	return r
}

func (s *sandbox) exitCode(line string) int {
	if _, known := s.alone[line]; !known {
		s.alone[line] = s.run(line).code
	}
	return s.alone[line]
}

// commandLine is one case of the test. flag and value may be empty.
type commandLine struct {
	start, flag, value string
	paths              []string
}

func (l commandLine) String() string {
	line := l.start + " " + strings.Join(l.paths, " ")
	if l.flag != "" {
		line += " " + strings.TrimSuffix("--"+l.flag+"="+l.value, "=")
	}
	return line
}

// linesFor combines the command with each path and each pair of paths. It tries each flag with each path, and with a few pairs.
func linesFor(t *testing.T, start string) (lines []commandLine) {
	cmd, _, err := New(Env{}).Find(strings.Fields(start))
	if err != nil {
		t.Fatal(err)
	}
	takesPairs := slices.Contains([]string{"verify", "explain", "diff", "fix --yes"}, start)
	var pathsForFlags [][]string
	for _, path := range allPaths {
		lines = append(lines, commandLine{start: start, paths: []string{path}})
		pathsForFlags = append(pathsForFlags, []string{path})
		if !takesPairs {
			continue
		}
		for _, second := range allPaths {
			lines = append(lines, commandLine{start: start, paths: []string{path, second}})
		}
		if slices.Contains(badNodes, path) {
			pathsForFlags = append(pathsForFlags, []string{"@/files/copy.json", path}, []string{path, "@/good"})
		}
	}
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		values, isListed := flagValues[cmd.Name()+" "+flag.Name]
		if !isListed {
			values = flagValues[flag.Name]
		}
		if isSwitch := flag.NoOptDefVal != ""; isSwitch {
			values = []string{""}
		}
		if values == nil && untried["--"+flag.Name] == "" {
			t.Errorf("add --%s to flagValues or to untried", flag.Name)
		}
		paths := pathsForFlags
		if namesOutput := len(values) >= len(preciousOutputs); namesOutput {
			paths = [][]string{{"@/good"}, {"@/lost"}, {"@/files/copy.json"}, {"@/edited.json"}}
		}
		for _, value := range values {
			for _, p := range paths {
				lines = append(lines, commandLine{start, flag.Name, value, p})
			}
		}
	})
	return lines
}

func TestPromisesHoldForEveryCommandLine(t *testing.T) {
	var checkIsTried func(*cobra.Command)
	checkIsTried = func(parent *cobra.Command) {
		for _, cmd := range parent.Commands() {
			name := strings.TrimPrefix(cmd.CommandPath(), "ckpt ")
			isTried := slices.ContainsFunc(commandStarts, func(start string) bool { return strings.HasPrefix(start+" ", name+" ") })
			if !isTried && untried[name] == "" {
				t.Errorf("add %s to commandStarts or to untried", name)
			}
			checkIsTried(cmd)
		}
	}
	checkIsTried(New(Env{}))

	for _, start := range commandStarts {
		t.Run(start, func(t *testing.T) {
			t.Parallel()
			s := newSandbox(t)
			for _, line := range effort.Few(25, linesFor(t, start)) {
				result := s.run(line.String())
				s.checkNoDataIsLost(line, result)
				s.checkBadNodeStaysBad(line, result)
				s.checkEditNeedsConsent(line, result)
			}
		})
	}
}

func (s *sandbox) checkNoDataIsLost(line commandLine, r lineResult) {
	for name, now := range r.changed {
		old, existed := s.original[name]
		isKept := strings.HasPrefix(now, old) // as the log of repairs is, which grows
		for other, content := range r.changed {
			isKept = isKept || (strings.Contains(other, rewrite.BackupMark) && content == old)
		}
		if existed && !isKept && !slices.Contains(ordinaryOutputs, name) {
			s.t.Errorf("data is lost: %s replaces %s without a backup", line, name)
		}
	}
	if line.flag != "write" {
		return
	}
	if slices.Contains(preciousOutputs, line.value) && (r.code != exitUsage || len(r.changed) > 0) {
		s.t.Errorf("data is lost: %s exits with code %d, and changes %d files", line, r.code, len(r.changed))
	}
	if slices.Contains(ordinaryOutputs, line.value) && r.changed[line.value] == "" {
		s.t.Errorf("%s writes no answer: %s", line, r.stderr)
	}
}

func (s *sandbox) checkBadNodeStaysBad(line commandLine, r lineResult) {
	if line.start != "verify" && line.start != "explain" {
		return
	}
	isForFiles := line.flag == "kind" || line.flag == "policy" || line.value == "1.13"
	for _, path := range line.paths {
		node := strings.Replace(path, "@/folder", "@/folder/nodes/lost", 1) // the folder has a state file and that node
		alone := commandLine{line.start, line.flag, line.value, []string{node}}
		if isForFiles {
			alone.flag = ""
		}
		if slices.Contains(badNodes, path) && r.code == exitGood && s.exitCode(alone.String()) == exitBad {
			s.t.Errorf("a bad node is called good: %s\n%s", line, r.stdout)
		}
	}
	areGood := !slices.ContainsFunc(line.paths, func(path string) bool { return !slices.Contains(goodPaths, path) })
	if areGood && (line.flag == "" || line.flag == "policy" && line.start == "verify") && r.code != exitGood {
		s.t.Errorf("%s exits with code %d:\n%s%s", line, r.code, r.stdout, r.stderr)
	}
}

func (s *sandbox) checkEditNeedsConsent(line commandLine, r lineResult) {
	if strings.Contains(line.String(), "--reseal") || line.flag == "allow-loss" {
		return
	}
	r.changed["standard output"] = r.stdout
	for name, content := range r.changed {
		if strings.Contains(content, editedName) && kubelet.Judge([]byte(content), kubelet.Options{}).State == kubelet.StateOK {
			s.t.Errorf("an edit is sealed without consent: %s writes %s", line, name)
		}
	}
	mustAdvise := line.start == "verify" || line.start == "fix --yes" || strings.HasPrefix(line.start, "migrate")
	isEditedFile := line.flag == "" && slices.Equal(line.paths, []string{"@/edited.json"})
	if mustAdvise && isEditedFile && (r.code != exitBad || !strings.Contains(r.stdout+r.stderr, "ckpt fix --reseal")) {
		s.t.Errorf("%s exits with code %d, and must advise fix --reseal:\n%s%s", line, r.code, r.stdout, r.stderr)
	}
}
