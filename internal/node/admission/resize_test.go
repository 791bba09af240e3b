package admission

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// nodeWithDB runs a pod that was admitted with two CPUs.
func nodeWithDB(t *testing.T, release string) (n testNode, admitted *kubelet.AllocatedState) {
	n = newTestNode(t, release)
	n.Running.Pods = []running.Pod{{UID: "db", Containers: []running.Container{{Name: "main", Runs: true}}}}
	n.assignCPUs("db", "0,3-7", map[string]string{"main": "1-2"})
	resources := n.addSpec("db", "containers: ["+limited("main", 2)+"]").Containers[0].Resources
	delete(n.Specs.ByUID, "db")
	return n, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{"db": {ContainerResources: map[string]kubelet.Requirements{"main": resources}}}}
}

func TestRestartsWithoutActuatedState(t *testing.T) {
	for policy, want := range map[string]Restarts{"": {PolicyUnknown: []string{"db"}}, "NotRequired": {}, "RestartContainer": {Resized: []string{"db"}}} {
		n, admitted := nodeWithDB(t, "1.34")
		if policy != "" {
			n.addSpec("db", "containers: [{name: main, resizePolicy: [{resourceName: memory, restartPolicy: "+policy+"}], resources: {limits: {cpu: 2, memory: 1Gi}}}]")
		}
		if diff := cmp.Diff(want, started(t, n.Input).Restart().Restarts); diff != "" {
			t.Errorf("policy %q (-want +got):\n%s", policy, diff)
		}
		n.write(startup.ActuatedPods, admitted)
		if diff := cmp.Diff(Restarts{}, started(t, n.Input).Restart().Restarts); diff != "" {
			t.Errorf("policy %q, with the file (-want +got):\n%s", policy, diff)
		}
	}
}

func TestNoRestartsWithoutActuatedStateFrom137(t *testing.T) {
	for release, want := range map[string]Restarts{"1.36": {PolicyUnknown: []string{"db"}}, "1.37": {}} {
		n, _ := nodeWithDB(t, release)
		if diff := cmp.Diff(want, started(t, n.Input).Restart().Restarts); diff != "" {
			t.Errorf("%s (-want +got):\n%s", release, diff)
		}
	}
}

func TestOnly136ResizesUnlistedStaticPods(t *testing.T) {
	for release, want := range map[string]Restarts{"1.35": {}, "1.36": {Resized: []string{"db"}}, "1.37": {}} {
		n, _ := nodeWithDB(t, release)
		const policy = "resizePolicy: [{resourceName: memory, restartPolicy: RestartContainer}]"
		n.addSpec("db", "containers: [{name: main, "+policy+", resources: {limits: {cpu: 2, memory: 1Gi}}}]").Static = true
		if diff := cmp.Diff(want, started(t, n.Input).FindRestarts()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", release, diff)
		}
	}
}

func TestAllContainersRestartAcross131(t *testing.T) {
	for releases, want := range map[[2]string]bool{{"1.29", "1.30"}: false, {"1.30", "1.31"}: true, {"1.32", "1.30"}: true, {"1.31", "1.32"}: false} {
		n, _ := nodeWithDB(t, releases[1])
		n.Previous = releases[0]
		if got := started(t, n.Input).Restart().Restarts.All; got != want {
			t.Errorf("%s: all restart: %t, want %t", releases, got, want)
		}
	}
}

func TestRollbackGrantsPendingResize(t *testing.T) {
	for release, grants := range map[string]bool{"1.33": false, "1.32": true} {
		n, admitted := nodeWithDB(t, "1.33")
		n.write(startup.AllocatedPods, admitted)
		n.Releases = []string{release}
		n.Config.SetFields(func(c *config.Config) { c.TopologyManagerPolicy = "single-numa-node" })
		if got := started(t, n.Input).MayGrantPendingResize(); got != grants {
			t.Errorf("%s may grant a resize: %t, want %t", release, got, grants)
		}
		n.addSpec("db", "containers: ["+limited("main", 3)+"]")
		if grants {
			n.expect("will db TopologyAffinityError")
		} else {
			n.expect()
		}
	}
}

func TestManagersReadStatusWithoutAllocation(t *testing.T) {
	n, admitted := nodeWithDB(t, "1.34")
	n.Config.SetFields(func(c *config.Config) { c.TopologyManagerPolicy = "single-numa-node" })
	c := &n.addSpec("db", "containers: ["+limited("main", 3)+"]").Containers[0]
	c.Allocated = admitted.Pods["db"].ContainerResources["main"].Requests
	n.expect()
}

func TestPodWaitingForNetworkNeedsEntries(t *testing.T) {
	for release, want := range map[string]int{"1.34": 1, "1.35": 0} {
		n, _ := nodeWithDB(t, release)
		n.Files, n.Running.Pods, n.Running.Waiting, n.Specs.Listed = startup.Files{}, nil, []string{"new"}, true
		n.addSpec("new", "containers: ["+limited("main", 2)+"]").Containers[0].State = inventory.NotStarted
		if got := WaitingPods(n.Input); len(got) != want {
			t.Errorf("%s: %d pods need entries, want %d", release, len(got), want)
		}
	}
}
