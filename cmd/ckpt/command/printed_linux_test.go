package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestCrictlReachesTheRuntime(t *testing.T) {
	const (
		ownSocket = "sudo crictl --runtime-endpoint unix:///run/k0s/containerd.sock"
		ofRKE2    = "sudo /var/lib/rancher/rke2/bin/crictl --runtime-endpoint unix:///run/k3s/containerd/containerd.sock"
	)
	for crictl, change := range map[string]nodeChange{
		"sudo crictl": func(*fakenode.Node) {},
		ownSocket:     func(n *fakenode.Node) { n.Config["containerRuntimeEndpoint"] = "unix:///run/k0s/containerd.sock" },
		ofRKE2:        onRancher("rke2"),
	} {
		n, dir := launched(t, nil), t.TempDir()
		change(n)
		delete(n.Files, "dra_manager_state")
		n.Write(dir)
		want := crictl + " --timeout 2m stopp $(" + crictl + " pods -q --label io.kubernetes.pod.uid=" + fakenode.CachePod + ")"
		if _, out, errs := runCkpt("verify", "--root", dir, "--pods", writeWorkload(t, "servers")); !strings.Contains(out, want) {
			t.Errorf("want %s in\n%s%s", want, out, errs)
		}
	}
}
