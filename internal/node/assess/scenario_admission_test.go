package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

func TestEditRaisesADoubtOnlyIfPodsGetLessMemory(t *testing.T) {
	for _, cgroupV1 := range []bool{false, true} {
		for reserved, want := range map[string]Outcome{"1Gi": Good, "2Gi": Unknown} {
			n := newResultNode(t)
			n.Machine.CgroupV1 = cgroupV1
			n.Running.Room = running.Room{MilliCPU: 3000, Memory: n.Machine.MemoryCapacity - 1<<30}
			n.Running.Shared = []running.Pod{{UID: "unrecorded", Containers: []running.Container{{Name: "app", Runs: true}}, MinMilliCPU: 100, MaxMilliCPU: 100}}
			n.Since.Config = []string{node.ConfigFile}
			n.configure(func(c *config.Config) {
				c.FailCgroupV1 = new(false)
				c.SystemReserved = map[string]string{"memory": reserved}
			})
			if got := n.assess(Options{}).Outcome; got != want {
				t.Errorf("with cgroup v1 %t, and %s reserved instead of 1Gi: got %v, want %v", cgroupV1, reserved, got, want)
			}
		}
	}
}
