package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const lowerDiskThreshold = "--set evictionHard.nodefs.available=5%"

func withDefaultThresholds(n *fakenode.Node) {
	n.StartContainers()
	delete(n.Config, "evictionHard")
}

func TestNoteOnThresholdsThatAChangeTurnsOff(t *testing.T) {
	const others = "imagefs.available (15%), imagefs.inodesFree (5%), memory.available (100Mi) and nodefs.inodesFree (5%). To keep them, set them"
	for title, c := range map[string]struct {
		args, dropIn string
		merges       bool
		want         string
	}{
		"one key":      {args: lowerDiskThreshold, want: others},
		"a map":        {args: `--set evictionHard={"nodefs.available":"5%"}`, want: others},
		"a flag":       {args: "--set eviction-hard=nodefs.available<5%", want: others},
		"with steps":   {args: lowerDiskThreshold + " --set cpuManagerPolicy=none", want: others},
		"as JSON":      {args: lowerDiskThreshold + " -o json", want: others},
		"in a drop-in": {args: lowerDiskThreshold, dropIn: "evictionHard: {nodefs.available: 8%}"},
		"merged":       {args: lowerDiskThreshold, merges: true},
		"a typo":       {args: "--set evictionHard.memory.availble=1Gi"},
	} {
		t.Run(title, func(t *testing.T) {
			unwanted := "turns off"
			if c.want != "" {
				unwanted = "nodefs.available ("
			}
			wantAnswer(t, fakenode.Situation{Args: c.args, Make: func(n *fakenode.Node) {
				withDefaultThresholds(n)
				n.Config["mergeDefaultEvictionSettings"] = c.merges
				delete(n.Config, "memoryManagerPolicy")
				delete(n.Files, fakenode.MemoryFile)
				n.LaunchWithFlags("", c.dropIn)
			}}, c.want, unwanted)
		})
	}
}

func TestDefaultThresholdMakesReservedMemoryFit(t *testing.T) {
	const restores = "under evictionHard set memory.available: 100Mi"
	for _, args := range []string{lowerDiskThreshold, lowerDiskThreshold + " --set kubeReserved.memory=1948Mi"} {
		asked := fakenode.Situation{Args: args, Make: withDefaultThresholds}
		wantAnswer(t, asked, restores, "ckpt fix")
		wantAnswer(t, asked, "imagefs.inodesFree (5%) and nodefs.inodesFree (5%). To keep them", "set reservedMemory")
	}
	n := newFakeNode(t)
	withDefaultThresholds(n)
	newOperator(n, strings.Fields(lowerDiskThreshold)).followAdvice()

	onlyDiskThreshold := func(n *fakenode.Node) { n.Config["evictionHard"] = map[string]any{"nodefs.available": "5%"} }
	wantAnswer(t, fakenode.Situation{Make: onlyDiskThreshold}, restores, "ckpt fix")

	// The advice does not take back the user's own change.
	wantAnswer(t, fakenode.Situation{Args: "--set kubeReserved.memory=1948Mi", Make: func(n *fakenode.Node) {
		onlyDiskThreshold(n)
		n.Config["kubeReserved"] = map[string]any{"memory": "2Gi"}
	}}, "set reservedMemory", restores)
}

