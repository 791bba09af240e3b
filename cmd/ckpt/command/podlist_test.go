package command

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestListThatDoesNotMatchIsNamed(t *testing.T) {
	const trial, note = "../../../testdata/trials/5-005-3/", "the list of pods was only partly used"
	blob, err := os.ReadFile(trial + "pods.json")
	if err != nil {
		t.Fatal(err)
	}
	current, uid := string(blob), regexp.MustCompile(`"uid": ?"`)
	for name, c := range map[string]struct{ list, want string }{
		"current":        {current, ""},
		"another node's": {uid.ReplaceAllString(current, "${0}0"), "it has no pod of this node"},
		"a pod replaced": {strings.ReplaceAll(current, "eed78a42", "00000000"), "it lacks pods that run on the node (node-4/plain-3b-658c78fd9f-nrlsb)"},
	} {
		file := filepath.Join(t.TempDir(), "pods.json")
		if err := os.WriteFile(file, []byte(c.list), 0o600); err != nil {
			t.Fatal(err)
		}
		_, out, _ := runCkpt("verify", trial+"node.tar.gz", "--pods", file)
		if strings.Contains(out, note) != (c.want != "") || !strings.Contains(out, c.want) {
			t.Errorf("%s: want the note %q:\n%s", name, c.want, out)
		}
	}
}

func TestPipeUsesTheKubeletsKubeconfig(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.StartContainers()
	n.Files[fakenode.CPUFile] = append(n.Files[fakenode.CPUFile], `"}`...)
	n.Others["etc/kubernetes/kubelet.conf"], n.Others["pods.json"] = "kind: Config\n", `{"items":[]}`
	n.Others["etc/systemd/system/kubelet.service"] = "[Service]\n" +
		"ExecStart=/usr/bin/kubelet --kubeconfig /etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml\n"
	n.Write(dir)
	const want = "on the node: sudo kubectl --kubeconfig /etc/kubernetes/kubelet.conf get pods -A --field-selector spec.nodeName=node-07 -o json | sudo"
	if _, out, _ := runCkpt("verify", collected(t, dir), "--pods", dir+"/pods.json"); !strings.Contains(out, want) {
		t.Errorf("want %q:\n%s", want, out)
	}
}
