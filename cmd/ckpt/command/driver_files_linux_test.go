package command

import (
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// withPlainChecksum returns a driver's checkpoint with claim c1, whose checksum is the hash of the JSON itself.
func withPlainChecksum() string {
	const unsealed = `{"checksum":0,"v1":{"preparedClaims":{"c1":[{"PoolName":"node-07","DeviceName":"gpu-0"}]}}}`
	hash := fnv.New32a()
	hash.Write([]byte(unsealed))
	return strings.Replace(unsealed, "0", fmt.Sprint(hash.Sum32()), 1)
}

func TestFileOfADriver(t *testing.T) {
	const inPlugins, byPath = "plugins/gpu.example.com/checkpoint.json", ", and its path is that of the checkpoint of DRA driver gpu.example.com."
	intact := withPlainChecksum()
	for _, c := range []struct {
		command, path, content string
		code                   int
		want                   string
	}{
		{"verify", inPlugins, "", exitBad, "is empty" + byPath},
		{"explain", inPlugins, "", exitBad, "is empty" + byPath},
		{"verify --kind dra", inPlugins, "", exitBad, "is empty" + byPath},
		{"fix --yes", inPlugins, "", exitBad, "ckpt repairs only the kubelet's files.\nNothing was changed"},
		{"migrate --kubelet 1.36 --in-place", inPlugins, "", exitUndecided, "the checkpoint of another program"},
		{"verify", inPlugins, intact[:40], exitBad, "is truncated" + byPath},
		{"verify", inPlugins, "\x00\x00\x00", exitBad, "is not valid JSON" + byPath},
		{"verify", "plugins/gpu.example.com/claims", "", exitBad, "is empty" + byPath},
		{"verify --kind dra", inPlugins, intact, exitGood, "is a valid checkpoint of DRA driver gpu.example.com"},
		{"verify", inPlugins, `{"volumes":[]}`, exitUndecided, "is not a state file"},
		{"verify", "checkpoint.json", "", exitUndecided, "but the checkpoints of DRA drivers do"},
		{"verify", "plugins/editor/claims", "", exitUndecided, "--kind"},
		{"verify", "checkpoint.json", intact, exitGood, "is a valid checkpoint of a DRA driver"},
		{"verify", "checkpoint.json", strings.Replace(intact, "gpu-0", "gpu-1", 1), exitBad, "in a way that ckpt does not know"},
	} {
		file := filepath.Join(t.TempDir(), c.path)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		says(t, c.command+" "+file, c.code, c.want)
	}
}

func TestCorruptCheckpointOfADriverGetsOneWarning(t *testing.T) {
	const ofPod, ofDriver = "prod/dpdk-7x has claim prod/accel, but the checkpoint", "the driver may fail, and new pods then wait"
	edited := strings.Replace(withPlainChecksum(), "gpu-0", "gpu-1", 1)
	waiting := &kubelet.DRAState{ClaimInfoStateList: []kubelet.Claim{{ClaimUID: "c1", Namespace: "prod", ClaimName: "accel",
		PodUIDs: kubelet.NameSet{fakenode.DPDKPod: {}}, DriverState: map[string]kubelet.DriverState{"gpu.example.com": {}}}}}
	for name, c := range map[string]struct {
		checkpoint string
		claims     *kubelet.DRAState // nil: the claim is prepared
		want       string
	}{
		"a prepared claim":           {"", nil, ofPod},
		"a claim that waits":         {"", waiting, ofDriver},
		"no claim in the kubelet":    {edited, new(kubelet.DRAState), ofDriver},
		"the checksum of plain JSON": {withPlainChecksum(), nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, dir := newFakeNode(t), socketDir(t)
			addClaim(n)
			n.Others[claimCheckpoint] = c.checkpoint
			if c.claims != nil {
				n.Encode("dra_manager_state", c.claims)
			}
			n.Write(dir)
			listenAsKubelet(t, dir+"/var/lib/kubelet")
			listenAt(t, dir+"/var/lib/kubelet/plugins/gpu.example.com/dra.sock")
			_, said, _ := runCkpt("verify", "--root", dir)
			if warnings := strings.Count(said, "gpu.example.com is corrupt"); warnings != min(len(c.want), 1) || !strings.Contains(said, c.want) {
				t.Errorf("verify says\n%swant only the warning %q", said, c.want)
			}
		})
	}
}
