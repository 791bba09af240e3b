//go:build linux

package main

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// The files of a recording.
const (
	trialFile     = "trial.json"
	podsFile      = "pods.json"
	nodeArchive   = "node.tar.gz"
	intactArchive = "intact.tar.gz"
)

// recording is a trial without ckpt's answers, so that any ckpt can be judged by it.
type recording struct {
	Name     string   `json:"name"`
	Question question `json:"question"`
	// Drift says that the kubelet had left a container on other CPUs than its file says.
	Drift bool `json:"drift,omitempty"`
	// Plan is what fix wrote, as files and their hashes. The outcome holds for no other.
	Plan    []string `json:"plan,omitempty"`
	Outcome outcome  `json:"outcome"`
	// Unsettled says why there is no outcome. Such a trial is not written.
	Unsettled string `json:"-"`
	// Followed is the verdict of a trial that followed advice. Such a trial is not written either.
	Followed *verdict `json:"-"`

	files map[string]string
}

// write makes a directory for the recording, unless it mentions a path of this machine.
func (r *recording) write(parent string, private ...string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	r.files[trialFile] = string(text) + "\n"
	for name, content := range r.files {
		if unpacked, err := gzip.NewReader(strings.NewReader(content)); err == nil {
			text, err := io.ReadAll(unpacked)
			if err != nil {
				return err
			}
			content = string(text)
		}
		for _, path := range private {
			if strings.Contains(content, path) {
				return fmt.Errorf("%s of trial %s mentions %s", name, r.Name, path)
			}
		}
	}
	for name, content := range r.files {
		if err := machine.Put(filepath.Join(parent, r.Name, name), content); err != nil {
			return err
		}
	}
	return nil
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
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			r := &recording{}
			if err := json.Unmarshal(text, r); err != nil {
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
	if err != nil || r.Question.Kind != fixTrial {
		return said, err
	}
	said.intact, err = ckpt.verify(filepath.Join(dir, intactArchive))
	if err != nil {
		return said, err
	}
	text, err := os.ReadFile(archive)
	if err != nil {
		return said, err
	}
	said.repair, err = ckpt.fixCopy(string(text))
	return said, err
}
