package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestUnknownReleaseGetsANextStep(t *testing.T) {
	for release, next := range map[string]string{"1.28": "add --kubelet 1.29", "1.39": "next   upgrade ckpt"} {
		wantAnswer(t, fakenode.Situation{Make: func(n *fakenode.Node) { n.Release = release }}, next, "kubectl")
	}
}

func TestStepsForAnUnknownReleaseReachTheStart(t *testing.T) {
	for _, release := range []string{"1.28", "1.39"} {
		for _, files := range effort.Few(2, [][]string{
			{fakenode.CPUFile}, {fakenode.DeviceFile}, {fakenode.MemoryFile}, {fakenode.CPUFile, fakenode.DeviceFile},
		}) {
			for _, kubeletRuns := range []bool{true, false} {
				t.Run(fmt.Sprint(release, files, kubeletRuns), func(t *testing.T) {
					t.Parallel()
					n := newFakeNode(t)
					n.StartContainers()
					n.Pods[fakenode.CachePod] = "prod_" + daemonSetPod
					for _, file := range files {
						n.Files[file] = []byte{}
					}
					o := newOperator(n, nil)
					o.kubeletRuns = kubeletRuns
					o.followOnUnknownRelease(release)
				})
			}
		}
	}
}

// followOnUnknownRelease takes the steps as an operator who has no newer ckpt. The condition of each start must be met.
func (o *operator) followOnUnknownRelease(release string) {
	o.Others["usr/bin/kubelet"] = "\x00v" + release + ".2\x00"
	said, _ := o.verify()
	steps := withoutAlternatives(said.Actions)
	if !slices.ContainsFunc(steps, isStart) || strings.HasPrefix(steps[0].Text, "upgrade ckpt") != (release == "1.39") {
		o.T.Fatalf("want a start, and first an upgrade of ckpt exactly if the kubelet is newer:\n%s", &o.log)
	}
	for _, a := range slices.DeleteFunc(steps, needsPerson) {
		if isStart(a) {
			now, isBad := o.verify()
			if (strings.Contains(a.Text, "exit code 0") && !now.Good) || (strings.Contains(a.Text, "exit code 1") && isBad) {
				o.T.Errorf("the node does not meet the condition of %q:\n%s", a.Text, &o.log)
			}
		}
		o.take(a, said)
		if a.Kind == assess.DeleteFile {
			o.kubeletRuns = false
		}
	}
}
