package command

import (
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A stockNode gives a node the settings with which a vendor ships it. It returns the files in /proc of the running kubelet.
type stockNode func(*fakenode.Node) (process map[string]string)

func stockK0s(n *fakenode.Node) map[string]string {
	delete(n.Config, "reservedSystemCPUs")
	setField(n.Config, "kubeReserved.cpu", "2")
	n.Config["kubeReservedCgroup"] = "system.slice"
	return launchByK0s(false)(n).process
}

func stockOpenShift(n *fakenode.Node) map[string]string {
	const flags = "--config=/etc/kubernetes/kubelet.conf --node-labels=node-role.kubernetes.io/worker,node.openshift.io/os_id=rhel"
	setField(n.Config, "featureGates.GatewayAPI", true)
	launchByOpenShift(n)
	n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/kubelet " + flags
	return processFiles(70, 1, "kubelet.service", "/usr/bin/kubelet "+flags)
}

const microShiftConfig = "/var/lib/microshift/resources/kubelet/config/config.yaml"

func stockMicroShift(n *fakenode.Node) map[string]string {
	n.Config["featureGates"] = fakenode.GatesOn("APIPriorityAndFairness", "DownwardAPIHugePages", "PodSecurity")
	n.Others[microShiftConfig[1:]], n.Config = toJSON(n.Config), nil
	n.Others["usr/lib/systemd/system/microshift.service"] = "[Service]\nExecStart=microshift run\n"
	return processFiles(70, 1, "microshift.service", "microshift run")
}

func canonicalWithRoles(roles ...string) stockNode {
	return func(n *fakenode.Node) map[string]string {
		flags := "--config=/var/lib/kubelet/config.yaml --node-labels=node-role.kubernetes.io/" + strings.Join(roles, "=,node-role.kubernetes.io/") + "="
		n.Others["etc/systemd/system/snap.k8s.kubelet.service"] = "[Service]\nExecStart=/usr/bin/snap run k8s.kubelet\n"
		n.Others["snap/k8s/current/bin/kubelet"] = "\x00v" + n.Release + ".2\x00"
		n.Others["var/snap/k8s/common/args/kubelet"] = strings.ReplaceAll(flags, " ", "\n")
		return processFiles(70, 1, "snap.k8s.kubelet.service", "/snap/k8s/current/bin/kubelet "+flags)
	}
}

// nodeOf135 has a pinned pod, and a kubelet whose upstream has NodeLogQuery off by default.
func nodeOf135(t *testing.T) *fakenode.Node {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Release = "1.35"
	return n.Node
}

// written writes the node into a new directory, whose name is short enough for a socket. process is nil if the kubelet is down.
func written(t *testing.T, n *fakenode.Node, process map[string]string) string {
	dir := socketDir(t)
	maps.Copy(n.Others, process)
	n.Write(dir)
	if process != nil {
		listenAsKubelet(t, dir+"/var/lib/kubelet")
	}
	return dir
}

func TestStockNodes(t *testing.T) {
	for name, tt := range map[string]struct {
		stock                stockNode
		flags, flagOfArchive string
	}{
		"k0s":        {stock: stockK0s},
		"OpenShift":  {stock: stockOpenShift},
		"Canonical":  {stock: canonicalWithRoles("worker", "control-plane")},
		"MicroShift": {stockMicroShift, " --kubelet 1.35 --config " + microShiftConfig, " --kubelet-flags=--config=" + microShiftConfig},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := nodeOf135(t)
			n.Others["proc/1/comm"] = "systemd\n"
			process := tt.stock(n)
			down := written(t, n, nil)
			for _, dir := range []string{down, written(t, n, process)} {
				says(t, "verify --root "+dir+tt.flags, exitGood)
				archive := t.TempDir() + "/node.tar.gz"
				says(t, "collect --root "+dir+tt.flagOfArchive+" "+archive, exitGood)
				says(t, "verify --kubelet 1.35 "+archive+tt.flagOfArchive, exitGood)
			}
			file := down + "/var/lib/kubelet/" + fakenode.CPUFile
			setContent(t, file, "")
			says(t, "fix --yes --root "+down+tt.flags, exitGood)
			blob, _ := os.ReadFile(file)
			st, _ := kubelet.Judge(blob, kubelet.Options{FileName: fakenode.CPUFile}).Content.(*kubelet.CPUState)
			if st == nil || toJSON(st.Entries) != toJSON(n.CPUState().Entries) {
				t.Errorf("fix has written %s, want the entries of %s", blob, n.Files[fakenode.CPUFile])
			}
		})
	}
}

