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
	"slices"
	"strings"
)

// program makes a command of the ckpt under test.
type program func(args ...string) *exec.Cmd

func programAt(path string) program {
	return func(args ...string) *exec.Cmd { return exec.Command(path, args...) }
}

// answers are all that ckpt said in a trial.
type answers struct {
	alone, withPods answer
	// A trial of fix also has these.
	intact answer // before the damage
	repair repair
}

// answer is the exit code of ckpt verify, and the part of its JSON that is judged.
type answer struct {
	exit     int
	Kubelets []struct {
		Starts, Random bool
		Undecided      string
	}
	Findings  []struct{ Code, Severity string }
	Advice    []struct{ Code string }
	Admission []threat
}

// threat is a pod that a start will or may hurt.
type threat struct {
	Pod, Name string
	Certain   bool
}

// repair is the same of ckpt fix.
type repair struct {
	exit      int
	allowLoss bool     // it was needed
	plan      []string // the files that it writes, with their hashes
	Written   bool
	Files     []struct {
		File, Out string
		Loses     []struct{ Pod string }
	}
}

// run decodes the JSON of a command, and returns its exit code.
func (p program) run(into any, args ...string) (int, error) {
	cmd := p(append(args, "-o", "json")...)
	out, err := output(cmd)
	if cmd.ProcessState == nil || !slices.Contains([]int{0, 1, 3}, cmd.ProcessState.ExitCode()) {
		return 0, err
	}
	text := bytes.TrimSpace([]byte(out))
	if bytes.HasPrefix(text, []byte("[")) { // of an archive with one node
		text = text[1 : len(text)-1]
	}
	if problem := json.Unmarshal(text, into); problem != nil {
		return 0, fmt.Errorf("ckpt %s printed no JSON (%v): %v", args[0], problem, err)
	}
	return cmd.ProcessState.ExitCode(), nil
}

func (p program) verify(args ...string) (a answer, err error) {
	a.exit, err = p.run(&a, append([]string{"verify"}, args...)...)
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

// fix repairs a node, and accepts a loss only if ckpt refuses otherwise.
func (p program) fix(args ...string) (r repair, err error) {
	args = append([]string{"fix", "--yes"}, args...)
	r.exit, err = p.run(&r, args...)
	if err != nil || r.exit == 0 || r.Written {
		return r, err
	}
	r = repair{allowLoss: true}
	r.exit, err = p.run(&r, append(args, "--allow-loss")...)
	return r, err
}

// fixCopy repairs an unpacked archive of a node, to learn the plan. Two repairs with the
// same plan have the same outcome.
func (p program) fixCopy(archive string) (repair, error) {
	root, err := os.MkdirTemp("", "ckpt-copy")
	if err != nil {
		return repair{}, err
	}
	defer os.RemoveAll(root)
	unpack := exec.Command("tar", "-xz", "--strip-components=1", "-C", root)
	unpack.Stdin = strings.NewReader(archive)
	if _, err := output(unpack); err != nil {
		return repair{}, err
	}
	r, err := p.fix("--root", root)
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
	return r, nil
}

// refusesStart reports whether ckpt is certain that the kubelet will not start.
func (a answer) refusesStart() bool {
	return len(a.Kubelets) == 1 && !a.Kubelets[0].Starts && !a.Kubelets[0].Random && a.Kubelets[0].Undecided == ""
}

func (a answer) promisesStart() bool {
	return len(a.Kubelets) == 1 && a.Kubelets[0].Starts && a.Kubelets[0].Undecided == ""
}

func (a answer) allClear() bool { return a.exit == 0 && len(a.Admission) == 0 }

// doomed are the pods that ckpt is certain of.
func (a answer) doomed() []threat {
	return slices.DeleteFunc(slices.Clone(a.Admission), func(t threat) bool { return !t.Certain })
}

func names(threats []threat, uid string) bool {
	return slices.ContainsFunc(threats, func(t threat) bool { return t.Pod == uid })
}
