package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestEditsReachTheKubelet(t *testing.T) {
	const (
		extraArgs  = "in the --kubelet-extra-args of /etc/systemd/system/k0sworker.service "
		profile    = "in spec.workerProfiles of the k0s configuration "
		fetch      = "until /run/k0s/kubelet/config.yaml has the edit"
		restartK0s = "sudo systemctl restart k0sworker.service"
		ownDropIn  = "in /etc/kubernetes/kubelet/config.json.d/99-override.conf "
		userData   = "in spec.kubelet.config of the NodeConfig in the user data "
		newNode    = "replace it with a new node"
		overrides  = "the local setting overrides"
		option     = "--set cpuManagerPolicyOptions."
	)
	k0s, eks, eksWithoutDir := launchByK0s(false), launchByEKS(true), launchByEKS(false)
	k0sWith := func(flag, value string) distribution {
		return func(n *fakenode.Node) *launcher {
			l := k0s(n)
			l.flags[flag] = value
			return l.applyFlags()
		}
	}
	k0sWithoutOption := func(n *fakenode.Node) *launcher {
		l := k0s(n)
		n.Others[l.flagPlace[1:]] = "[Service]\nExecStart=/opt/k0s worker --kubelet-root-dir=/var/lib/kubelet\n"
		return l
	}
	rke2 := func(n *fakenode.Node) *launcher { onRancher("rke2")(n); return nil }
	k3s := func(n *fakenode.Node) *launcher { onRancher("k3s")(n); return nil }
	bottlerocket := func(n *fakenode.Node) *launcher { onBottlerocket(n); return nil }
	for name, tt := range effort.FewOf(5, map[string]struct {
		launch   distribution
		fields   string // wrong settings of the generated file, as FIELD=YAML
		question string
		runs     bool
		want     []string // in this order
		not      string
	}{
		"k0s, undo": {launch: k0s, fields: "cpuManagerPolicy=none",
			want: []string{extraArgs + "set --cpu-manager-policy=static\n", "daemon-reload", "ckpt verify", restartK0s, overrides + " spec.workerProfiles"}},
		"k0s without the option": {launch: k0sWithoutOption, fields: "cpuManagerPolicy=none", want: []string{extraArgs, "daemon-reload"}},
		"k0s, running":           {launch: k0s, fields: "cpuManagerPolicy=none", runs: true, want: []string{extraArgs}, not: "systemctl restart"},
		"k0s, fix follows": {launch: k0s, question: "--set cpuManagerPolicy=none", runs: true,
			want: []string{extraArgs + "set --cpu-manager-policy=none\n", "daemon-reload", "ckpt fix"}, not: "systemctl restart"},
		"k0s, start for a drain": {launch: k0s, fields: "topologyManagerScope=Pod", question: "--set cpuManagerPolicy=none",
			want: []string{"--topology-manager-scope=pod", restartK0s, "kubectl drain"}},
		"k0s, a key of a map": {launch: k0s, fields: "kubeReserved.ephemeral-storage=1GB",
			want: []string{"set --kube-reserved=ephemeral-storage=1G,memory=1948Mi\n"}},
		"k0s, two keys": {launch: k0s, question: "--set kubeReserved.pid=100 --set kubeReserved.cpu=1 --set reservedSystemCPUs=0-3", runs: true,
			want: []string{"set --kube-reserved=memory=1948Mi,pid=100\n", "set --kube-reserved=memory=1948Mi,pid=100,cpu=1\n",
				"restart the kubelet (" + restartK0s}},
		"k0s, a key goes": {launch: k0s, fields: `kubeReserved.pid="9"`, runs: true,
			question: "--set kubeReserved.pid=null --set kubeReserved.cpu=1 --set reservedSystemCPUs=0-3",
			want:     []string{profile + "under kubeReserved remove pid", profile + "under kubeReserved set cpu", fetch}, not: "--kube-reserved"},
		"k0s, misspelt key": {launch: k0s, fields: `kubeReserved.pids="9"`, want: []string{"remove pids", profile + "under kubeReserved set pid", fetch}},
		"k0s, removal": {launch: k0s, fields: "featureGates.Acme=true",
			want: []string{profile, restartK0s, fetch, "can cost a pod", "every k0s worker"}, not: overrides},
		"k0s, one option": {launch: k0s, question: option + "strict-cpu-reservation=true", runs: true,
			want: []string{"set --cpu-manager-policy-options=strict-cpu-reservation=true\n"}},
		"k0s, two options": {launch: k0s, question: option + "strict-cpu-reservation=true " + option + "full-pcpus-only=true", runs: true,
			want: []string{profile, profile, fetch, "ckpt fix"}, not: extraArgs},
		"k0s, a second option": {launch: k0sWith("--cpu-manager-policy-options", "full-pcpus-only=true"), runs: true,
			question: option + "strict-cpu-reservation=true",
			want:     []string{"remove --cpu-manager-policy-options", "daemon-reload", `{full-pcpus-only: "true", strict-cpu-reservation: "true"}`, fetch}},
		"k0s, another option": {launch: k0sWith("--cpu-manager-policy-options", "full-pcpu-only=true"),
			want: []string{"that sets full-pcpu-only", "set --cpu-manager-policy-options=full-pcpus-only=true\n"}, not: profile},
		"k0s, a fault and a change in one map": {launch: k0s, fields: "kubeReserved.ephemeral-storage=1GB", question: "--set kubeReserved.pid=100",
			want: []string{"pid=100\n", "pid=100,ephemeral-storage=1G\n"}, not: profile},
		"k0s, an override would be in the way": {launch: k0s, fields: `cpuManagerPolicyOptions.full-pcpus-only="yes"`,
			question: "--set cpuManagerPolicy=none", want: []string{fetch, "kubectl drain", profile + "remove cpuManagerPolicyOptions", fetch, "ckpt fix"}},
		"k0s, no known value": {launch: k0s, fields: "maxPods=-1", want: []string{extraArgs + "add --max-pods with a correct value"}},
		"RKE2":                {launch: rke2, fields: "cpuManagerPolicy=none", want: []string{"ckpt verify", "sudo systemctl restart rke2-agent.service"}},
		"RKE2, running":       {launch: rke2, fields: "cpuManagerPolicy=none", runs: true, not: "systemctl restart"},
		"k3s":                 {launch: k3s, fields: "cpuManagerPolicy=none", not: "systemctl restart"},
		"EKS, undo": {launch: eks, fields: "cpuManagerPolicy=none",
			want: []string{ownDropIn + "set cpuManagerPolicy: static (a new file also needs apiVersion", overrides + " spec.kubelet.config"}, not: newNode},
		"EKS, a removal and an undo": {launch: eks, fields: "featureGates.Acme=true cpuManagerPolicy=none",
			want: []string{userData, userData, newNode}, not: ownDropIn},
		"EKS, removal": {launch: eks, fields: "featureGates.Acme=true", want: []string{"impact", userData, newNode}},
		"EKS, a drop-in would merge": {launch: eks, question: `--set kubeReserved={"cpu":"1"}`, runs: true,
			want: []string{userData + "set kubeReserved", newNode}},
		"EKS without --config-dir": {launch: eksWithoutDir, question: "--set cpuManagerPolicy=none", runs: true, want: []string{userData, newNode, "ckpt fix"}},
		"OpenShift":                {launch: launchByOpenShift, fields: "cpuManagerPolicy=none", want: []string{"reboots every node"}, not: "  then "},
		"GKE":                      {launch: launchByGKE, fields: "cpuManagerPolicy=none", want: []string{"recreates all nodes"}, not: "  then "},
		"Bottlerocket":             {launch: bottlerocket, fields: "cpuManagerPolicy=none", want: []string{"restarts the kubelet at once"}, not: "  then "},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newOperator(newFakeNode(t), strings.Fields(tt.question))
			o.StartContainers()
			for setting := range strings.FieldsSeq(tt.fields) {
				field, value, _ := strings.Cut(setting, "=")
				setField(o.Config, field, parseYAML(t, value))
			}
			o.launcher = tt.launch(o.Node)
			o.inTree(tt.runs, func(dir string) {
				_, out, errs := runCkpt(slices.Concat([]string{"verify", "--root", dir}, o.question)...)
				rest, found := out, true
				for _, want := range tt.want {
					if _, rest, found = strings.Cut(rest, want); !found {
						t.Fatalf("want %q at its place in %q:\n%s%s", want, tt.want, out, errs)
					}
				}
				if !strings.Contains(out, "  fix ") || (tt.not != "" && strings.Contains(out, tt.not)) {
					t.Errorf("want steps without %q:\n%s%s", tt.not, out, errs)
				}
				sameAnswer(t, dir, collected(t, dir), append([]string{"verify"}, o.question...)...)
			})
		})
	}
}

