//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// The files of a recording.
const (
	trialFile   = "trial.json"
	podsFile    = "pods.json"
	nodeArchive = "node.tar.gz"
	// These two are from just before the last ckpt fix. In a trial of fix, that is when ckpt was asked.
	fixPodsFile = "fix-pods.json"
	fixArchive  = "fix.tar.gz"
)

// recording is a trial without ckpt's answers, so that any ckpt can be judged by it.
type recording struct {
	Name     string   `json:"name"`
	Question question `json:"question"`
	// Drift says that the kubelet had left a container on other CPUs than its file says.
	Drift bool `json:"drift,omitempty"`
	// WithoutPolicy are the CPU and memory files in which the kubelet had recorded a policy that assigns nothing.
	WithoutPolicy []string `json:"withoutPolicy,omitempty"`
	// RestartedPlugin says that the first advice was to restart the device plugin. The rest of the recording begins after that.
	RestartedPlugin bool `json:"restartedPlugin,omitempty"`
	// Steps is the advice that was taken, and FailedStep says which of it did not work.
	Steps      []action `json:"steps,omitempty"`
	FailedStep string   `json:"failedStep,omitempty"`
	// DrainFailed says that a disruption budget has kept pods on the node.
	DrainFailed bool `json:"drainFailed,omitempty"`
	// HeldBack is the answer that has ended the steps before the kubelet's start.
	HeldBack *objection `json:"heldBack,omitempty"`
	// Fix are the flags of the last ckpt fix, and Plan is what it wrote, as files and their
	// hashes. The outcome holds for no other steps and no other plan.
	Fix     []string `json:"fix,omitempty"`
	Plan    []string `json:"plan,omitempty"`
	Outcome outcome  `json:"outcome"`
	// NamedLater are the pods that the advice of a check after the kubelet's start has named.
	NamedLater []threat `json:"namedLater,omitempty"`
	// Deleted are the healthy pods that a step deleted or restarted.
	Deleted []string `json:"deleted,omitempty"`
	// Destroyed are the running pods that a step deleted, although they do not come back or were replicas of one workload.
	Destroyed []string `json:"destroyed,omitempty"`
	// StoppedCritical is the critical workload that a step took off the node.
	StoppedCritical string `json:"stoppedCritical,omitempty"`
	// FixStoppedKubelet says that the last ckpt fix found the kubelet working, and stopped or restarted it.
	FixStoppedKubelet bool `json:"fixStoppedKubelet,omitempty"`
	// FixStartedKubelet says that the last ckpt fix started the kubelet itself.
	FixStartedKubelet bool `json:"fixStartedKubelet,omitempty"`
	// Stranded says that ckpt fix found the kubelet working, and left it failing.
	Stranded bool `json:"stranded,omitempty"`
	// Unheeded is the outcome on a twin of the node, where the advice was ignored.
	Unheeded *outcome `json:"unheeded,omitempty"`
	// Unsettled says why there is no outcome. Such a trial is not written.
	Unsettled string `json:"-"`

	files map[string]string
}

// write makes a directory for the recording, in place of an earlier one.
func (r *recording) write(parent string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	r.files[trialFile] = string(text) + "\n"
	dir := filepath.Join(parent, r.Name)
	err = os.RemoveAll(dir)
	for name, content := range r.files {
		err = errors.Join(err, machine.Put(filepath.Join(dir, name), content))
	}
	return err
}

func readRecording(dir string) (*recording, error) {
	r := &recording{files: map[string]string{}}
	for _, name := range []string{trialFile, podsFile, nodeArchive, fixPodsFile, fixArchive} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		r.files[name] = string(content)
	}
	return r, json.Unmarshal([]byte(r.files[trialFile]), r)
}

// replay judges ckpt by recordings, or directories of them.
func (c *cluster) replay(dirs []string) error {
	tmp, err := os.MkdirTemp("", "ckpt-replay")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	binary := filepath.Join(tmp, "ckpt")
	if err := c.installCkpt(binary); err != nil {
		return err
	}
	var all tally
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
			if err != nil || entry.Name() != trialFile {
				return err
			}
			r, err := readRecording(filepath.Dir(path))
			if err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			said, err := r.askAgain(programAt(binary), filepath.Dir(path))
			if err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			all.add(os.Stdout, r, said)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return all.print(os.Stdout)
}

// askAgain asks about the archives in dir.
func (r *recording) askAgain(ckpt program, dir string) (said answers, err error) {
	archive := filepath.Join(dir, nodeArchive)
	said.alone, said.withPods, err = ckpt.verifyBothWays(filepath.Join(dir, podsFile), append(r.Question.flags(), archive)...)
	if err != nil {
		return said, err
	}
	if r.Question.Follow {
		said.advised = said.chooseAdvice(r.files[podsFile])
	}
	switch {
	case r.Question.Kind.runsFix():
		said.repair, err = ckpt.fixCopy(r.files[nodeArchive], r.files[podsFile], r.Fix)
	case r.files[fixArchive] != "":
		said.repair, err = ckpt.fixCopy(r.files[fixArchive], r.files[fixPodsFile], r.Fix)
	}
	return said, err
}
