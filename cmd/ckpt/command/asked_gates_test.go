package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// No file on the node has a value of --gates, so the advice must be about the flag.
func TestAdviceForGateOfTheQuestion(t *testing.T) {
	root := fakenode.Situation{Make: func(n *fakenode.Node) { n.UseFilesOf("1.36", "1.29/static-3pods") }}.Tree(t, runCkpt)
	for gates, blamed := range map[string]string{
		"PodLevelResourceManagers=true":                                   "PodLevelResourceManagers=true",   // unknown
		"InPlacePodVerticalScaling=false":                                 "InPlacePodVerticalScaling=false", // locked
		"CPUManagerPolicyAlphaOptions=true,PodLevelResourceManagers=true": "PodLevelResourceManagers=true",
	} {
		code, out, errs := runCkpt("verify", "--root", root, "--kubelet", "1.35", "--gates", gates)
		if want := "correct or leave out --gates " + blamed + "\n"; code != exitBad || !strings.Contains(out, want) {
			t.Errorf("--gates %s: exit code %d, want %d and %q:\n%s%s", gates, code, exitBad, want, out, errs)
		}
	}
}