// The name of a map without any key is null, and that erases the keys of the main file.
func TestRemovalOfTheLastKeyOfADropIn(t *testing.T) {
	const inDropIn = "in /etc/kubelet.d/90-site.conf under "
	const andName = ", and remove "
	for title, c := range map[string]struct{ dropIn, args, want string }{
		"the only gate": {"featureGates: {Gone: true}", "", "featureGates remove Gone" + andName + "featureGates too"},
		"all gates":     {"featureGates: {Gone: true, Lost: true}", "", "featureGates remove Gone and Lost" + andName + "featureGates too"},
		"one of two":    {"featureGates: {Gone: true, NodeSwap: true}", "", "featureGates remove Gone\n"},
		"a reservation": {"systemReserved: {gpu: '1'}", "", "systemReserved remove gpu" + andName + "systemReserved too"},
		"a user's change": {"systemReserved: {pid: '9'}", "--set systemReserved.pid=null --set cpuManagerPolicy=none",
			"systemReserved remove pid" + andName + "systemReserved too"},
	} {
		t.Run(title, func(t *testing.T) {
			wantAnswer(t, fakenode.Situation{Args: c.args, Make: func(n *fakenode.Node) { n.LaunchWithFlags("", c.dropIn) }},
				inDropIn+c.want, "has no entry left")
		})
	}
	wantAnswer(t, fakenode.Situation{Make: func(n *fakenode.Node) { n.Config["featureGates"] = map[string]bool{"Gone": true} }},
		"config.yaml under featureGates remove Gone", andName)

	// Programs get one action for each key.
	n := newFakeNode(t)
	n.LaunchWithFlags("", "featureGates: {Gone: true, Lost: true}")
	said, _ := newOperator(n, nil).verify()
	if first, second := said.Actions[0].Text, said.Actions[1].Text; strings.Contains(first, andName) || !strings.Contains(second, andName) {
		t.Errorf("only the last removal should name the map:\n%s\n%s", first, second)
	}
}

func TestEditOfAFlagHasTheFlagsSyntax(t *testing.T) {
	for title, c := range map[string]struct {
		flags, setting string
		want           []string
	}{
		"no options": {"--cpu-manager-policy-options=full-pcpus-only=false", "cpuManagerPolicyOptions={}",
			[]string{"remove --cpu-manager-policy-options", "config.yaml set cpuManagerPolicyOptions: {}"}},
		"no reservations": {"--system-reserved=pid=9", "systemReserved={}", []string{"set --system-reserved="}},
		"taints": {"--register-with-taints=x=y:NoSchedule",
			`registerWithTaints=[{"key":"a","value":"b","effect":"NoSchedule"},{"key":"c","effect":"NoExecute"}]`,
			[]string{"set --register-with-taints=a=b:NoSchedule,c:NoExecute"}},
		"vmodule": {"--vmodule=a=1", `logging.vmodule=[{"filePattern":"b*","verbosity":4}]`, []string{"set --vmodule=b*=4"}},
	} {
		t.Run(title, func(t *testing.T) {
			n := newFakeNode(t)
			n.Config["cpuManagerPolicyOptions"] = map[string]any{"full-pcpus-only": "false"}
			n.LaunchWithFlags(c.flags, "")
			said, _ := newOperator(n, []string{"--set", c.setting, "--set", "memoryManagerPolicy=None"}).verify()
			edits := slices.DeleteFunc(said.Fix, func(step string) bool {
				return !strings.HasPrefix(step, "apply your change") || strings.Contains(step, "memoryManagerPolicy")
			})
			if !slices.EqualFunc(edits, c.want, strings.HasSuffix) {
				t.Errorf("the edits are %q, want %q", edits, c.want)
			}
		})
	}
}

func TestRemovedFlagUncoversTheFile(t *testing.T) {
	wantAnswer(t, fakenode.Situation{Args: "--set cpuManagerPolicyOptions={}", Make: func(n *fakenode.Node) {
		n.StartContainers()
		n.Config["cpuManagerPolicyOptions"] = map[string]any{"strict-cpu-reservation": "true"}
		n.LaunchWithFlags("--cpu-manager-policy-options=full-pcpus-only=false", "")
	}}, "so change that too: in /var/lib/kubelet/config.yaml set cpuManagerPolicyOptions: {}", "options=")
}

func TestNoteOnASafeRestartAfterADrain(t *testing.T) {
	says(t, "verify --set maxPods=5 ../../../testdata/trials/90-001-3/node.tar.gz", exitBad,
		"to make a restart safe, also do this after the drain: if the drain leaves")
}

