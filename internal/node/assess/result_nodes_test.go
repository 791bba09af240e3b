package assess

import (
	"errors"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// A resultNode is a node in memory with CPUs 0-3 and the static CPU policy. The container app of the pod "pod" runs on CPU 3.
type resultNode struct {
	*node.Snapshot
	t *testing.T
}

// A resultChange changes a resultNode.
type resultChange = func(resultNode)

func newResultNode(t *testing.T, changes ...resultChange) resultNode {
	n := resultNode{withPinnedPod(t, testNode(staticPolicy, 4)), t}
	app := running.Container{Name: "app", Runs: true, Starts: 1, CPUs: cpuset.New(3), Asked: 1}
	n.Running = &holdings.Observed{Alive: true, At: time.Now(), Pods: []running.Pod{{UID: "pod", Containers: []running.Container{app}}}}
	n.admit(map[string]kubelet.Requirements{"app": n.guaranteed("1")})
	for _, change := range changes {
		change(n)
	}
	return n
}

func (n resultNode) assess(o Options) *Result {
	n.t.Helper()
	r, err := Node(n.t.Context(), n.Snapshot, o)
	if err != nil {
		n.t.Fatal(err)
	}
	return r
}

func (n resultNode) planFix(o FixOptions) *Fix {
	n.t.Helper()
	fix, err := PlanFix(n.t.Context(), n.Snapshot, o)
	if err != nil {
		n.t.Fatal(err)
	}
	return fix
}

func (n resultNode) encode(file string, content any) {
	n.t.Helper()
	blob, err := kubelet.Encode(content, testRelease, n.Settings().FormatGates())
	if err != nil {
		n.t.Fatal(err)
	}
	n.Files[file] = blob
}

// resources parses amounts such as "cpu=1 memory=1Gi".
func (n resultNode) resources(amounts string) kubelet.ResourceList {
	list := kubelet.ResourceList{}
	for field := range strings.FieldsSeq(amounts) {
		name, amount, _ := strings.Cut(field, "=")
		q, err := kubelet.ParseQuantity(amount)
		if err != nil {
			n.t.Fatal(err)
		}
		list[kubelet.ResourceName(name)] = q
	}
	return list
}

func (n resultNode) guaranteed(cpus string) kubelet.Requirements {
	list := n.resources("memory=1Gi cpu=" + cpus)
	return kubelet.Requirements{Requests: list, Limits: list}
}

// admit records the resources of the pod's containers.
func (n resultNode) admit(containers map[string]kubelet.Requirements) {
	for _, file := range []string{startup.AllocatedPods, startup.ActuatedPods} {
		n.encode(file, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{"pod": {ContainerResources: containers}}})
	}
}

func (n resultNode) assignCPUs(pool string, entries map[string]map[string]string) {
	n.encode(startup.CPUManagerState, &kubelet.CPUState{PolicyName: config.CPUPolicyStatic, DefaultCPUSet: pool, Entries: entries})
}

func (n resultNode) configure(change func(*config.Config)) {
	c := staticPolicy
	change(&c)
	n.Source = sourceWith(c)
	n.OwnSource, n.Configured, n.Config = n.Source, n.Source.Config(), n.Source.Config()
}

func (n resultNode) app() *running.Container { return &n.Running.Pods[0].Containers[0] }

func (n resultNode) asItIs()          {}
func (n resultNode) runKubelet()      { n.Kubelet.Running, n.Running.KubeletRuns = true, true }
func (n resultNode) reboot()          { n.Running = &holdings.Observed{Waiting: []string{"pod"}} }
func (n resultNode) hidePods()        { n.Running = nil }
func (n resultNode) addCPUs()         { n.Machine = testNode(staticPolicy, 6).Machine }
func (n resultNode) removePinnedCPU() { n.Machine = testNode(staticPolicy, 3).Machine }
func (n resultNode) loseCPUFile()     { delete(n.Files, startup.CPUManagerState) }
func (n resultNode) loseCPUEntry()    { n.assignCPUs("0-3", nil) }
func (n resultNode) emptyMemoryFile() { n.Files[startup.MemoryManagerState] = []byte{} }

// leaveNoRoom reserves so much memory that the kubelet rejects the pod.
func (n resultNode) leaveNoRoom() {
	n.configure(func(c *config.Config) { c.SystemReserved = map[string]string{"memory": "1023Gi"} })
}

func (n resultNode) hideRelease() {
	n.Kubelet.Release = ""
	n.Gaps.Add(gap.Release, "", errors.New("the kubelet was not found"))
}

// giveGPU gives one of the pod's containers a device from a plugin.
func (n resultNode) giveGPU(container string) {
	const gpu = "example.com/gpu"
	n.PluginSockets = startup.SocketsFound
	n.encode(startup.DeviceCheckpoint, &kubelet.DeviceState{RegisteredDevices: map[string][]string{gpu: {"gpu-0"}},
		PodDeviceEntries: []kubelet.DeviceEntry{{PodUID: "pod", ContainerName: container, ResourceName: gpu,
			DeviceIDs: kubelet.DevicesPerNUMA{0: {"gpu-0"}}, AllocResp: []byte{}}}})
	list := n.resources("cpu=1 memory=1Gi " + gpu + "=1")
	containers := map[string]kubelet.Requirements{"app": n.guaranteed("1")}
	if container != "app" {
		list = n.resources("cpu=100m memory=1Gi " + gpu + "=1")
	}
	containers[container] = kubelet.Requirements{Requests: list, Limits: list}
	n.admit(containers)
}

// addClaim gives the pod a claim of a DRA driver. Without devices, the claim is not prepared yet.
func (n resultNode) addClaim(driver string, devices ...kubelet.ClaimDevice) {
	n.encode(startup.DRAManagerState, &kubelet.DRAState{ClaimInfoStateList: []kubelet.Claim{{ClaimUID: "c1", Namespace: "prod", ClaimName: "accel",
		PodUIDs: kubelet.NameSet{"pod": {}}, DriverState: map[string]kubelet.DriverState{driver: {Devices: devices}}}}})
}

// wantResultText fails the test unless got contains want. An empty want stands for no text at all.
func wantResultText(t *testing.T, name, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) || (got == "") != (want == "") {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}
