package assess

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

const testRelease = "1.36"

var staticPolicy = config.Config{CPUManagerPolicy: config.CPUPolicyStatic, ReservedSystemCPUs: "0"}

// sourceWith returns a source without files and flags, which has the fields of c and the defaults of a file.
func sourceWith(c config.Config) (source config.Source) {
	c.EvictionHard = config.OfFields(c).In(testRelease).EvictionHard
	var fields, unset map[string]json.RawMessage
	text, err := json.Marshal(c)
	empty, _ := json.Marshal(config.Config{})
	err = errors.Join(err, json.Unmarshal(text, &fields), json.Unmarshal(empty, &unset))
	for name, value := range sorted.All(fields) {
		if !slices.Equal(value, unset[name]) {
			err = errors.Join(err, source.Change(name+"="+string(value), nil))
		}
	}
	if err != nil {
		panic(err)
	}
	return source
}

// testNode returns a node without state files, whose kubelet is down.
func testNode(c config.Config, cpus int) *node.Snapshot {
	numa := machine.Node{Memory: 1 << 40}
	for cpu := range cpus {
		numa.Cores = append(numa.Cores, machine.Core{ID: cpu, Threads: []int{cpu}})
	}
	source := sourceWith(c)
	n := &node.Snapshot{Source: source, OwnSource: source, Configured: source.Config(), Kubelet: node.Kubelet{Release: testRelease}}
	n.Input = startup.Input{Config: n.Configured, Files: startup.Files{}, Cache: new(startup.Cache),
		Machine: machine.Machine{Nodes: []machine.Node{numa}, Sockets: 1, CPUs: cpus, MemoryCapacity: numa.Memory}}
	return n
}

// withPinnedPod gives n the cpu_manager_state of a machine with CPUs 0-3, on which a pod has CPU 3.
func withPinnedPod(t *testing.T, n *node.Snapshot) *node.Snapshot {
	t.Helper()
	st := &kubelet.CPUState{PolicyName: config.CPUPolicyStatic, DefaultCPUSet: "0-2", Entries: map[string]map[string]string{"pod": {"app": "3"}}}
	blob, err := kubelet.Encode(st, testRelease, nil)
	if err != nil {
		t.Fatal(err)
	}
	n.Files[startup.CPUManagerState] = blob
	return n
}

// A decision is an answer without its wording. An action is its kind, and the setting if it edits one.
type decision struct {
	Stops          bool
	Codes, Actions []string
}

func wantDecision(t *testing.T, n *node.Snapshot, want decision) {
	t.Helper()
	r, err := Node(t.Context(), n, Options{})
	if err != nil {
		t.Fatal(err)
	}
	got := decision{Stops: r.Main.Stops}
	for _, p := range r.Main.Problems {
		got.Codes = append(got.Codes, p.Code)
	}
	for _, a := range r.Main.Actions {
		action := string(a.Kind)
		if a.edit != nil {
			action += " " + a.Field + "=" + a.Value
		}
		got.Actions = append(got.Actions, action)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("decision (-want +got):\n%s", diff)
	}
}

func TestNoCheckIsShadowed(t *testing.T) {
	taken := map[string]bool{} // by a check that takes every cause
	for _, row := range newChecker(nil).checks() {
		for _, f := range row.findings {
			if taken[f.Code] {
				t.Errorf("%T never gets %s: an earlier check does", row.check, f.Code)
			}
			taken[f.Code] = row.causes == nil
		}
	}
}
