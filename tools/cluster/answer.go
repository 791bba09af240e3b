//go:build linux

package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// program makes a command of the ckpt under test.
type program func(args ...string) *exec.Cmd

func programAt(path string) program {
	return func(args ...string) *exec.Cmd { return exec.Command(path, args...) }
}

// answers are all that ckpt said in a trial.
type answers struct {
	alone, withPods answer
	advised         answer  // the one whose advice is taken, if any
	repair          *repair // of the last ckpt fix, if one ran
}

// answer is the exit code of ckpt verify, its text, and the part of its JSON that is judged.
type answer struct {
	exit     int
	text     string
	Kubelets []struct {
		Starts, Random bool
		Undecided      string
	}
	Findings  []finding
	Advice    []struct{ Code string }
	Admission []threat
	Answers   []struct {
		Answer    string
		Actions   []action
		Costs     []string
		Simulated bool
	}
}

type finding struct{ Code, Severity, Message string }

// sentence returns the first line of the answer.
func (a answer) sentence() string {
	if len(a.Answers) == 0 {
		return ""
	}
	return a.Answers[0].Answer
}

// isSimulated reports whether ckpt promises that its steps solve all problems.
func (a answer) isSimulated() bool { return len(a.Answers) == 1 && a.Answers[0].Simulated }

// isPartial reports whether a bad answer also says that it does not know what happens to other pods.
func (a answer) isPartial() bool {
	return a.exit == 1 && slices.ContainsFunc(a.Findings, func(f finding) bool { return f.Code == "start-undecided" })
}

// threat is a pod that a start will or may hurt.
type threat struct {
	Pod, Name string
	Certain   bool
	Rejection struct{ Reason, Detail string }
}

func (t threat) isAbout(p pod) bool { return t.Pod == p.Metadata.UID }

// is reports whether a threat is about the pod of a harm. ckpt cannot know the UID of a new static pod.
func (t threat) is(h harm) bool {
	return t.Pod == h.UID || (t.Name != "" && path.Base(t.Name) == h.Pod)
}

// repair is the same of ckpt fix.
type repair struct {
	exit    int
	Written bool
	Error   string
	Files   []struct {
		File, Out string
		Loses     []threat
	}
	rehearsal
}

// rehearsal is what only a repair of a copy of the node tells.
type rehearsal struct {
	plan []string // the files that it writes, with their hashes
	// after is the answer for the repaired node. fix prints it, but not in its JSON.
	after answer
	// planText is the printed plan for named files. It has the risks of an edit, and those of faults in other files.
	planText string
}

func (r *repair) refused() bool { return !r.Written && r.exit != 0 }

// run decodes the JSON of a command, and returns its exit code.
func (p program) run(into any, args ...string) (int, error) {
	cmd := p(slices.Concat(args, []string{"-o", "json"})...)
	out, err := output(cmd)
	if cmd.ProcessState == nil || !slices.Contains([]int{0, 1, 3}, cmd.ProcessState.ExitCode()) {
		return 0, err
	}
	text := bytes.TrimSpace([]byte(out))
	if bytes.HasPrefix(text, []byte("[")) { // of an archive with one node
		text = text[1 : len(text)-1]
	}
	if problem := json.Unmarshal(text, into); problem != nil {
		return 0, fmt.Errorf("%s printed no JSON (%v): %v", cmd, problem, err)
	}
	return cmd.ProcessState.ExitCode(), nil
}

func (p program) verify(args ...string) (a answer, err error) {
	args = append([]string{"verify"}, args...)
	a.exit, err = p.run(&a, args...)
	a.text, _ = output(p(args...)) // it fails as the other has
	return a, err
}

func (p program) verifyBothWays(podList string, args ...string) (alone, withPods answer, err error) {
	alone, err = p.verify(args...)
	if err != nil {
		return alone, withPods, err
	}
	withPods, err = p.verify(append(args, "--pods", podList)...)
	return alone, withPods, err
}

const (
	allowLossFlag = "--allow-loss"
	podsFlag      = "--pods"
	resealFlag    = "--reseal"
)

