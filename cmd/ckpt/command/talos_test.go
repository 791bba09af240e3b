package command

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestStepsForTalosNeedNoStop(t *testing.T) {
	const together, mayStartEarly = "apply consecutive edits together", "the kubelet may start before all steps are done"
	for name, c := range map[string]struct {
		change       func(*fakenode.Node)
		inFlags      bool
		args         string
		want, unsaid string
		first        string // a part of the first step
	}{
		"the edit that lets the kubelet start is last": {
			change:  func(n *fakenode.Node) { n.Config["featureGates"] = fakenode.GatesOn("Foo") },
			inFlags: true, first: "set cpuManagerPolicy: static", want: together, unsaid: mayStartEarly,
		},
		"CPUs come online before an edit": {
			change:  func(n *fakenode.Node) { n.Offline[0] = true },
			inFlags: true, first: "chcpu -e 0", want: "set cpuManagerPolicy: static", unsaid: together,
		},
		"no order helps": {
			change: func(n *fakenode.Node) {
				n.Config["featureGates"] = fakenode.GatesOn("Foo")
				delete(n.Files, fakenode.MemoryFile)
			},
			first: "remove Foo", want: mayStartEarly, unsaid: together,
		},
		"planned edits": {
			change: func(*fakenode.Node) {}, args: "--set reservedSystemCPUs=0-3 --set maxPods=200",
			first: "start the installed kubelet", want: together, unsaid: mayStartEarly,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, dir := newFakeNode(t), t.TempDir()
			n.StartContainers()
			c.change(n)
			launchByTalos("v1.15.0", c.inFlags)(n)
			n.Write(dir)
			_, said, _ := runCkpt(append([]string{"verify", "--root", dir}, strings.Fields(c.args)...)...)
			_, steps, _ := strings.Cut(said, "\n  fix ")
			first, _, _ := strings.Cut(steps, "\n")
			if !strings.Contains(first, c.first) || !strings.Contains(said, c.want) || strings.Contains(said, c.unsaid) {
				t.Errorf("verify says\n%swant %q first, and %q, but not %q", said, c.first, c.want, c.unsaid)
			}
		})
	}
}

// awaitsTalos reports whether an edit has made Talos check the state files. The fake node stays at the moment before that check.
func (o *operator) awaitsTalos() bool { return o.launcher != nil && o.launcher.isEdited }

// showPendingCheck makes the configuration the newest file, unless the kubelet has been able to start since the edit.
func (o *operator) showPendingCheck(dir string) {
	if _, out, _ := runCkpt("verify", "--root", dir); !strings.Contains(out, "will not start") {
		return
	}
	if err := os.Chtimes(dir+"/"+o.launcher.configFile, time.Time{}, time.Now().Add(time.Hour)); err != nil {
		o.T.Fatal(err)
	}
}
