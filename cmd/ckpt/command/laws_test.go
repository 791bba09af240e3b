package command

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// forAllNodes runs a property on every situation and on some random nodes, each with its own seed.
func forAllNodes(t *testing.T, property func(t *testing.T, s situation, random *rand.Rand)) {
	nodes := slices.Clone(situations)
	for seed := range effort.Times(3) {
		nodes = append(nodes, situation{fmt.Sprint("seed ", seed), func(n *madeNode) { n.befall(rand.New(rand.NewPCG(uint64(seed), 23))) }, ""})
	}
	for i, s := range nodes {
		if testing.Short() && i%20 != 0 {
			continue
		}
		t.Run(s.title, func(t *testing.T) {
			t.Parallel()
			property(t, s, rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(s.title))), 1)))
		})
	}
}

// sample returns n elements, or more with more effort.
func sample[T any](random *rand.Rand, all []T, n int) []T {
	all = slices.Clone(all)
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(effort.Times(n), len(all))]
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// The answer does not depend on how the node is given, on the form of the output, or on the command.
func TestSameNodeSameAnswer(t *testing.T) {
	forAllNodes(t, func(t *testing.T, s situation, random *rand.Rand) {
		dir := s.shared(t)
		want, said, _ := run(0, nil, s.command(dir, "verify")...)
		archive := filepath.Join(t.TempDir(), "node.tar")
		if err := os.WriteFile(archive, packShuffled(t, dir, random).Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		oneFile := strings.HasPrefix(s.args, "/")
		ways := [][]string{{"verify", "-o", "text"}, {"verify", "-o", "json"}, {"verify", "-o", "jsonl"}, {"verify", "-o", "npd"}, {"verify", "-o", "prom"}}
		if !strings.HasPrefix(s.args, "--set") {
			ways = append(ways, []string{"explain", "-o", "text"}, []string{"explain", "-o", "json"})
		}
		if s.wholeNode() {
			ways = append(ways, []string{"fix", "-o", "text", "--dry-run"})
		}
		if !oneFile {
			ways = sample(random, ways, 2)
		}
		for i, way := range ways {
			args := s.command(dir, way...)
			if i%2 == 0 && !oneFile && way[0] != "fix" {
				args = slices.Concat(way, strings.Fields(strings.TrimPrefix(s.args, "DIR")), []string{archive})
			}
			code, out, errs := run(0, nil, args...)
			if code != want || !oneFile && !agrees(t, way[2], out, assess.Outcome(want), firstLine(said)) {
				t.Errorf("verify ends with %d:\n%s\nbut %q with %d:\n%.1500s%s", want, said, args, code, out, errs)
			}
		}
		// Files that do not decode cannot be compared.
		if code, out, errs := run(0, nil, "diff", dir, archive); code == exitBad || code != exitGood && want == exitGood {
			t.Errorf("the node differs from its archive: %s%s", out, errs)
		}
		if want != exitGood {
			return
		}
		if code, out, _ := run(0, nil, s.command(dir, "verify", "--strict")...); (code == exitBad) != strings.Contains(out, "\n  warning ") {
			t.Errorf("--strict ends with %d:\n%s", code, out)
		}
	})
}

// agrees reports whether an output has an outcome, and the sentence where it has one.
func agrees(t *testing.T, form, out string, want assess.Outcome, sentence string) bool {
	switch form {
	case "text":
		return firstLine(out) == sentence
	case "prom":
		return strings.Contains(out, fmt.Sprintf("ckpt_outcome{outcome=%q} 1", want))
	case "npd":
		return strings.Contains(out, "will not start") == strings.Contains(sentence, "will not start") &&
			strings.Contains(out, "cannot be judged") == (want == assess.Unknown)
	}
	n := parseNodeJSON(t, out)
	return n.Outcome == want.String() && (len(n.Answers) > 1 || n.Answers[0].Answer == sentence) && (want != assess.Bad || len(n.Advice) > 0)
}

// evidence are the parts of a node, apart from its state files, as patterns.
var evidence = []string{
	"usr/lib/systemd/system/kubelet.service", "var/lib/kubelet/kubeadm-flags.env", "usr/bin/kubelet", "var/lib/kubelet/config.yaml", "etc/kubelet.d",
	"sys", "proc/*info", "sys/devices/system/*", "sys/devices/system/cpu/online", "sys/devices/system/cpu/cpu*/topology",
	"sys/devices/system/node/node*", "sys/devices/system/node/node*/meminfo", "sys/devices/system/node/node*/hugepages",
	"sys/fs/cgroup", "sys/fs/cgroup/kubepods.slice", "sys/fs/cgroup/kubepods.slice/*", "sys/fs/cgroup/kubepods.slice/*/*", "sys/fs/cgroup/kubepods.slice/*/*/*",
	"run/containers", "run/containers/storage/overlay-containers/*", "var/lib/containers",
}

// withUnit gives the node a unit, unless it has one.
func (n *madeNode) withUnit() {
	own := n.others
	n.byFlags("", "")
	maps.Copy(n.others, own)
}

// evidenceIn returns one random match of each pattern that has any.
func evidenceIn(dir string, random *rand.Rand) (parts []string) {
	for _, pattern := range evidence {
		if found, _ := filepath.Glob(filepath.Join(dir, pattern)); found != nil {
			parts = append(parts, found[random.IntN(len(found))])
		}
	}
	return parts
}

// withhold turns the node into a copy that lacks a part, or makes the part unreadable even for
// root, until the test ends.
func withhold(t *testing.T, dir, part string, unreadable bool) {
	move := func(from string) error {
		to := filepath.Join(t.TempDir(), "part")
		t.Cleanup(func() {
			if _, err := os.Lstat(to); err == nil {
				if err := errors.Join(os.RemoveAll(from), os.Rename(to, from)); err != nil {
					t.Error(err)
				}
			}
		})
		return os.Rename(from, to)
	}
	if unreadable && filepath.Base(part) == "kubelet.d" { // a kubelet ignores a link in its place
		part = filepath.Join(part, "90-site.conf")
	}
	err := move(part)
	if unreadable {
		err = errors.Join(err, os.Symlink(filepath.Base(part), part))
	} else if self := filepath.Join(dir, "proc/self"); exists(self) {
		err = errors.Join(err, move(self))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

// adapted returns the files that ckpt fix --yes would change in other ways than undoing damage.
func adapted(t *testing.T, s situation, dir string) (files []string) {
	if _, out, _ := run(0, nil, s.command(dir, "fix", "--dry-run")...); !s.wholeNode() || !strings.Contains(out, "\n  change ") {
		return nil
	}
	_, out, _ := run(0, nil, s.command(dir, "fix", "--dry-run", "-o", "json")...)
	var plan struct{ Files []remedy.Change }
	if err := json.Unmarshal([]byte(out), &plan); err != nil {
		t.Fatal(err)
	}
	for _, c := range plan.Files {
		if !c.OnlyRestores() {
			files = append(files, c.File)
		}
	}
	return files
}

// With less evidence the answer stays or becomes unknown. It never becomes an all-clear, an alarm,
// another release or a write.
func TestLessEvidenceNoFalseClaim(t *testing.T) {
	forAllNodes(t, func(t *testing.T, s situation, random *rand.Rand) {
		n, dir := newMadeNode(t), t.TempDir()
		s.make(n)
		n.withUnit()
		n.plant(dir)
		want, said, _ := run(0, nil, s.command(dir, "verify")...)
		for _, part := range sample(random, evidenceIn(dir, random), 1) {
			unreadable, changes := random.IntN(2) == 0, []string(nil)
			t.Run(fmt.Sprintf("%s unreadable=%t", strings.TrimPrefix(part, dir+"/"), unreadable), func(t *testing.T) {
				withhold(t, dir, part, unreadable)
				code, out, errs := run(0, nil, s.command(dir, "verify")...)
				alarm := strings.Contains(firstLine(out), "will not start") && !strings.Contains(firstLine(said), "will not start")
				invented := strings.Contains(out, "--kubelet 1.") && !strings.Contains(s.args, "--kubelet")
				if code != want && code != exitUndecided || alarm || invented {
					t.Errorf("exit code %d:\n%s\nbecame %d:\n%s%s", want, said, code, out, errs)
				}
				changes = adapted(t, s, dir)
			})
			for _, file := range changes {
				if !slices.Contains(adapted(t, s, dir), file) {
					t.Errorf("only without %s, fix changes %s", part, file)
				}
			}
		}
	})
}

// A file that every kubelet refuses is reported whatever else is missing, and certain damage is undone.
func TestCertainComesFirst(t *testing.T) {
	forAllNodes(t, func(t *testing.T, s situation, random *rand.Rand) {
		n, dir := newMadeNode(t), t.TempDir()
		s.make(n)
		file := []string{cpuFile, memoryFile, allocatedFile, "dra_manager_state"}[random.IntN(4)]
		good := newMadeNode(t).files[file]
		if n.files == nil {
			n.files = map[string][]byte{}
		}
		delete(n.files, file+"/old")
		n.files[file] = append(bytes.Clone(good), `"}`...)
		n.withUnit()
		n.plant(dir)
		lost := slices.DeleteFunc(evidenceIn(dir, random), func(string) bool { return random.IntN(2) == 0 })
		for _, part := range append(lost, filepath.Join(dir, "proc/self")) {
			if err := os.RemoveAll(part); err != nil {
				t.Fatal(err)
			}
		}
		if code, out, errs := run(0, nil, "verify", "--root", dir); code != exitBad || !strings.Contains(firstLine(out), file+" is corrupt") {
			t.Errorf("exit code %d: %s%s", code, out, errs)
		}
		if err := os.RemoveAll(filepath.Join(dir, "var/lib/kubelet/config.yaml")); err != nil {
			t.Fatal(err)
		}
		_, out, errs := run(0, nil, "fix", "--yes", "--root", dir)
		if now, _ := os.ReadFile(filepath.Join(dir, "var/lib/kubelet", file)); !bytes.Equal(now, good) {
			t.Errorf("%s was not restored: %s%s", file, out, errs)
		}
	})
}

func TestBrokenNodesAmongStateFilesOnly(t *testing.T) {
	n, dir := newMadeNode(t), t.TempDir()
	broken := map[int]string{7: cpuFile, 23: memoryFile, 41: "dra_manager_state"}
	for i := range 50 {
		for _, file := range broken {
			blob, name := n.files[file], filepath.Join(dir, fmt.Sprintf("node-%02d/var/lib/kubelet", i), file)
			if broken[i] == file {
				blob = nil
			}
			if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, blob, 0o600), os.Chtimes(name, longAgo, longAgo)); err != nil {
				t.Fatal(err)
			}
		}
	}
	code, out, errs := run(0, nil, "verify", dir)
	const table = `NODE     KUBELET  PROBLEM                        FIX
node-07  ?        cpu_manager_state is empty     sudo ckpt fix
node-23  ?        memory_manager_state is empty  sudo ckpt fix
node-41  ?        dra_manager_state is empty     sudo ckpt fix
`
	if code != exitBad || !strings.HasPrefix(out, "3 of 50 kubelets will not start; 47 unknown: ") || out != firstLine(out)+"\n"+table {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
}

// A file of 1.37 says everything twice, and older releases read only the legacy half.
func TestOneHalfDamaged(t *testing.T) {
	const legacy, data = `:"8,10,12"`, `\"8,10,12\"`
	for _, test := range []struct {
		half, release string
		want          int
	}{
		{data, "none", exitBad}, {data, "1.37", exitBad}, {data, "1.39", exitBad},
		{legacy, "1.34", exitBad}, {legacy, "none", exitUndecided}, {legacy, "1.37", exitUndecided},
	} {
		n, dir := newMadeNode(t), t.TempDir()
		good := n.files[cpuFile]
		n.files, n.config, n.noSys, n.release = map[string][]byte{cpuFile: good}, nil, true, test.release
		n.edit(cpuFile, test.half, strings.Replace(test.half, "12", "13", 1))
		n.plant(dir)
		file := filepath.Join(dir, "var/lib/kubelet", cpuFile)
		if code, out, errs := run(0, nil, "verify", "--root", dir); code != test.want || strings.Contains(out, "intact") {
			t.Errorf("%+v: exit code %d: %s%s", test, code, out, errs)
		}
		if code, out, _ := run(0, nil, "verify", "--kind=cpu", "--kubelet=1.34,1.37", file); code != exitBad {
			t.Errorf("%+v: exit code %d for the file alone: %s", test, code, out)
		}
		_, out, errs := run(0, nil, "fix", "--yes", "--root", dir)
		if now, _ := os.ReadFile(file); bytes.Equal(now, good) != (test.want == exitBad) {
			t.Errorf("%+v: %s%s", test, out, errs)
		}
	}
}

func TestPlannedChangeOnCopyStillDrains(t *testing.T) {
	dir := situation{make: func(n *madeNode) { n.noSys = true }}.planted(t)
	if _, out, _ := run(0, nil, "verify", dir, "--set", "cpuManagerPolicy=none"); !strings.Contains(out, "\n  fix    kubectl drain") {
		t.Error(out)
	}
}

func TestMismatchAmongSeveralNodes(t *testing.T) {
	healthy := situation{make: (*madeNode).runs}.planted(t)
	widened := situation{make: func(n *madeNode) {
		n.runs()
		for name, cpus := range n.others {
			if cpus == "8,10,12\n" {
				n.others[name] = "0-15\n"
			}
		}
	}}.planted(t)
	if _, out, _ := run(0, nil, "verify", healthy, widened); !strings.Contains(out, "prod/dpdk-7x runs on CPUs 0-15") {
		t.Error(out)
	}
}
