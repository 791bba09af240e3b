package command

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet/preflight"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// preflight.Verify gives the command's answer, for a directory and for an archive.
func TestLibraryAgrees(t *testing.T) {
	knowRelease138(t)
	for i, s := range slices.Concat(fakenode.Situations, upgrades) {
		taken := isSampled(t, s) || situationIndex(s) < 0 && !effort.Quick() // and each of the few upgrades
		if testing.Short() {
			taken = i%20 == 0
		}
		if !taken {
			continue
		}
		t.Run(s.Title, func(t *testing.T) {
			t.Parallel()
			path := sharedTree(t, s)
			if i%3 == 0 {
				packed := packShuffled(t, path, rand.New(rand.NewPCG(uint64(i), 1)))
				path = filepath.Join(t.TempDir(), "node.tar")
				if err := os.WriteFile(path, packed.Bytes(), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			// The call is about a whole node and one release.
			var o preflight.Options
			releases := ""
			for flag := range slices.Chunk(strings.Fields(s.Args), 2) {
				switch flag[0] {
				case "--set":
					o.Settings = append(o.Settings, flag[1])
				case "--kubelet":
					releases = flag[1]
				}
			}
			for o.Release = range strings.SplitSeq(releases, ",") {
				libraryAgrees(t, path, o)
			}
		})
	}
}

func TestLibraryAgreesOnPatchRelease(t *testing.T) {
	root := fakenode.Situation{Make: func(n *fakenode.Node) { n.MemoryKiB[1] -= 4 }}.Tree(t, runCkpt)
	wantVerify(t, root, exitBad, "--kubelet 1.36.2", "--kubelet", "1.36.2")
	libraryAgrees(t, root, preflight.Options{Release: "1.36.2"})
}

func libraryAgrees(t *testing.T, path string, o preflight.Options) {
	args := []string{"verify", "-o", "json", path, "--kubelet=" + o.Release}
	for _, s := range o.Settings {
		args = append(args, "--set", s)
	}
	code, out, errs := run(0, nil, args...)
	got, err := preflight.Verify(t.Context(), path, o)
	if want := map[int]preflight.Outcome{exitGood: preflight.OutcomeYes, exitBad: preflight.OutcomeNo}[code]; got.Outcome != want || (err != nil) != (errs != "") {
		t.Fatalf("the command ends with %d (%s), the call with %+v, %v", code, errs, got, err)
	}
	if err != nil {
		return
	}
	if no := got.Outcome == preflight.OutcomeNo; no != (len(got.Causes) > 0) || got.Outcome == preflight.OutcomeUnknown && len(got.Gaps) == 0 ||
		slices.ContainsFunc(got.Causes, func(c preflight.Cause) bool { return c.Code == "" || c.Message == "" }) {
		t.Errorf("the outcome is not explained: %+v", got)
	}
	var said struct {
		Gaps    []struct{ Part, Path, Reason string }
		Answers []struct {
			Answer  string
			Actions []assess.Action
		}
	}
	if err := json.Unmarshal([]byte(out), &said); err != nil {
		t.Fatal(err)
	}
	for _, g := range said.Gaps {
		if !slices.Contains(got.Gaps, preflight.Gap{Part: g.Part, Path: g.Path, Message: g.Reason}) {
			t.Errorf("%v lacks %v", got.Gaps, g)
		}
	}
	if got.Release == "" && len(said.Answers) > 1 {
		return
	}
	var want []preflight.Action
	for _, a := range said.Answers[0].Actions {
		if a.Command == "ckpt fix "+path { // only the command offers to repair a copy in place
			a.Text, a.Command = "on the node: sudo ckpt fix", "ckpt fix"
		}
		if !a.Instead {
			want = append(want, preflight.Action{Kind: preflight.ActionKind(a.Kind), Text: a.Text, File: a.File, Field: a.Field, Value: a.Value, Command: a.Command, Lossy: a.AllowLoss})
		}
	}
	for i, a := range got.Actions {
		if got.Actions[i].CPUs = nil; (a.Kind == preflight.ActionOnlineCPUs) != (len(a.CPUs) > 0) {
			t.Errorf("CPUs of %+v", a)
		}
	}
	stops := slices.ContainsFunc(got.Causes, func(c preflight.Cause) bool { return c.Stops })
	// The summary also has the reasons that the command gives rows of their own.
	if d := cmp.Diff(verdictOf(said.Answers[0].Answer), verdictOf(got.Summary)) + cmp.Diff(want, got.Actions); d != "" || stops != strings.Contains(got.Summary, "will not start") {
		t.Errorf("Verify returns %+v, want what the command says (-command +Verify):\n%s", got, d)
	}
}

// verdictOf returns the first line of an answer without its reasons.
func verdictOf(line string) string {
	line, _, _ = strings.Cut(line, ": ")
	line, _, _ = strings.Cut(line, ", but ")
	return strings.TrimSuffix(line, ".")
}
