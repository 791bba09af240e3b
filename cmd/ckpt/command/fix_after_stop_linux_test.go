package command

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// underSystemd writes a node to the directory host, and lets systemd run its kubelet.
func underSystemd(t *testing.T, n *fakenode.Node) {
	serviceNode(t, "active running", func(usual *fakenode.Node) { *usual = *n })
	runKubeletInUnit(t)
}

// runKubeletInUnit starts a kubelet on the node in the directory host. That kubelet ends when its unit stops.
func runKubeletInUnit(t *testing.T) {
	startKubelet(t, "host")
	_ = os.Symlink("/usr/bin/kubelet", "host/proc/7/exe") // only a node from withProcess has that directory
	// Nothing listens at a regular file, which keeps the time of the last start.
	putScript(t, "on-stop", "touch -r host/"+lastStart+" last && mv last host/"+lastStart+" && rm -rf host/proc/7")
	putScript(t, "on-start", "rm -r host/"+path.Dir(lastStart)) // so that fix does not wait for a new socket
}

func touchedUnderSystemd(t *testing.T, n *fakenode.Node) {
	underSystemd(t, n)
	runAmongManifests(t, "host", "touch api.yaml")
}

// Once the kubelet is down, nothing shows that it has read the manifest. fix would then find a new risk, and give up.
func TestFixForeseesAChangedManifest(t *testing.T) {
	for name, c := range effort.FewOf(2, map[string]struct {
		damage     func(*fakenode.Node)
		args, want string
	}{
		"rebuild":            {func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = []byte{} }, "", "would no longer be safe once it is stopped"},
		"rebuild of a file":  {func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = []byte{} }, namedCPUFile, "would no longer be safe once it is stopped"},
		"restoration":        {func(n *fakenode.Node) { addBrace(n, fakenode.CPUFile) }, "", "would no longer be safe once it is stopped"},
		"restoring one file": {func(n *fakenode.Node) { addBrace(n, fakenode.CPUFile) }, namedCPUFile, "may be restarted"},
	}) {
		t.Run(name, func(t *testing.T) {
			n := pinnedControlPlane(t)
			recordRequests(n)
			c.damage(n)
			touchedUnderSystemd(t, n)
			says(t, "fix --yes --root host "+c.args, exitBad, "nothing was changed: the kubelet is running", c.want)
			wantVerbs(t, "")
		})
	}
}

func TestUndoForeseesAChangedManifest(t *testing.T) {
	n := pinnedControlPlane(t)
	recordRequests(n)
	n.Files[fakenode.CPUFile] = regexp.MustCompile(`hecksum":\d+`).ReplaceAll(n.Files[fakenode.CPUFile], []byte(`hecksum":0`))
	serviceNode(t, "inactive dead", func(usual *fakenode.Node) { *usual = *n })
	says(t, "fix --yes --reseal --root host "+namedCPUFile, exitGood)
	fakeUnit(t, "active running")
	runKubeletInUnit(t)
	runAmongManifests(t, "host", "touch api.yaml")
	says(t, "fix --undo --yes --allow-loss --root host", exitGood, "may be restarted", "restarted the kubelet")
	wantVerbs(t, "stop start")
}

func TestChangedManifestIsNoRiskWithoutAStop(t *testing.T) {
	n := pinnedControlPlane(t)
	recordRequests(n)
	touchedUnderSystemd(t, n)
	for _, args := range []string{"", namedCPUFile, "--undo"} {
		says(t, "fix --yes --root host "+args, exitGood)
		saysNot(t, "fix --yes -o json --root host "+args, "restarted")
	}
}

func TestFixBesideAChangedManifestOfASharedPod(t *testing.T) {
	for _, args := range effort.Few(1, []string{"", namedCPUFile}) {
		t.Run(args, func(t *testing.T) {
			n := controlPlaneOf(t, "1.34")
			editManifest(n, "limits", "requests")
			n.Encode(fakenode.CPUFile, &kubelet.CPUState{PolicyName: "none"})
			addBrace(n, fakenode.CPUFile)
			touchedUnderSystemd(t, n)
			saysNot(t, "fix --yes --root host "+args, "no longer")
			wantVerbs(t, "stop start")
		})
	}
}

// Only a running kubelet shows that these settings and files are right for it.
func TestFixRemembersTheKubeletsProcess(t *testing.T) {
	for name, c := range effort.FewOf(2, map[string]struct {
		vendorFlag, args string
		change           func(*fakenode.Node)
	}{
		"a vendor's flag": {vendorFlag: " --acme=1", change: func(*fakenode.Node) {}},
		"a vendor's gate": {change: func(n *fakenode.Node) { n.Config["featureGates"] = fakenode.GatesOn("Acme") }},
		"a vendor's pool": {args: "--allow-loss /var/lib/kubelet/" + fakenode.MemoryFile,
			change: func(n *fakenode.Node) { setSharedPool(n, "9,11,13-15") }},
		"a vendor's field": {args: "--allow-loss /var/lib/kubelet/" + fakenode.MemoryFile, change: func(n *fakenode.Node) {
			n.Files[fakenode.CPUFile] = []byte(`{"acme":"6","policyName":"static","defaultCpuSet":"0-15","checksum":1234567891}`)
		}},
		"a leftover service": {change: func(n *fakenode.Node) {
			n.Others["etc/systemd/system/k3s.service"] = "[Service]\nExecStart=/usr/local/bin/k3s server\n"
		}},
	}) {
		t.Run(name, func(t *testing.T) {
			n := withProcess(t, c.vendorFlag)
			c.change(n)
			if c.args == "" {
				n.Files[fakenode.CPUFile] = []byte{}
			} else {
				addBrace(n, fakenode.MemoryFile)
			}
			underSystemd(t, n)
			wantRepair(t, c.args)
		})
	}
}

