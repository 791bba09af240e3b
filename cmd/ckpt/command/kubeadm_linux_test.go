package command

import (
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestKubeadmOverwritesConfig(t *testing.T) {
	kubeadm := func(flags, dropIn string) func(*fakenode.Node) {
		return func(n *fakenode.Node) { n.LaunchWithFlags("--v=2 "+flags, dropIn) }
	}
	onMinikube := func(n *fakenode.Node) {
		const unit, binary = "usr/lib/systemd/system/kubelet.service", "var/lib/minikube/binaries/v1.37.2/kubelet"
		n.LaunchWithFlags("--v=2", "")
		n.Others[unit] = strings.Replace(n.Others[unit], "usr/bin/kubelet", binary, 1)
		n.Others[binary] = "\x00v1.37.2\x00"
	}
	for _, test := range []struct {
		fakenode.Situation
		warns bool
	}{
		{fakenode.Situation{Title: "no change", Make: kubeadm("", "")}, false},
		{fakenode.Situation{Title: "edit of its file", Make: kubeadm("", ""), Args: "--set cpuManagerPolicy=none"}, true},
		{fakenode.Situation{Title: "edit of a drop-in", Make: kubeadm("", "podsPerCore: -1")}, false},
		{fakenode.Situation{Title: "edit of a flag", Make: kubeadm("--pods-per-core=-1", "")}, false},
		{fakenode.Situation{Title: "edit without kubeadm", Make: func(n *fakenode.Node) { *n = *launched(n.T, nil) }, Args: "--set cpuManagerPolicy=none"}, false},
		{fakenode.Situation{Title: "edit on minikube", Make: onMinikube, Args: "--set cpuManagerPolicy=none"}, false},
		{fakenode.Situation{Title: "another release", Make: kubeadm("", ""), Args: "--kubelet 1.36"}, true},
		{fakenode.Situation{Title: "another release with policies in a drop-in", Make: kubeadm("", "cpuManagerPolicy: static\nmemoryManagerPolicy: Static"),
			Args: "--kubelet 1.36"}, false},
	} {
		t.Run(test.Title, func(t *testing.T) {
			t.Parallel()
			_, out, errs := run(0, nil, test.CommandLine(test.Tree(t, runCkpt), "verify")...)
			if strings.Contains(out, "kubelet-config") != test.warns {
				t.Errorf("want the ConfigMap to be named: %t\n%s%s", test.warns, out, errs)
			}
		})
	}
}

func TestKubeadmWritesMissingConfig(t *testing.T) {
	for command, change := range map[string]nodeChange{"kubeadm join": withoutState, "phase kubelet-config": func(*fakenode.Node) {}} {
		n, dir := launched(t, nil), t.TempDir()
		change(n)
		n.LaunchWithFlags("--v=2", "")
		n.Others["proc/self/stat"] = ""
		n.Write(dir)
		if err := os.Remove(dir + node.ConfigFile); err != nil {
			t.Fatal(err)
		}
		if code, out, errs := run(0, nil, "verify", "--root", dir, "--kubelet", "1.37"); code != exitBad || !strings.Contains(out, command) {
			t.Errorf("exit code %d, want %d and %s:\n%s%s", code, exitBad, command, out, errs)
		}
	}
}
