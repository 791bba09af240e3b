package command

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// withFields sets fields of the main configuration file, given as YAML; null removes one.
func withFields(yaml string) func(*fakenode.Node) {
	return func(n *fakenode.Node) {
		for name, value := range parseYAML(n.T, yaml).(map[string]any) {
			setField(n.Config, name, value)
		}
	}
}

func withDropIn(yaml string) func(*fakenode.Node) {
	return func(n *fakenode.Node) { n.LaunchWithFlags("", yaml) }
}

// stopAndStart matches the steps around a correction that ckpt has to see before the kubelet may start. Its group is that correction.
var stopAndStart = regexp.MustCompile(`  fix    on the node: .*stop .*\n  then   (.* correct .*\n)  then   sudo ckpt verify\n  then   .*start the kubelet\n`)

// The advice for a fault of the configuration names its file and its field, flag or position, and nothing else.
func TestAdviceNamesTheFault(t *testing.T) {
	const inMain, inDropIn, inDefaults = "in /var/lib/kubelet/config.yaml ", "in /etc/kubelet.d/90-site.conf ", "in /etc/default/kubelet "
	const remove = inDefaults + "correct or remove "
	const unquote = "in /etc/rancher/rke2/config.yaml remove the quotes around the value of "
	for _, test := range effort.Few(8, []struct {
		title string
		make  func(*fakenode.Node)
		args  string
		want  []string
	}{
		{"negative limit", withFields("podsPerCore: -1"), "", []string{inMain + "correct podsPerCore"}},
		{"negative limit as a setting", withExtraArgs(""), "--set maxPods=-1", []string{"correct or leave out --set maxPods=-1"}},

		{"threshold below a default", withFields("imageGCHighThresholdPercent: 75"), "", []string{inMain + "correct imageGCHighThresholdPercent"}},
		{"threshold as a setting", withExtraArgs(""), "--set imageGCHighThresholdPercent=75", []string{"correct or leave out --set imageGCHighThresholdPercent=75"}},
		{"enforcement without its cgroup", withFields("enforceNodeAllocatable: [pods, system-reserved]"), "", []string{inMain + "correct enforceNodeAllocatable"}},
		{"one bad taint of two", withFields("registerWithTaints: [{key: a, effect: NoSchedule}, {key: b, effect: Never}]"), "", []string{inMain + "correct registerWithTaints"}},
		{"TLS version", withFields("tlsMinVersion: VersionTLS1.3"), "", []string{inMain + "correct tlsMinVersion"}},
		{"space in a threshold", withFields("evictionHard: {memory.available: 100Mi, nodefs.available: 10 %}"), "", []string{inMain + "correct evictionHard.nodefs.available"}},
		{"unknown policy option", withFields("cpuManagerPolicyOptions: {something-new: 'true'}"), "", []string{inMain + "under cpuManagerPolicyOptions remove something-new"}},
		{"unit of a log size", withFields("containerLogMaxSize: 50MB"), "", []string{inMain + "set containerLogMaxSize: 50M"}},
		{"reserved label", withExtraArgs("--node-labels=a=b,node-role.kubernetes.io/worker="), "", []string{inDefaults + "correct --node-labels"}},

		{"boolean for text", withDropIn("cpuManagerPolicyOptions: {full-pcpus-only: false}"), "",
			[]string{inDropIn + `under cpuManagerPolicyOptions set full-pcpus-only: "false"`}},
		{"text for numbers", withDropIn("maxPods: '250'\nmemoryThrottlingFactor: '0.9'"), "",
			[]string{inDropIn + "set maxPods: 250", inDropIn + "set memoryThrottlingFactor: 0.9"}},
		{"number under a flag", func(n *fakenode.Node) { n.Config["reservedSystemCPUs"] = 0; withExtraArgs("--reserved-cpus=0-1")(n) }, "",
			[]string{inMain + `set reservedSystemCPUs: "0"`}},
		{"bytes", withFields("kubeReserved: {memory: 2042626048}"), "", []string{inMain + `under kubeReserved set memory: "2042626048"`}},
		{"duration", withFields("syncFrequency: 1min"), "", []string{inMain + "correct syncFrequency"}},
		{"duration in a drop-in", withDropIn("authentication: {webhook: {cacheTTL: 5}}"), "", []string{inDropIn + "correct authentication.webhook.cacheTTL"}},
		{"object for a number", withFields("maxPods: {a: 1}"), "", []string{inMain + "correct maxPods"}},
		{"masked value", withFields("providerID: 4711"), "", []string{inMain + "correct providerID"}},
		{"bad value under a setting", withFields("maxPods: '9'"), "--set maxPods=50", []string{inMain + "correct maxPods"}},

		{"two bad flags", withExtraArgs("--max-pods abc --feature-gates=A=b"), "", []string{remove + "--max-pods", remove + "--feature-gates"}},
		{"unknown gate and a bad value", func(n *fakenode.Node) { n.Config["maxPods"] = "9"; withExtraArgs("--feature-gates=Nope=true")(n) }, "",
			[]string{inDefaults + "remove Nope from --feature-gates", inMain + "set maxPods: 9"}},
		{"boolean as its own word", withExtraArgs("--fail-swap-on false"), "", []string{inDefaults + "change --fail-swap-on false to --fail-swap-on=false"}},
		{"quotes that reach the kubelet", func(n *fakenode.Node) {
			*n = *launched(n.T, nil)
			onRancher("rke2", `cpu-manager-policy="static"`, `system-reserved="cpu=750m"`, `max-pods='90'`)(n)
		}, "", []string{unquote + "--max-pods", unquote + "--system-reserved", unquote + "--cpu-manager-policy",
			"sudo ckpt verify", "unless the answer is bad (exit code 1), on the node: sudo systemctl restart rke2-agent.service"}},
		{"one flag twice", withExtraArgs("--max-pods=a --max-pods=b"), "", []string{remove + "the 1st --max-pods", remove + "the 2nd --max-pods"}},
		{"stray after an unknown flag", withExtraArgs("--token=Zq40hunterXk -pZq41hunterXk"), "",
			[]string{inDefaults + "remove --token", remove + "the argument after --token"}},
		{"strays that are masked alike", withExtraArgs("--max-pods 9 Zq40hunterXk Zq41hunterXk"), "",
			[]string{remove + "the argument after --max-pods and the 2nd argument after --max-pods"}},

		{"field in the wrong case", withFields("{reservedSystemCPUs: null, reservedSystemCpus: 0-1}"), "",
			[]string{inMain + "change reservedSystemCpus to reservedSystemCPUs"}},
		{"two misspelt fields", withFields("{cpuManagerPolicy: null, cpuManagerPolcy: static, reservedSystemCPUs: null, reservedSystemCPU: 0-1}"), "",
			[]string{inMain + "change cpuManagerPolcy to cpuManagerPolicy", inMain + "change reservedSystemCPU to reservedSystemCPUs"}},
		{"misspelt and unquoted", withFields("{reservedSystemCPUs: null, reservedSystemCpus: 0}"), "",
			[]string{inMain + "change reservedSystemCpus to reservedSystemCPUs", inMain + `set reservedSystemCPUs: "0"`}},
		{"misspelt in a drop-in", func(n *fakenode.Node) {
			delete(n.Config, "kubeReserved")
			n.LaunchWithFlags("", "kubeReserverd: {memory: 1948Mi}")
		}, "", []string{inDropIn + "change kubeReserverd to kubeReserved"}},
		{"misspelt policy and a lost file", func(n *fakenode.Node) {
			n.StartContainers()
			withFields("{cpuManagerPolicy: null, cpuManagerPolcy: static}")(n)
			n.Files[fakenode.CPUFile] = nil
		}, "", []string{inMain + "change cpuManagerPolcy to cpuManagerPolicy", "sudo ckpt fix"}},
		{"misspelt field of no concern", func(n *fakenode.Node) { n.Config["maxPod"] = 50; fakenode.EditCPUNumber(n) }, "", []string{"sudo ckpt fix"}},
	}) {
		t.Run(test.title, func(t *testing.T) {
			t.Parallel()
			s := fakenode.Situation{Make: test.make, Args: test.args}
			dir := s.Tree(t, runCkpt)
			code, out, errs := run(0, nil, s.CommandLine(dir, "verify")...)
			out = strings.ReplaceAll(out, " --root "+dir, "")
			want := "\n  fix    " + strings.Join(test.want, "\n  then   ") + "\n"
			out = stopAndStart.ReplaceAllString(out, "  fix    $1")
			out = strings.NewReplacer("  fix      ", "  fix    ", "  then     ", "  then   ").Replace(out) // beside a warning
			if code != exitBad || !strings.Contains(out, want) || strings.Count(out, "\n  then ") != len(test.want)-1 || strings.Contains(out, "ends well") {
				t.Errorf("exit code %d:\n%s%swant only%s", code, out, errs, want)
			}
		})
	}
}

