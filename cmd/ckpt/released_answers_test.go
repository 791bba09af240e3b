package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// addAnswerSections adds an empty section for each released archive that has none, so that -record-release fills it.
func addAnswerSections(t *testing.T, released *txtar.Archive) {
	inputs := os.DirFS(releasedInputs)
	first, _ := fs.Glob(inputs, "*.tar.gz") // the patterns are valid
	later, _ := fs.Glob(inputs, "*/*.tar.gz")
	for _, archive := range slices.Concat(first, later) {
		name := "answer INPUTS/" + archive
		if slices.ContainsFunc(released.Files, func(f txtar.File) bool { return f.Name == name }) {
			continue
		}
		if !*recordRelease {
			t.Errorf("the answer for %s is not recorded", archive)
		}
		released.Files = append(released.Files, txtar.File{Name: name})
	}
}

// nodeAnswer has the values in the JSON of ckpt verify that later releases must keep.
type nodeAnswer struct {
	Outcome  string
	Findings []struct{ Code string }
	Advice   []struct {
		Code string
		Lost []struct{ Pod string }
	}
	Kubelets []struct {
		Release string
		Starts  bool
	}
	Answers []struct {
		Release string
		Good    bool
		Causes  []string
	}
	Admission []struct {
		Release, Pod string
		Certain      bool
		Rejection    struct{ Reason string }
	}
}

// answerFor returns what ckpt verify says about an archive, apart from its wording. Each finding and each cause has its own line, so
// that a later release may add some.
func answerFor(t *testing.T, archive string) []string {
	lines, out := exitAndOutput(t, "verify", "-o", "json", archive)
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	var node nodeAnswer
	if err := json.Unmarshal([]byte(out), &node); err != nil {
		t.Errorf("%s: %v", archive, err)
	}
	add("outcome %s", node.Outcome)
	for _, f := range node.Findings {
		add("finding %s", f.Code)
	}
	for _, advice := range node.Advice {
		for _, lost := range advice.Lost {
			add("advice %s has lost pod %s", advice.Code, lost.Pod)
		}
	}
	for _, k := range node.Kubelets {
		add("%s starts %t", k.Release, k.Starts)
	}
	for _, answer := range node.Answers {
		add("%s good %t", answer.Release, answer.Good)
		add("%s affects [%s]", answer.Release, strings.Join(node.affectedPods(answer.Release), ", "))
		for i := range answer.Causes {
			add("%s has cause %d", answer.Release, i+1)
		}
	}
	return lines
}

func (node nodeAnswer) affectedPods(release string) (pods []string) {
	for _, a := range node.Admission {
		if a.Release == release {
			pods = append(pods, strings.TrimSpace(fmt.Sprintf("%s certain=%t %s", a.Pod, a.Certain, a.Rejection.Reason)))
		}
	}
	slices.Sort(pods)
	return pods
}

// messagesIn returns the IDs of the messages that ckpt explain finds in a log, and says which of them comes first.
func messagesIn(t *testing.T, log string) []string {
	lines, out := exitAndOutput(t, "explain", "-o", "json", "--root", t.TempDir(), log)
	var logs []struct {
		Log struct{ Messages []struct{ ID string } }
	}
	if err := json.Unmarshal([]byte(out), &logs); err != nil || len(logs) != 1 {
		t.Fatalf("%s: want one answer, got %s (%v)", log, out, err)
	}
	for i, m := range logs[0].Log.Messages {
		if i == 0 {
			lines = append(lines, "first "+m.ID)
		}
		lines = append(lines, "message "+m.ID)
	}
	return lines
}
