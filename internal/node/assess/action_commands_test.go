package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
)

func TestCommandsBringThePodList(t *testing.T) {
	const (
		asUser    = "kubectl get pods -A --field-selector spec.nodeName=n1 -o json | "
		asKubelet = "sudo kubectl --kubeconfig '/etc/my kubelet.conf' get pods -A --field-selector spec.nodeName=n1 -o json | "
	)
	for name, c := range map[string]struct {
		Options
		fix, question string
	}{
		"a pipe": {Options{PodList: "-"}, asKubelet + "sudo ckpt fix --pods -", asKubelet + "sudo ckpt verify --pods -"},
		"a file": {Options{PodList: "a b"}, "sudo ckpt fix --pods 'a b'", asKubelet + "sudo ckpt verify --pods -"},
		"an archive": {Options{PodList: "a b", Copied: true, Question: "ckpt verify n1.tgz"},
			onNode + asKubelet + "sudo ckpt fix --pods -", asUser + "ckpt verify n1.tgz --pods -"},
		"a piped archive": {Options{Copied: true},
			onNode + asKubelet + "sudo ckpt fix --pods -", onNode + asKubelet + "sudo ckpt verify --pods -"},
	} {
		s := commands{&Scenario{Options: c.Options, Node: &node.Snapshot{Name: "n1", Layout: node.Layout{Kubeconfig: "/etc/my kubelet.conf"}}}}
		s.Node.Specs.Listed = true
		fix := s.fix(atFiles, "")
		if question := s.questionWithPodList(); fix.Text != c.fix || question != c.question {
			t.Errorf("%s: got\n%s\n%s\nwant\n%s\n%s", name, fix.Text, question, c.fix, c.question)
		}
		if got, want := fix.withPodList().Run, asKubelet+"sudo ckpt fix --pods -"; got != want {
			t.Errorf("%s: with a new list, got %q, want %q", name, got, want)
		}
	}
}

// The kubelet's credentials work only in a shell on the node itself.
func TestKubeconfigIsLeftOutWhereItCannotWork(t *testing.T) {
	mounted := &node.Snapshot{HostDir: "/host" + node.StateDir, Layout: node.Layout{Dir: node.StateDir}}
	talos := &node.Snapshot{Layout: node.Layout{Distribution: "Talos"}}
	for flags, n := range map[string]*node.Snapshot{" --root /host": mounted, "": talos} {
		n.Name, n.Kubeconfig = "n1", "/etc/kubernetes/kubelet.conf"
		s := commands{&Scenario{Options: Options{Flags: NodeFlags{Local: flags}}, Node: n}}
		const list = "kubectl get pods -A --field-selector spec.nodeName=n1 -o json | "
		if got, want := s.questionWithPodList(), list+"sudo ckpt verify"+flags+" --pods -"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got, want := s.fix(atFiles, "").withPodList().Run, list+"sudo ckpt fix"+flags+" --pods -"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