func TestAdviceRemovesWhatCannotBeReserved(t *testing.T) {
	knowRelease138(t)
	const remove = "under systemReserved remove "
	for title, test := range map[string]struct {
		release string
		make    func(*fakenode.Node)
		want    []string
	}{
		"hugepages":     {"1.37", withFields("systemReserved: {hugepages-2Mi: 128Mi}"), []string{remove + "hugepages-2Mi\n"}},
		"mistyped unit": {"1.37", withFields("systemReserved: {hugepages-2Mi: 128MB}"), []string{remove + "hugepages-2Mi\n"}},
		"two resources": {"1.37", withFields("systemReserved: {example.com/gpu: '1', storage: 1Gi}"), []string{remove + "example.com/gpu and storage\n"}},
		"bad page size": {"1.38", withFields("systemReserved: {hugepages-big: 128Mi}"), []string{remove + "hugepages-big\n"}},
		"misspelt":      {"1.37", withFields("systemReserved: {pids: '100'}"), []string{remove + "pids\n", `set pid: "100"`}},
		"only the unit": {"1.37", withFields("systemReserved: {ephemeral-storage: 1GB}"), []string{"set ephemeral-storage: 1G\n"}},
		"abbreviated":   {"1.37", withFields("systemReserved: {mem: 2Gi}"), []string{remove + "mem\n", "only cpu, memory, ephemeral-storage and pid."}},
		"no page size":  {"1.38", withFields("systemReserved: {hugepages: 2Gi}"), []string{remove + "hugepages\n", "pid and hugepages-SIZE."}},
		"drop-in": {"1.37", withDropIn("systemReserved: {hugepages-2Mi: 128Mi}"),
			[]string{"90-site.conf " + remove + "hugepages-2Mi, and remove systemReserved too"}},
	} {
		t.Run(title, func(t *testing.T) {
			n, root := newFakeNode(t), t.TempDir()
			n.Release = test.release
			test.make(n)
			n.Write(root)
			says(t, "verify --root "+root, exitBad, test.want...)
			newOperator(n, nil).followAdvice()
		})
	}
	t.Run("flag", func(t *testing.T) {
		o, root := newOperator(newFakeNode(t), nil), t.TempDir()
		o.launcher = launchByK0s(true)(o.Node)
		o.launcher.flags["--kube-reserved"] = "hugepages-2Mi=128Mi"
		o.launcher.applyFlags()
		o.Write(root)
		says(t, "verify --root "+root, exitBad, "remove hugepages-2Mi from --kube-reserved (and remove that flag if it is then empty)\n")
		o.followAdvice()
	})
}

func TestAdviceToAllowManyNUMANodesWarnsOfAHang(t *testing.T) {
	for count, hangs := range map[int]bool{16: false, 34: true} {
		n, root := newFakeNode(t), t.TempDir()
		for len(n.CPUs) < count {
			n.CPUs, n.MemoryKiB = append(n.CPUs, []int{14 + len(n.CPUs)}), append(n.MemoryKiB, n.MemoryKiB[0])
		}
		n.Config["topologyManagerPolicy"] = "single-numa-node"
		n.Write(root)
		_, out, errs := runCkpt("verify", "--root", root)
		if !strings.Contains(out, "set max-allowable-numa-nodes") || strings.Contains(out, "may hang when it admits") != hangs {
			t.Errorf("%d NUMA nodes: want a higher limit, and a warning of a hang: %t\n%s", count, hangs, out+errs)
		}
	}
}
