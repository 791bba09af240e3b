package admission

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

const (
	sandboxedSpec  = "overhead: {cpu: 250m}, containers: [{name: c, resources: {requests: {cpu: 1}}}]"
	tinySpec       = "containers: [{name: c, resources: {requests: {cpu: 10m}}}]"
	bestEffortSpec = "containers: [{name: c}]"
)

// Kubelet 1.37 counts the overhead of a pod once at its own turn, and twice at the turns of later pods. So it needs
// 4 * 1.5 + 1.25 = 7.25 CPUs to admit five sandboxed pods.
func TestOverheadCountsOnceAtOwnTurn(t *testing.T) {
	for _, c := range []struct {
		release, reserved string // of 8 CPUs
		youngest          string // the spec of a sixth pod
		want              []string
	}{
		{"1.37", "750m", "", nil},
		{"1.37", "751m", "", []string{"may pod-4 OutOfcpu"}},
		{"1.37", "750m", bestEffortSpec, nil},
		{"1.37", "750m", tinySpec, []string{"may pod-5 OutOfcpu"}},
		{"1.37", "490m", tinySpec, nil},
		{"1.36", "1750m", "", nil},
		{"1.38", "1750m", "", nil},
	} {
		n := newTestNode(t, c.release)
		n.Config = config.PerRelease{}
		specs := slices.Repeat([]string{sandboxedSpec}, 5)
		if c.youngest != "" {
			specs = append(specs, c.youngest)
		}
		for i, spec := range specs {
			uid := fmt.Sprint("pod-", i)
			n.Running.Shared = append(n.Running.Shared, running.Pod{UID: uid})
			n.addSpec(uid, spec).Created = time.Unix(int64(i+1), 0)
		}
		before := Room{allocatable: started(t, n.Input).allocatable}
		n.Config.SetFields(func(settings *config.Config) { settings.KubeReserved = map[string]string{"cpu": c.reserved} })
		n.expect(c.want...)
		if doubt := started(t, n.Input).UnknownAfterShrinking(before); doubt != "" {
			t.Errorf("%s with %s reserved: got %q, want a certain answer", c.release, c.reserved, doubt)
		}
	}
}
