package remedy_test

import (
	"encoding/json"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

func parseRequirements(t *testing.T, text string) (r kubelet.Requirements) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		t.Fatal(err)
	}
	return r
}

// resizedNode has lost allocated_pods_state. Its one pod has a device, and was resized to 2 CPUs.
func resizedNode(t *testing.T, release string) startup.Input {
	q := healthy(t)
	q.Releases, q.Files, q.Config = []string{release}, startup.Files{}, config.PerRelease{}
	q.Running = &startup.Running{Alive: true, Shared: []running.Pod{{UID: app, Containers: []running.Container{container("app", 2, "0-15", "0-15")}}}}
	given := parseRequirements(t, `{"limits":{"cpu":"0","memory":"0"},"requests":{"cpu":"2","memory":"0"}}`)
	encode(t, &q, startup.ActuatedPods, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{app: {ContainerResources: requests{"app": given}}}})
	encode(t, &q, startup.DeviceCheckpoint, &kubelet.DeviceState{PodDeviceEntries: []kubelet.DeviceEntry{
		{PodUID: app, ContainerName: "app", ResourceName: "example.com/gpu", DeviceIDs: map[int64][]string{0: {"a"}, 1: {"a"}}}}})
	return q
}

func withSpec(t *testing.T, q startup.Input, resources string) startup.Input {
	q.Specs.ByUID = map[string]*inventory.Spec{app: {UID: app, Containers: []inventory.ContainerSpec{
		{Name: "app", Role: inventory.App, Resources: parseRequirements(t, resources)}}}}
	return q
}

func TestRebuildAllocated(t *testing.T) {
	empty := resizedNode(t, "1.34")
	empty.Files[allocated] = []byte{}
	unstarted := resizedNode(t, "1.34")
	unstarted.Running.Shared = append(unstarted.Running.Shared, running.Pod{UID: worker})
	const withDevice = `{"limits":{"example.com/gpu":"1"},"requests":{"cpu":"2","example.com/gpu":"1"}}`
	for name, tt := range map[string]struct {
		q            startup.Input
		entry, loses string
	}{
		"deleted":                    {q: resizedNode(t, "1.34"), entry: withDevice},
		"empty":                      {q: empty, entry: withDevice},
		"a pod that has not started": {q: unstarted, entry: withDevice, loses: worker},
		"a pending resize": {q: withSpec(t, resizedNode(t, "1.37"), `{"requests":{"cpu":"9","ephemeral-storage":"1Gi"}}`),
			entry: `{"requests":{"cpu":"2","ephemeral-storage":"1Gi"}}`},
	} {
		plan, err := remedy.Find(t.Context(), tt.q)
		c := plan.Change(allocated)
		if err != nil || c == nil || !plan.After.Starts {
			t.Fatalf("%s: got %+v, %v; want a change with which the kubelet starts", name, c, err)
		}
		st := kubelet.Judge(c.New, kubelet.Options{FileName: allocated}).Content.(*kubelet.AllocatedState)
		entry, err := json.Marshal(st.ByPod()[app].ContainerResources["app"])
		if err != nil || string(entry) != tt.entry {
			t.Errorf("%s: the entry is %s (%v); want %s", name, entry, err, tt.entry)
		}
		if c.Lossy() != (tt.loses != "") || (c.Lossy() && c.Loses[0].Pod != tt.loses) {
			t.Errorf("%s: %v lose; want %q", name, c.Loses, tt.loses)
		}
	}
}

func TestMissingFilesAreNoticed(t *testing.T) {
	without := func(q startup.Input, files ...string) startup.Input {
		for _, file := range files {
			delete(q.Files, file)
		}
		return q
	}
	withGPU := func(sockets startup.PluginSockets) startup.Input {
		q := withSpec(t, resizedNode(t, "1.34"), `{"requests":{"cpu":"2","example.com/gpu":"1"}}`)
		q.PluginSockets = sockets
		return without(q, startup.DeviceCheckpoint)
	}
	rebooted := resizedNode(t, "1.34")
	rebooted.Running = new(startup.Running)
	gateOff := resizedNode(t, "1.34")
	gateOff.Gates = map[string]bool{"InPlacePodVerticalScaling": false}
	for name, tt := range map[string]struct {
		q    startup.Input
		want string
	}{
		"allocations deleted":         {resizedNode(t, "1.34"), allocated},
		"a pending resize":            {withSpec(t, resizedNode(t, "1.34"), `{"requests":{"cpu":"9"}}`), allocated},
		"no pending resize":           {withSpec(t, resizedNode(t, "1.34"), `{"requests":{"cpu":"2"}}`), ""},
		"before an upgrade":           {without(resizedNode(t, "1.33"), startup.ActuatedPods), ""},
		"the gate is off":             {gateOff, ""},
		"rebooted":                    {rebooted, ""},
		"devices deleted":             {withGPU(startup.SocketsFound), startup.DeviceCheckpoint},
		"a resource without a plugin": {withGPU(startup.SocketsNone), ""},
	} {
		starts, err := startup.Start(tt.q)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, p := range problem.Find(tt.q, starts[0]) {
			got += p.File
		}
		if got != tt.want {
			t.Errorf("%s: the problems are about %q; want %q", name, got, tt.want)
		}
	}
}