// Before 1.32, the kubelet decodes a drop-in's list into the earlier list, so a drop-in cannot take a limit away.
func TestDropInOfEKSIsSimulatedForItsRelease(t *testing.T) {
	for release, want := range map[string]string{"1.31": "user data set reservedMemory", "1.32": "99-override.conf set reservedMemory"} {
		n, dir := newFakeNode(t), t.TempDir()
		n.Release, n.Files, n.Pods = release, map[string][]byte{}, nil
		n.Config["reservedMemory"] = parseYAML(t, "[{numaNode: 0, limits: {memory: 2Gi, cpu: '1'}}]")
		launchByEKS(true)(n)
		n.Write(dir)
		says(t, "verify --root "+dir, exitBad, want)
	}
}

// k0s fetches a profile only by starting the kubelet, which then runs without the lost file.
func TestRestartOfK0sForAProfileIsAnnounced(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.StartContainers()
	setField(n.Config, "featureGates.Acme", true)
	delete(n.Files, fakenode.MemoryFile)
	launchByK0s(false)(n)
	n.Write(dir)
	says(t, "verify --root "+dir, exitBad, "starts the kubelet before all steps are done")
}

func TestGoodAnswerWarnsOfAnEditThatDisruptsTheNode(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.StartContainers()
	launchByOpenShift(n)
	n.Write(dir)
	says(t, "verify --set maxPods=300 --root "+dir, exitGood, "reboots every node")
	saysNot(t, "verify --root "+dir, "reboots")
}

func TestGoodAnswerOnK0sKeepsTheOtherOption(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.StartContainers()
	l := launchByK0s(false)(n)
	l.flags["--cpu-manager-policy-options"] = "full-pcpus-only=true"
	l.applyFlags()
	n.Write(dir)
	says(t, "verify --set cpuManagerPolicyOptions.distribute-cpus-across-numa=true --root "+dir, exitGood, "move all options")
}

func TestDropInWithoutHeaderNeedsNoNewNode(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	launchByEKS(true)(n)
	n.Others["etc/kubernetes/kubelet/config.json.d/99-override.conf"] = "maxPods: 50\n"
	n.Write(dir)
	says(t, "verify --set reservedSystemCPUs=0 --root "+dir, exitBad, "99-override.conf set reservedSystemCPUs")
	saysNot(t, "verify --set reservedSystemCPUs=0 --root "+dir, "new node")
}