// Nothing shows that the new binary accepts the vendor's flag.
func TestFixForgetsAKubeletThatIsReplacedDuringTheStop(t *testing.T) {
	n := withProcess(t, " --acme=1")
	n.Files[fakenode.CPUFile] = []byte{}
	underSystemd(t, n)
	onStop, _ := os.ReadFile("on-stop")
	putScript(t, "on-stop", string(onStop)+` && printf '\0v1.37.9\0\0v1.37.9\0' >host/usr/bin/kubelet`)
	says(t, "fix --yes --root host", exitUndecided, "nothing was written")
}

// withProcess returns a node that shows the process of its kubelet, which has these further flags.
func withProcess(t *testing.T, flags string) *fakenode.Node {
	flags = " --config=/var/lib/kubelet/config.yaml" + flags
	return launched(t, map[string]string{
		kubeletUnit:      "[Service]\nExecStart=/usr/bin/kubelet" + flags + "\n",
		"proc/7/comm":    "kubelet\n",
		"proc/7/cmdline": strings.ReplaceAll("kubelet"+flags+" ", " ", "\x00"),
		"proc/7/cgroup":  "0::/system.slice/kubelet.service\n",
	})
}

// wantRepair expects that fix writes its files between a stop and a start.
func wantRepair(t *testing.T, args string) {
	t.Helper()
	_, out, errs := run(0, nil, strings.Fields("fix --yes --root host "+args)...)
	if !strings.Contains(out, "restarted the kubelet") {
		t.Errorf("want a repair:\n%s%s", out, errs)
	}
	wantVerbs(t, "stop start")
}

// While no kubelet runs, a socket that refuses connections may belong to a plugin that waits for the kubelet.
func TestFixRemembersADeadPlugin(t *testing.T) {
	n := newPodNode(t, podNeeds{extended: oneGPU})
	n.removeDevicePlugin()
	n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{})
	addBrace(n.Node, fakenode.CPUFile)
	underSystemd(t, n.Node)
	listenAt(t, "host/"+path.Dir(lastStart)+"/gpu.sock").Close()
	wantRepair(t, "--allow-loss")
}

// The clock was set back after the first repair, so the kubelet's socket seems older than that repair.
func TestFixRemembersThatALossHasHappened(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Files[fakenode.ActuatedFile] = []byte{}
	serviceNode(t, "inactive dead", func(usual *fakenode.Node) { *usual = *n.Node })
	says(t, "fix --yes --allow-loss --root host", exitGood)
	fakeUnit(t, "active running")
	runKubeletInUnit(t)
	setContent(t, "host"+namedCPUFile, string(n.Files[fakenode.CPUFile])+"}")
	setModTime(t, "host"+namedCPUFile, fakenode.LongAgo)
	wantRepair(t, "")
}

// The kubelet has taken CPU 15 from the pool for a new pod, and is stopped before it writes the pod's entry.
func TestFixRepairsAFileThatTheStopLeavesHalfWritten(t *testing.T) {
	n := withProcess(t, "")
	setSharedPool(n, "0-1,9,11,13-14")
	halfWritten := string(n.Files[fakenode.CPUFile])
	n.Files[fakenode.CPUFile] = []byte{}
	underSystemd(t, n)
	setModTime(t, "host/sys/devices/system/cpu/cpu15/topology", fakenode.LongAgo) // the CPU was online when the kubelet started
	setContent(t, "half-written", halfWritten)
	onStop, _ := os.ReadFile("on-stop")
	putScript(t, "on-stop", string(onStop)+" && cp half-written host"+namedCPUFile)
	wantRepair(t, "")
	says(t, "verify --root host", exitGood)
}

func TestFixLeavesTheKubeletToAPodThatBeginsToStop(t *testing.T) {
	for _, args := range []string{"", "/var/lib/kubelet/" + fakenode.DeviceFile} {
		t.Run(args, func(t *testing.T) {
			n := withoutStaticPod(t, "1.34", successorUID)
			withSuccessor := string(n.Files[fakenode.CPUFile])
			n.Files[fakenode.CPUFile] = pinnedControlPlane(t).Files[fakenode.CPUFile]
			addBrace(n, fakenode.DeviceFile)
			underSystemd(t, n)
			setContent(t, "with-successor", withSuccessor)
			// fix first asks systemd when it has made its plan.
			systemctl, _ := os.ReadFile("systemctl")
			edit := "[ ! -e with-successor ] || { mv with-successor host" + namedCPUFile + " && (cd host/" + manifestDir + " && " + editImage + "); }\n"
			putScript(t, "systemctl", strings.Replace(string(systemctl), "case ", edit+"case ", 1))
			says(t, "fix --yes --root host "+args, exitUndecided, "remove the extra data", "the node has changed since the plan was made")
			wantVerbs(t, "")
		})
	}
}

// The pod is already stopping when fix makes its plan. The plan names that risk, so --allow-loss accepts it.
func TestAllowedLossRestoresAFileWhileAPodStops(t *testing.T) {
	n := withoutStaticPod(t, "1.34", successorUID)
	addBrace(n, fakenode.DeviceFile)
	underSystemd(t, n)
	runAmongManifests(t, "host", editImage)
	wantRepair(t, "--allow-loss /var/lib/kubelet/"+fakenode.DeviceFile)
}
