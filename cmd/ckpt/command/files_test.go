package command

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// leftHalf is what a kubelet left of a machine with the CPUs 0 and 1 when it was killed
// between two writes.
const leftHalf = `{"policyName":"static","defaultCpuSet":"0","checksum":838766648}`

// smallNode makes the root of a node with two CPUs, the static policy, and leftHalf.
func smallNode(t *testing.T, config string) (root string) {
	t.Helper()
	root = t.TempDir()
	files := map[string]string{
		"proc/meminfo":                          "MemTotal: 8388608 kB\n",
		"proc/cpuinfo":                          "processor: 0\nphysical id: 0\n\nprocessor: 1\nphysical id: 0\n",
		"sys/devices/system/cpu/online":         "0-1\n",
		"sys/devices/system/node/node0/meminfo": "Node 0 MemTotal: 8388608 kB\n",
		"var/lib/kubelet/config.yaml":           "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n" + config,
		"var/lib/kubelet/cpu_manager_state":     leftHalf,
	}
	for _, cpu := range []string{"cpu0", "cpu1"} {
		for _, dir := range []string{"sys/devices/system/cpu/", "sys/devices/system/node/node0/"} {
			files[dir+cpu+"/topology/core_id"] = cpu[3:] + "\n"
			files[dir+cpu+"/topology/physical_package_id"] = "0\n"
		}
	}
	for name, text := range files {
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(os.WriteFile(name, []byte(text), 0o644), os.Chtimes(name, fakenode.LongAgo, fakenode.LongAgo)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// A file that is good in itself is not called good on a node whose kubelet does not
// start with it.
func TestVerifyOnItsNode(t *testing.T) {
	const static = "cpuManagerPolicy: static\nreservedSystemCPUs: \"0\"\n"
	for name, test := range map[string]struct {
		config string
		want   int
	}{
		"a CPU is missing":        {static, exitBad},
		"it is strictly reserved": {strings.Replace(static, `"0"`, `"1"`, 1) + "cpuManagerPolicyOptions: {strict-cpu-reservation: \"true\"}\n", exitGood},
	} {
		root := smallNode(t, test.config)
		for _, args := range [][]string{{"verify"}, {"verify", "/var/lib/kubelet/cpu_manager_state"}, {"explain"}} {
			args = append(args, "--root", root, "--kubelet", "1.37")
			if code, out, errs := run(0, nil, args...); code != test.want {
				t.Errorf("%s: %v: exit code %d, want %d\n%s%s", name, args, code, test.want, out, errs)
			}
		}
		mounted := filepath.Join(root, "var/lib/kubelet/cpu_manager_state")
		if code, out, _ := run(0, nil, "verify", "--kubelet", "1.37", mounted); code != test.want {
			t.Errorf("%s: with the path of a mount: exit code %d, want %d\n%s", name, code, test.want, out)
		}
		copied := filepath.Join(t.TempDir(), "cpu_manager_state")
		if blob, err := os.ReadFile(mounted); err != nil || os.WriteFile(copied, blob, 0o600) != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(copied, fakenode.LongAgo, fakenode.LongAgo); err != nil { // or ckpt waits for the other half
			t.Fatal(err)
		}
		if code, out, _ := run(0, nil, "verify", copied); code != exitGood {
			t.Errorf("%s: a copy was judged by this machine: exit code %d\n%s", name, code, out)
		}
	}
}

// All commands read a state file again that may be half of a change: who reads it
// knows the CPUs of the node.
func TestReaderKnowsHalfOfAChange(t *testing.T) {
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	r := (&rootFlag{root: smallNode(t, "")}).newReader(cmd)
	for content, want := range map[string]bool{
		leftHalf: true,
		`{"policyName":"static","defaultCpuSet":"0-1","checksum":123}`:   false,
		`{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`: false,
	} {
		if got := r.IsMidUpdate("/var/lib/kubelet/cpu_manager_state", []byte(content)); got != want {
			t.Errorf("%s: %t, want %t", content, got, want)
		}
	}
}

func TestPromptIsNoDamagedFile(t *testing.T) {
	file := t.TempDir() + "/paste"
	if err := os.WriteFile(file, []byte("[root@node-1 ~]# vela up\nError: no such file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out, _ := run(0, nil, "explain", file); code != exitUndecided || !strings.Contains(out, "nor a message that ckpt knows.\n  next") {
		t.Errorf("exit code %d, want %d and no diagnosis of damage:\n%s", code, exitUndecided, out)
	}
}

func TestTruncatedFileBehindPrompt(t *testing.T) {
	file := t.TempDir() + "/paste"
	const text = "[root@node-1 ~]# cat cpu_manager_state\n" + `{"policyName":"static","defaultCpuSet":"0-1,4-7","entries":{},"check`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, out, _ := run(0, nil, "explain", "-o", "json", file); !strings.Contains(out, `"readable"`) || !strings.Contains(out, "0-1,4-7") {
		t.Errorf("the readable part is missing:\n%s", out)
	}
}