// fixCopy repairs an unpacked archive of a node, to learn the plan. Two repairs with the
// same plan have the same outcome. Among the flags, --pods has no value.
func (p program) fixCopy(archive, podList string, flags []string) (*repair, error) {
	r := &repair{}
	dir, err := os.MkdirTemp("", "ckpt-copy")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	root, list := filepath.Join(dir, "root"), filepath.Join(dir, podsFile)
	if err := errors.Join(os.Mkdir(root, 0o755), machine.Put(list, podList)); err != nil {
		return r, err
	}
	unpack := exec.Command("tar", "-xz", "--strip-components=1", "-C", root)
	unpack.Stdin = strings.NewReader(archive)
	if _, err := output(unpack); err != nil {
		return r, err
	}
	node := []string{"--root", root}
	if slices.Contains(flags, podsFlag) {
		node = append(node, podsFlag, list)
	}
	others := slices.DeleteFunc(slices.Clone(flags), func(flag string) bool { return flag == podsFlag })
	if namesFiles := slices.ContainsFunc(flags, filepath.IsAbs); namesFiles {
		r.planText, _ = output(p(slices.Concat([]string{"fix", "--dry-run"}, node, others)...)) // it fails as the next command does
	}
	r.exit, err = p.run(r, slices.Concat([]string{"fix", "--yes"}, node, others)...)
	if err != nil || !r.Written {
		return r, err
	}
	for _, f := range r.Files {
		text, err := os.ReadFile(f.Out)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // fix may remove a file
			return r, err
		}
		r.plan = append(r.plan, fmt.Sprintf("%s %x", f.File, sha256.Sum256(text)))
	}
	slices.Sort(r.plan)
	r.after, err = p.verify(node...)
	if r.exit == 0 { // a script does not learn that pods are still at risk
		r.after.Admission = nil
	}
	return r, err
}

// refusesStart reports whether ckpt is certain that the kubelet will not start.
func (a answer) refusesStart() bool {
	return len(a.Kubelets) == 1 && !a.Kubelets[0].Starts && !a.Kubelets[0].Random && a.Kubelets[0].Undecided == ""
}

func (a answer) promisesStart() bool {
	return len(a.Kubelets) == 1 && a.Kubelets[0].Starts && a.Kubelets[0].Undecided == ""
}

func (a answer) allClear() bool { return a.exit == 0 && len(a.Admission) == 0 }

// restartNote is what ckpt's notes on restarts have in common.
const restartNote = "the kubelet restarts"

// podInNote matches namespace/name, and captures the name.
var podInNote = regexp.MustCompile(`[-a-z0-9]+/([-.a-z0-9]+)`)

// isQuiet reports whether the answer has exit code 0, and no other rows than notes on pods that really restarted.
func (a answer) isQuiet(restarted []string) bool {
	if a.exit != 0 {
		return false
	}
	rows := strings.Split(strings.TrimSpace(a.text), "\n")[1:]
	for _, row := range rows {
		named := podInNote.FindAllStringSubmatch(row, -1)
		allRestarted := strings.Contains(row, "all containers") && len(restarted) > 0
		if !strings.Contains(row, restartNote) || (named == nil && !allRestarted) {
			return false
		}
		for _, match := range named {
			if !slices.Contains(restarted, match[1]) {
				return false
			}
		}
	}
	return true
}

// notedRestarts returns the restarted pods among some harms, if the answer says that containers restart. Only its text does.
func (a answer) notedRestarts(harms []harm) (noted []threat) {
	isNote := func(line string) bool {
		return strings.Contains(line, restartNote) && !strings.Contains(line, "static pods")
	}
	for _, h := range harms {
		if h.Kind == podRestarted && slices.ContainsFunc(strings.Split(a.text, "\n"), isNote) {
			noted = append(noted, threat{Pod: h.UID})
		}
	}
	return noted
}

// named returns the pods that the answer warns of. Those that are stopped without a rejection are only in a finding.
func (a answer) named(harms []harm) []threat {
	all := slices.Concat(a.Admission, a.notedRestarts(harms))
	for _, h := range harms {
		for _, f := range a.Findings {
			if a.exit != 0 && f.Code == "manifests-missing" && strings.Contains(f.Message, "/"+h.Pod) {
				all = append(all, threat{Pod: h.UID})
			}
		}
	}
	return all
}

// doomed are the pods that ckpt is certain of.
func (a answer) doomed() []threat {
	return slices.DeleteFunc(slices.Clone(a.Admission), func(t threat) bool { return !t.Certain })
}

func names(threats []threat, h harm) bool {
	return slices.ContainsFunc(threats, func(t threat) bool { return t.is(h) })
}