func TestPatchesOfVendorsAreNarrow(t *testing.T) {
	upstreamWith := func(flags string) stockNode {
		return func(n *fakenode.Node) map[string]string {
			withFlags(flags)(n)
			n.Others[microShiftConfig[1:]] = "" // a leftover
			return nil
		}
	}
	upstream, unchanged := upstreamWith(""), withFiles(nil)
	with := func(field string, value any) nodeChange {
		return func(n *fakenode.Node) { setField(n.Config, field, value) }
	}
	for name, tt := range effort.FewOf(3, map[string]struct {
		stock  stockNode
		change nodeChange
		says   string
	}{
		"upstream, log query":   {upstream, with("enableSystemLogQuery", true), "NodeLogQuery feature gate is required"},
		"upstream, old gate":    {upstream, with("featureGates.PodSecurity", true), "PodSecurity is unknown"},
		"upstream, role":        {upstreamWith("--node-labels=node-role.kubernetes.io/worker="), unchanged, "[node-role.kubernetes.io/worker]"},
		"OpenShift, gate off":   {stockOpenShift, with("featureGates.NodeLogQuery", false), "NodeLogQuery feature gate is required"},
		"OpenShift, no betas":   {stockOpenShift, with("featureGates.AllBeta", false), "NodeLogQuery feature gate is required"},
		"Canonical, other role": {canonicalWithRoles("worker", "master"), unchanged, "[node-role.kubernetes.io/master]"},
	}) {
		t.Run(name, func(t *testing.T) {
			n := nodeOf135(t)
			tt.change(n)
			tt.stock(n)
			says(t, "verify --root "+written(t, n, nil), exitBad, tt.says)
		})
	}
}

func TestWorkloadPartitioning(t *testing.T) {
	const annotation, burstable = `target.workload.openshift.io/management: "{}"`, "{requests: {cpu: 13, memory: 1Gi}}"
	for name, tt := range effort.FewOf(3, map[string]struct {
		release, annotation, resources, second string
		unmarked                               bool
		takesCPUs                              bool
	}{
		"annotated":                 {annotation: annotation, resources: burstable},
		"not annotated":             {annotation: "a: b", resources: burstable, takesCPUs: true},
		"no partitioning":           {annotation: annotation, resources: burstable, unmarked: true, takesCPUs: true},
		"Guaranteed":                {annotation: annotation, resources: "{limits: {cpu: 12500m, memory: 1Gi}}", takesCPUs: true},
		"a container with only CPU": {annotation: annotation, resources: burstable, second: "{requests: {cpu: 10m}}", takesCPUs: true},
		"a bare container":          {annotation: annotation, resources: burstable, second: "{}"},
		"the same in 4.19":          {release: "1.32", annotation: annotation, resources: burstable, second: "{}", takesCPUs: true},
	}) {
		t.Run(name, func(t *testing.T) {
			n := nodeOf135(t)
			if tt.release != "" {
				n.Release = tt.release
				delete(n.Files, fakenode.AllocatedFile)
				delete(n.Files, fakenode.ActuatedFile)
			}
			containers := "{name: app, image: app, resources: " + tt.resources + "}"
			if tt.second != "" {
				containers += ", {name: second, image: app, resources: " + tt.second + "}"
			}
			n.Config["staticPodPath"] = "/" + manifestDir
			n.Others[manifestDir+"api.yaml"] = "apiVersion: v1\nkind: Pod\nmetadata: {name: api, annotations: {" + tt.annotation + "}}\n" +
				"spec: {containers: [" + containers + "]}"
			if !tt.unmarked {
				n.Others["etc/kubernetes/openshift-workload-pinning"] = "{}"
				setSharedPool(n, "4-15")
			}
			stockOpenShift(n)
			_, out, errs := runCkpt("verify", "--root", written(t, n, nil))
			if strings.Contains(out, "OutOfcpu") != tt.takesCPUs || strings.Contains(out, "will not start") || out == "" {
				t.Errorf("want a start, and a lack of CPUs: %t\n%s%s", tt.takesCPUs, out, errs)
			}
		})
	}
}

func TestCoresOfAWorkloadAreNoDevice(t *testing.T) {
	for resource, isDevice := range map[string]bool{"management.workload.openshift.io/cores": false, "example.com/cores": true} {
		n := newPodNode(t, podNeeds{extended: map[string]string{resource: "1"}})
		n.Files[fakenode.DeviceFile] = []byte{}
		if _, out := runWithInput("", strings.Fields("verify"+n.flags())...); strings.Contains(out, "prod/db") != isDevice {
			t.Errorf("with %s, want a risk for prod/db: %t\n%s", resource, isDevice, out)
		}
	}
}

func TestOpenShiftDropsItsReservedCgroup(t *testing.T) {
	for _, tt := range []struct {
		release, setting string
		code             int
	}{
		{"1.35", "reservedSystemCPUs=0-1", exitUndecided},
		{"1.35", "reserved-cpus=0-1", exitBad}, // OpenShift does not look at flags
		{"1.34", "reservedSystemCPUs=0-1", exitBad},
	} {
		n := nodeOf135(t)
		n.Release = tt.release
		delete(n.Config, "reservedSystemCPUs")
		n.Config["systemReserved"], n.Config["systemReservedCgroup"] = map[string]any{"cpu": "2"}, "/system.slice"
		stockOpenShift(n)
		says(t, "verify --root "+written(t, n, nil)+" --set "+tt.setting, tt.code, "systemReservedCgroup")
	}
}
