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
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// forAllNodes runs a property on a sample of the situations and on some random nodes, each with its own seed.
func forAllNodes(t *testing.T, property func(t *testing.T, s fakenode.Situation, random *rand.Rand)) {
	nodes := slices.DeleteFunc(slices.Clone(fakenode.Situations), func(s fakenode.Situation) bool { return !testing.Short() && !isSampled(t, s) })
	for seed := range effort.Times(3) {
		nodes = append(nodes, fakenode.Situation{Title: fmt.Sprint("seed ", seed),
			Make: func(n *fakenode.Node) { addRandomFault(n, rand.New(rand.NewPCG(uint64(seed), 23))) }})
	}
	for i, s := range effort.Few(2, nodes) {
		if testing.Short() && i%20 != 0 {
			continue
		}
		t.Run(s.Title, func(t *testing.T) {
			t.Parallel()
			property(t, s, rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(s.Title))), 1)))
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
	forAllNodes(t, func(t *testing.T, s fakenode.Situation, random *rand.Rand) {
		v := verifyShared(t, s)
		dir, want, said := v.dir, v.code, v.stdout
		archive := filepath.Join(t.TempDir(), "node.tar")
		if err := os.WriteFile(archive, packShuffled(t, dir, random).Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		oneFile := strings.HasPrefix(s.Args, "/")
		ways := [][]string{{"verify", "-o", "text"}, {"verify", "-o", "json"}, {"verify", "-o", "jsonl"}, {"verify", "-o", "npd"}, {"verify", "-o", "prom"}}
		if !strings.HasPrefix(s.Args, "--set") {
			ways = append(ways, []string{"explain", "-o", "text"}, []string{"explain", "-o", "json"})
		}
		if s.IsWholeNode() {
			ways = append(ways, []string{"fix", "-o", "text", "--dry-run"})
		}
		if !oneFile {
			ways = sample(random, ways, 2)
		}
		for i, way := range ways {
			args := s.CommandLine(dir, way...)
			if i%2 == 0 && !oneFile && way[0] != "fix" {
				args = slices.Concat(way, strings.Fields(strings.TrimPrefix(s.Args, "DIR")), []string{archive})
			}
			code, out, errs := run(0, nil, args...)
			if code != want || !oneFile && !agrees(t, way[2], out, assess.Outcome(want), said) {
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
		if code, out, _ := run(0, nil, s.CommandLine(dir, "verify", "--strict")...); (code == exitBad) != strings.Contains(out, "\n  warning ") {
			t.Errorf("--strict ends with %d:\n%s", code, out)
		}
	})
}

// saysItStarts matches the first line of an answer by which the kubelet starts.
var saysItStarts = regexp.MustCompile(` (will|should) start`)

// agrees reports whether an output has the wanted outcome and, if it has a sentence, says the same as the text output.
func agrees(t *testing.T, form, out string, want assess.Outcome, text string) bool {
	sentence := firstLine(text)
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
	saysTheSame := len(n.Answers) > 1 || n.Answers[0].Answer == sentence || spellsOut(text, n.Answers[0].Answer, n.Answers[0].Causes)
	return n.Outcome == want.String() && saysTheSame && (want != assess.Bad || len(n.Advice) > 0)
}

// startOfReason matches the place in a first line where the verdict ends.
var startOfReason = regexp.MustCompile(`: |, but |\.$`)

// spellsOut reports whether the JSON's answer is the first line of text with its reasons spelled out. Both must have the
// same verdict, and each cause row of text must be in that answer or among the JSON's causes.
func spellsOut(text, answer string, causes []string) bool {
	verdict := startOfReason.Split(firstLine(text), 2)[0]
	if verdict != startOfReason.Split(answer, 2)[0] {
		return false
	}
	rows := regexp.MustCompile(`(?m)^  cause +(.*)$`).FindAllStringSubmatch(text, -1)
	for _, row := range rows {
		cause := row[1]
		isInAnswer := strings.Contains(answer, strings.TrimPrefix(cause, "the kubelet "))
		if !isInAnswer && !slices.Contains(causes, cause) {
			return false
		}
	}
	return len(rows) > 0
}

// evidence are the parts of a node, apart from its state files, as patterns.
var evidence = []string{
	"usr/lib/systemd/system/kubelet.service", "var/lib/kubelet/kubeadm-flags.env", "usr/bin/kubelet", "var/lib/kubelet/config.yaml", "etc/kubelet.d",
	"sys", "proc/*info", "sys/devices/system/*", "sys/devices/system/cpu/online", "sys/devices/system/cpu/cpu*/topology",
	"sys/devices/system/node/node*", "sys/devices/system/node/node*/meminfo", "sys/devices/system/node/node*/hugepages",
	"sys/fs/cgroup", "sys/fs/cgroup/kubepods.slice", "sys/fs/cgroup/kubepods.slice/*", "sys/fs/cgroup/kubepods.slice/*/*", "sys/fs/cgroup/kubepods.slice/*/*/*",
	"run/containers", "run/containers/storage/overlay-containers/*", "var/lib/containers",
}

// addUnit gives the node a unit, unless it has one.
func addUnit(n *fakenode.Node) {
	own := n.Others
	n.LaunchWithFlags("", "")
	maps.Copy(n.Others, own)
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
func adapted(t *testing.T, s fakenode.Situation, dir string) (files []string) {
	if _, out, _ := run(0, nil, s.CommandLine(dir, "fix", "--dry-run")...); !s.IsWholeNode() || !strings.Contains(out, "\n  change ") {
		return nil
	}
	_, out, _ := run(0, nil, s.CommandLine(dir, "fix", "--dry-run", "-o", "json")...)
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
	forAllNodes(t, func(t *testing.T, s fakenode.Situation, random *rand.Rand) {
		n, dir := newFakeNode(t), t.TempDir()
		s.Make(n)
		addUnit(n)
		n.Write(dir)
		want, said, _ := run(0, nil, s.CommandLine(dir, "verify")...)
		for _, part := range sample(random, evidenceIn(dir, random), 1) {
			unreadable, changes := random.IntN(2) == 0, []string(nil)
			t.Run(fmt.Sprintf("%s unreadable=%t", strings.TrimPrefix(part, dir+"/"), unreadable), func(t *testing.T) {
				withhold(t, dir, part, unreadable)
				code, out, errs := run(0, nil, s.CommandLine(dir, "verify")...)
				alarm := strings.Contains(firstLine(out), "will not start") && !strings.Contains(firstLine(said), "will not start")
				invented := strings.Contains(out, "--kubelet 1.") && !strings.Contains(s.Args, "--kubelet")
				if code != want && code != exitUndecided || alarm || invented {
					t.Errorf("exit code %d:\n%s\nbecame %d:\n%s%s", want, said, code, out, errs)
				}
				changes = adapted(t, s, dir)
			})
			for _, file := range changes {
				// Without a policy, only the containers could show that an empty file once had assignments.
				isEmptyWithoutPolicy := file == fakenode.CPUFile && len(n.Files[file]) == 0 && n.Config["cpuManagerPolicy"] == nil
				if !isEmptyWithoutPolicy && !slices.Contains(adapted(t, s, dir), file) {
					t.Errorf("only without %s, fix changes %s", part, file)
				}
			}
		}
	})
}

// A file that every kubelet refuses is reported whatever else is missing, and certain damage is undone.
func TestCertainComesFirst(t *testing.T) {
	forAllNodes(t, func(t *testing.T, s fakenode.Situation, random *rand.Rand) {
		n, dir := newFakeNode(t), t.TempDir()
		s.Make(n)
		file := []string{fakenode.CPUFile, fakenode.MemoryFile, fakenode.AllocatedFile, "dra_manager_state"}[random.IntN(4)]
		good := newFakeNode(t).Files[file]
		if n.Files == nil {
			n.Files = map[string][]byte{}
		}
		delete(n.Files, file+"/old")
		n.Files[file] = append(bytes.Clone(good), `"}`...)
		addUnit(n)
		n.Write(dir)
		lost := slices.DeleteFunc(evidenceIn(dir, random), func(string) bool { return random.IntN(2) == 0 })
		for _, part := range append(lost, filepath.Join(dir, "proc/self")) {
			if err := os.RemoveAll(part); err != nil {
				t.Fatal(err)
			}
		}
		code, out, errs := run(0, nil, "verify", "--root", dir)
		if code != exitBad || !strings.Contains(firstLine(out), " will not start") || !strings.Contains(out, file+" is corrupt") {
			t.Errorf("exit code %d: %s%s", code, out, errs)
		}
		if err := os.RemoveAll(filepath.Join(dir, "var/lib/kubelet/config.yaml")); err != nil {
			t.Fatal(err)
		}
		_, out, errs = run(0, nil, "fix", "--yes", "--root", dir)
		if now, _ := os.ReadFile(filepath.Join(dir, "var/lib/kubelet", file)); !bytes.Equal(now, good) {
			t.Errorf("%s was not restored: %s%s", file, out, errs)
		}
	})
}

func TestBrokenNodesAmongStateFilesOnly(t *testing.T) {
	effort.Long(t)
	n, dir := newFakeNode(t), t.TempDir()
	broken := map[int]string{7: fakenode.CPUFile, 23: fakenode.MemoryFile, 41: "dra_manager_state"}
	for i := range 50 {
		for _, file := range broken {
			blob, name := n.Files[file], filepath.Join(dir, fmt.Sprintf("node-%02d/var/lib/kubelet", i), file)
			if broken[i] == file {
				blob = nil
			}
			if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, blob, 0o600), os.Chtimes(name, fakenode.LongAgo, fakenode.LongAgo)); err != nil {
				t.Fatal(err)
			}
		}
	}
	code, out, errs := run(0, nil, "verify", dir)
	const table = `NODE     KUBELET  PROBLEM                        FIX
node-07  ?        cpu_manager_state is empty     sudo ckpt fix
node-23  ?        memory_manager_state is empty  sudo ckpt fix
node-41  ?        dra_manager_state is empty     sudo ckpt fix

Some nodes could not be checked.
`
	const summary = "3 of 50 kubelets will not start. 47 nodes could not be checked: "
	if code != exitBad || !strings.HasPrefix(out, summary) || !strings.HasPrefix(out, firstLine(out)+"\n"+table+"  next ") {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
}

// A file of 1.37 says everything twice, and older releases read only the legacy half.
func TestOneHalfDamaged(t *testing.T) {
	const legacy, data = `:"8,10,12"`, `\"8,10,12\"`
	for _, test := range effort.Few(2, []struct {
		half, release string
		want          int
	}{
		{data, "none", exitBad}, {data, "1.37", exitBad}, {data, "1.39", exitBad},
		{legacy, "1.34", exitBad}, {legacy, "none", exitUndecided}, {legacy, "1.37", exitUndecided},
	}) {
		n, dir := newFakeNode(t), t.TempDir()
		good := n.Files[fakenode.CPUFile]
		n.Files, n.Config, n.NoSys, n.Release = map[string][]byte{fakenode.CPUFile: good}, nil, true, test.release
		n.ReplaceText(fakenode.CPUFile, test.half, strings.Replace(test.half, "12", "13", 1))
		n.Write(dir)
		file := filepath.Join(dir, "var/lib/kubelet", fakenode.CPUFile)
		if code, out, errs := run(0, nil, "verify", "--root", dir); code != test.want || strings.Contains(out, "intact") {
			t.Errorf("%+v: exit code %d: %s%s", test, code, out, errs)
		}
		if code, out, _ := run(0, nil, "verify", "--kind=cpu", "--kubelet=1.34,1.37", file); code != exitBad {
			t.Errorf("%+v: exit code %d for the file alone: %s", test, code, out)
		}
		_, out, errs := run(0, nil, "fix", "--yes", "--root", dir)
		if now, _ := os.ReadFile(file); bytes.Equal(now, good) != (test.want == exitBad) {
			t.Errorf("%+v: want the file restored exactly if the exit code is 1, after\n%s%s", test, out, errs)
		}
	}
}

func TestPlannedChangeOnCopyStillDrains(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) { n.NoSys = true }}.Tree(t, runCkpt)
	if _, out, _ := run(0, nil, "verify", dir, "--set", "cpuManagerPolicy=none"); !strings.Contains(out, "\n  fix    kubectl drain") {
		t.Error(out)
	}
}

func TestMismatchAmongSeveralNodes(t *testing.T) {
	healthy := fakenode.Situation{Make: (*fakenode.Node).StartContainers}.Tree(t, runCkpt)
	widened := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.StartContainers()
		for name, cpus := range n.Others {
			if cpus == "8,10,12\n" {
				n.Others[name] = "0-15\n"
			}
		}
	}}.Tree(t, runCkpt)
	if _, out, _ := run(0, nil, "verify", healthy, widened); !strings.Contains(out, "prod/dpdk-7x runs on CPUs 0-15") {
		t.Error(out)
	}
}
