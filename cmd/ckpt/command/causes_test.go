package command

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func verifyFakeNode(n *fakenode.Node) (code int, out string) {
	root := n.T.TempDir()
	n.Write(root)
	return runWithInput("", "verify", "--root", root)
}

func TestStrictReservationHasShrunk(t *testing.T) {
	for hasLostEntry, says := range map[bool]string{false: "CPU 1 was probably reserved before", true: "lost an entry"} {
		n := newFakeNode(t)
		n.StartContainers()
		n.Config["cpuManagerPolicyOptions"] = map[string]string{"strict-cpu-reservation": "true"}
		n.Config["reservedSystemCPUs"] = "0"
		n.Files[fakenode.CPUFile+".ckpt-backup-20260101T000000Z"] = n.Files[fakenode.CPUFile]
		n.EditCPUState(func(st *kubelet.CPUState) {
			st.DefaultCPUSet = strings.TrimPrefix(st.DefaultCPUSet, "0-1,")
			if hasLostEntry {
				delete(st.Entries, fakenode.CachePod)
			}
		})
		if code, out := verifyFakeNode(n); code != exitBad || !strings.Contains(out, says) {
			t.Errorf("exit code %d, want 1 and %q:\n%s", code, says, out)
		}
	}
}

func TestRelaxedTopologyPolicyIsSetBack(t *testing.T) {
	n := newFakeNode(t)
	n.StartContainers() // some have devices on both NUMA nodes
	n.Config["topologyManagerPolicy"] = "single-numa-node"
	_, out := verifyFakeNode(n)
	cost, relax := strings.Index(out, "also admits new pods"), strings.Index(out, "topologyManagerPolicy: best-effort")
	if setBack := strings.Index(out, "back to single-numa-node"); cost < 0 || relax < 0 || setBack < relax {
		t.Errorf("want the cost of best-effort, and then a step that sets the policy back:\n%s", out)
	}
}

func TestNewLayoutOfEmbeddedJSON(t *testing.T) {
	for release, want := range map[string]struct {
		code int
		says string
	}{
		"1.37": {exitBad, "the checksum matches, but the content cannot be decoded"},
		"1.39": {exitUndecided, "the kubelet is newer"},
	} {
		n := newFakeNode(t)
		var file map[string]json.RawMessage
		if err := json.Unmarshal(n.Files[fakenode.CPUFile], &file); err != nil {
			t.Fatal(err)
		}
		const data = `{"policyName":"static","defaultCpuSet":{"cpus":"0-15"}}`
		sum := fnv.New32a()
		fmt.Fprint(sum, "(string)"+data)
		file["data"], file["dataChecksum"] = fmt.Appendf(nil, "%q", data), fmt.Append(nil, sum.Sum32())
		blob, err := json.Marshal(file)
		if err != nil {
			t.Fatal(err)
		}
		n.Files[fakenode.CPUFile], n.Release = blob, release
		if code, out := verifyFakeNode(n); code != want.code || !strings.Contains(out, want.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", release, code, want.code, want.says, out)
		}
	}
}
