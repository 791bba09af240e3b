package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// wholeCores is a node whose running pods kubelet 1.36 rejects at its next start.
func wholeCores(n *fakenode.Node) {
	n.UseFilesOf("1.36", "1.29/static-3pods")
	n.StartContainers()
	n.SMT, n.Config["cpuManagerPolicyOptions"] = true, map[string]string{"full-pcpus-only": "true"}
}

func TestAdmission(t *testing.T) {
	manifest := filepath.Join(t.TempDir(), "pod.yaml")
	err := os.WriteFile(manifest, []byte(`{metadata: {name: db}, spec: {containers: [
  {name: main, resources: {limits: {cpu: 2, memory: 1Gi}}}, {name: log, resources: {limits: {cpu: 100m, memory: 1Gi}}}]}}`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	damaged := func(n *fakenode.Node) {
		wholeCores(n)
		n.Files[fakenode.CPUFile] = append(n.Files[fakenode.CPUFile], `"}`...)
	}
	var got strings.Builder
	for _, c := range []struct {
		title    string
		make     func(*fakenode.Node)
		kubelet  bool // runs
		commands []string
	}{
		{"Whole cores", wholeCores, true, []string{"verify", "verify --kubelet 1.37", "verify --set cpuManagerPolicyOptions.full-pcpus-only=null"}},
		{"Whole cores, no cgroups", func(n *fakenode.Node) { wholeCores(n); n.Others = nil }, false, []string{"verify"}},
		{"Whole cores and a damaged file", damaged, true, []string{"fix --dry-run", "fix --dry-run --allow-loss"}},
		{"The same, and the kubelet is down", damaged, false, []string{"verify", "fix --dry-run", "explain --fits cpu=2,memory=1Gi"}},
		{"A healthy node", (*fakenode.Node).StartContainers, false, []string{
			"verify --set topologyManagerPolicy=single-numa-node",
			"explain --fits " + manifest,
			"explain --fits cpu=2,memory=16Gi -o json",
			"explain --fits cpu=8,memory=16Gi",
			"explain --fits cpu=2,memory=60Gi",
			"explain --fits cpu=2,memory=1Gi,example.com/fpga=1",
			"explain --fits cpu=2",
			"explain --fits cpus=2,memory=1Gi",
			"explain --fits cpu=2,memory=1GB",
		}},
	} {
		n, dir := newFakeNode(t), t.TempDir()
		c.make(n)
		if n.Write(dir); c.kubelet {
			listenAsKubelet(t, filepath.Join(dir, "var/lib/kubelet"))
		}
		for _, command := range c.commands {
			code, out, errs := run(0, nil, append(strings.Fields(command), "--root", dir)...)
			text := fmt.Sprintf("# %s: exit code %d\n$ ckpt %s\n%s\n", c.title, code, command, out+errs)
			got.WriteString(strings.NewReplacer(" --root "+dir, "", dir, "DIR", manifest, "pod.yaml").Replace(text))
		}
	}
	golden(t, "testdata/admission.txt", got.String())
}
