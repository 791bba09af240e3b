package host

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

// On a busy node, claims come and go between the readings of the kubelet's file and the driver's.
func TestClaimsInFlight(t *testing.T) {
	const file = "plugins/gpu/checkpoint.json"
	state, err := kubelet.Encode(&kubelet.DRAState{ClaimInfoStateList: []kubelet.Claim{{ClaimUID: "new"}}}, "1.35", nil)
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	for name, text := range map[string]string{
		"dra_manager_state": string(state),
		file:                `{"kind":"Checkpoint","apiVersion":"v1","preparedClaims":[{"uid":"dropped"},{"uid":"new"}]}`,
	} {
		name = filepath.Join(root, node.StateDir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	r := driverReader{snap: new(node.Snapshot), files: nodeFiles{root: NewFileReader(root, nil)}}
	r.snap.Dir, r.snap.Kubelet.Running = node.StateDir, true
	earlier := map[string]dradriver.Checkpoint{file: {Claims: []dradriver.Claim{{UID: "dropped"}, {UID: "new"}, {UID: "released"}}}}
	r.omitClaimsInFlight(earlier, nil)
	if got := earlier[file].Claims; len(got) != 1 || got[0].UID != "dropped" {
		t.Errorf("got %v, want only the dropped claim", got)
	}
}
