package assess

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

func TestWhyAPodHasNoExclusiveCPUs(t *testing.T) {
	withSidecar := func(requests, limits string) resultChange {
		return func(n resultNode) {
			n.loseCPUEntry()
			n.admit(map[string]kubelet.Requirements{"app": n.guaranteed("1"), "log": {Requests: n.resources(requests), Limits: n.resources(limits)}})
		}
	}
	unrecorded := func(c running.Container) resultChange {
		return func(n resultNode) {
			delete(n.Files, startup.AllocatedPods)
			n.Running.Pods[0].Containers = append(n.Running.Pods[0].Containers, c)
		}
	}
	for name, c := range map[string]struct {
		change resultChange
		want   string
	}{
		"it has some":            {resultNode.asItIs, ""},
		"a lost entry":           {resultNode.loseCPUEntry, "it requests 1, but cpu_manager_state has no entry"},
		"no limit":               {withSidecar("cpu=1 memory=1Gi", "memory=1Gi"), "container log has no cpu limit"},
		"a higher limit":         {withSidecar("cpu=1 memory=1Gi", "cpu=2 memory=1Gi"), "container log has a cpu request of 1 and a limit of 2"},
		"a fractional container": {unrecorded(running.Container{Name: "log", Runs: true}), "Container log has no exclusive CPUs: its CPU request is not a whole number"},
		"an ended container":     {unrecorded(running.Container{Name: "init", Asked: 1}), ""},
		"pod-level CPUs": {func(n resultNode) {
			n.configure(func(c *config.Config) { c.FeatureGates = map[string]bool{kubelet.GatePodLevelResourceManagers: true} })
			n.encode(startup.CPUManagerState, &kubelet.CPUState{PolicyName: config.CPUPolicyStatic, DefaultCPUSet: "0-2",
				PodEntries: map[string]string{"pod": "3"}})
		}, ""},
		"a claim beside the static policy": {func(n resultNode) { n.addClaim(dradriver.CPUDriver) }, "warning: "},
	} {
		wantResultText(t, name, strings.Join(newResultNode(t, c.change).assess(Options{}).WhyShared("pod"), " "), c.want)
	}
}