func TestNoteOnThresholdsThatAnotherConfigurationTurnsOff(t *testing.T) {
	const header = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
	for thresholds, turnsOff := range map[string]bool{"evictionHard: {nodefs.available: 5%}": true, "maxPods: 100": false} {
		n, root := newFakeNode(t), t.TempDir()
		withDefaultThresholds(n)
		n.LaunchWithFlags("", "")
		n.Others["new.yaml"] = header + thresholds
		n.Write(root)
		_, out, errs := runCkpt("verify", "--root", root, "--config", "/new.yaml")
		if !strings.HasPrefix(out, "kubelet ") || strings.Contains(out, "memory.available (100Mi) and nodefs.inodesFree (5%). To keep") != turnsOff {
			t.Errorf("with %s, want a note on thresholds: %t\n%s%s", thresholds, turnsOff, out, errs)
		}
	}
}

// An empty --eviction-hard turns all thresholds off, while the kubelet has its defaults without the flag.
func TestRemovalOfTheLastThresholdOfAFlag(t *testing.T) {
	for flag, args := range map[string]string{
		"memory.available<150Mi":                 "--set evictionHard.memory.available=null",
		"nodefs.available<20%":                   "--set evictionHard.nodefs.available=null",
		"nodefs.available<20%,pid.available<10%": "--set evictionHard.nodefs.available=null --set evictionHard.pid.available=null",
	} {
		asked := fakenode.Situation{Args: args, Make: func(n *fakenode.Node) {
			withDefaultThresholds(n)
			n.LaunchWithFlags("--eviction-hard="+flag, "")
		}}
		// reservedMemory fits only the default of memory.available.
		wantAnswer(t, asked, "available from --eviction-hard (and remove that flag if it is then empty)", "reservedMemory")
	}
}

func TestRemovalOfAThresholdFromAnEmptyFlag(t *testing.T) {
	asked := fakenode.Situation{Args: "--set evictionHard.pid.available=null", Make: func(n *fakenode.Node) {
		withDefaultThresholds(n)
		n.LaunchWithFlags("--eviction-hard=", "")
		delete(n.Config, "memoryManagerPolicy")
		delete(n.Config, "reservedMemory")
		delete(n.Files, fakenode.MemoryFile)
	}}
	wantAnswer(t, asked, "will start", "remove that flag")
}

func TestValueInAScriptNeedsQuotes(t *testing.T) {
	const (
		unit    = "usr/lib/systemd/system/kubelet.service"
		flags   = "--config=/var/lib/kubelet/config.yaml '--eviction-hard=memory.available<100Mi,nodefs.available<9%' --max-pods=100"
		hint    = "inside quotes"
		oneKey  = "--set evictionHard.nodefs.available=5%"
		theFlag = `--set evictionHard={"memory.available":"100Mi","nodefs.available":"5%"}`
	)
	type files map[string]string
	script := files{unit: "[Service]\nExecStart=/opt/start.sh\n", "opt/start.sh": "#!/bin/sh\nexec /usr/bin/kubelet " + flags + "\n"}
	for title, c := range map[string]struct {
		files       files
		args        string
		needsQuotes bool
	}{
		"one key":           {script, oneKey, true},
		"the whole flag":    {script, theFlag, true},
		"a --set of a flag": {script, "--set eviction-hard=nodefs.available<5% --set cpuManagerPolicy=none", true},
		"a plain value":     {script, "--set maxPods=120", false},
		"a snap": {files{unit: "[Service]\nExecStart=/usr/bin/snap run k8s.kubelet\n", "var/snap/k8s/common/args/kubelet": flags,
			"snap/k8s/current/meta/snap.yaml": "version: v1.37.0"}, oneKey, true},
		"a unit": {files{unit: "[Service]\nExecStart=/usr/bin/kubelet " + flags + "\n"}, theFlag, false},
		"an environment file": {files{unit: "[Service]\nEnvironmentFile=/etc/default/kubelet\nExecStart=/usr/bin/kubelet $ARGS\n",
			"etc/default/kubelet": `ARGS="` + flags + `"`}, theFlag, false},
	} {
		t.Run(title, func(t *testing.T) {
			want, unwanted := " set ", hint
			if c.needsQuotes {
				want, unwanted = hint, "cannot work out"
			}
			wantAnswer(t, fakenode.Situation{Args: c.args, Make: func(n *fakenode.Node) { n.Others = c.files }}, want, unwanted)
		})
	}
}
