package command

import (
	"maps"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestKubeadmOverwritesConfig(t *testing.T) {
	kubeadm := func(flags, dropIn string) func(*fakenode.Node) {
		return func(n *fakenode.Node) { n.LaunchWithFlags("--v=2 "+flags, dropIn) }
	}
	onMinikube := func(n *fakenode.Node) {
		const unit, binary = "usr/lib/systemd/system/kubelet.service", "var/lib/minikube/binaries/v1.37.2/kubelet"
		n.LaunchWithFlags("--v=2", "")
		n.Others[unit] = strings.Replace(n.Others[unit], "usr/bin/kubelet", binary, 1)
		n.Others[binary] = "\x00v1.37.2\x00"
	}
	for _, test := range effort.Few(2, []struct {
		fakenode.Situation
		warns bool
	}{
		{fakenode.Situation{Title: "no change", Make: kubeadm("", "")}, false},
		{fakenode.Situation{Title: "edit of its file", Make: kubeadm("", ""), Args: "--set cpuManagerPolicy=none"}, true},
		{fakenode.Situation{Title: "edit of a drop-in", Make: kubeadm("", "podsPerCore: -1")}, false},
		{fakenode.Situation{Title: "edit of a flag", Make: kubeadm("--pods-per-core=-1", "")}, false},
		{fakenode.Situation{Title: "edit without kubeadm", Make: func(n *fakenode.Node) { *n = *launched(n.T, nil) }, Args: "--set cpuManagerPolicy=none"}, false},
		{fakenode.Situation{Title: "edit on minikube", Make: onMinikube, Args: "--set cpuManagerPolicy=none"}, false},
		{fakenode.Situation{Title: "another release", Make: kubeadm("", ""), Args: "--kubelet 1.36"}, true},
		{fakenode.Situation{Title: "another release with policies in a drop-in", Make: kubeadm("", "cpuManagerPolicy: static\nmemoryManagerPolicy: Static"),
			Args: "--kubelet 1.36"}, false},
	}) {
		t.Run(test.Title, func(t *testing.T) {
			t.Parallel()
			_, out, errs := run(0, nil, test.CommandLine(test.Tree(t, runCkpt), "verify")...)
			if strings.Contains(out, "kubelet-config") != test.warns {
				t.Errorf("want the ConfigMap to be named: %t\n%s%s", test.warns, out, errs)
			}
		})
	}
}

// Kubelet 1.35 refuses a flag that kubeadm 1.34 always writes, so only the installed kubelet has settings.
func TestKubeadmOverwritesConfigBesideARefusedFlag(t *testing.T) {
	const note = "run ckpt verify again before you restart the kubelet, because kubeadm overwrites"
	for name, c := range map[string]struct {
		cpuPolicy, flags, args string
		warns                  bool
	}{
		"a policy in the file":     {"static", "", "", true},
		"no policy":                {"none", "", "", false},
		"a policy in a flag":       {"none", " --cpu-manager-policy=static", "", false},
		"a policy that --set ends": {"static", "", "--set cpuManagerPolicy=none", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, root := newFakeNode(t), t.TempDir()
			withoutState(n)
			n.TurnOffMemoryManager()
			n.Release, n.Config["cpuManagerPolicy"] = "1.34", c.cpuPolicy
			n.LaunchWithFlags("--pod-infra-container-image=pause"+c.flags, "")
			n.Write(root)
			code, said := runWithInput("", strings.Fields("verify --kubelet next --root "+root+" "+c.args)...)
			if code != exitBad || strings.Contains(said, note) != c.warns {
				t.Errorf("exit code %d, want 1 and the note: %t\n%s", code, c.warns, said)
			}
		})
	}
}

func TestKubeadmWritesMissingConfig(t *testing.T) {
	const (
		kubeconfig = "etc/kubernetes/kubelet.conf"
		join       = `fix +run kubeadm init or kubeadm join`
		fetch      = `(?s)systemctl stop kubelet.service\n.*phase kubelet-config\n.*ckpt verify.*start the kubelet\n.*needs the API server`
	)
	for _, test := range []struct {
		title          string
		change         nodeChange
		isMember, runs bool
		want, not      string
	}{
		{"new node", withoutState, false, false, join, "upgrade node"},
		{"after kubeadm reset", func(n *fakenode.Node) { n.Files = nil }, false, false, join, "upgrade node"},
		{"no kubeconfig", func(*fakenode.Node) {}, false, false, "kubeconfig too", "upgrade node"},
		{"member", func(*fakenode.Node) {}, true, false, fetch, "join"},
		{"empty file", func(n *fakenode.Node) { n.Files["config.yaml"] = []byte{} }, true, false, fetch, "join"},
		{"working kubelet", func(*fakenode.Node) {}, true, true, "phase kubelet-config", "systemctl stop"},
	} {
		n, dir := launched(t, nil), socketDir(t)
		n.Config = nil
		test.change(n)
		n.LaunchWithFlags("--kubeconfig=/"+kubeconfig, "")
		if test.isMember {
			n.Others[kubeconfig] = ""
		}
		n.Write(dir)
		if test.runs {
			listenAsKubelet(t, dir+node.StateDir)
		}
		code, out, errs := run(0, nil, "verify", "--root", dir, "--kubelet", "1.37")
		if code != exitBad || !regexp.MustCompile(test.want).MatchString(out) || strings.Contains(out, test.not) {
			t.Errorf("%s: exit code %d, want %d and %s, but not %q:\n%s%s", test.title, code, exitBad, test.want, test.not, out, errs)
		}
	}
}

func TestFlagThatKubeadmRemoves(t *testing.T) {
	const (
		pause     = "--pod-infra-container-image=pause"
		unit      = "usr/lib/systemd/system/kubelet.service"
		condition = "removes the flag. Otherwise, in /var/lib/kubelet/kubeadm-flags.env remove --pod-infra"
	)
	inUnit := func(n *fakenode.Node) { n.Others[unit] = strings.Replace(n.Others[unit], " $", " "+pause+" $", 1) }
	onMinikube := func(n *fakenode.Node) {
		const binary = "var/lib/minikube/binaries/v1.34.4/kubelet"
		n.Others[unit] = strings.Replace(n.Others[unit], "usr/bin/kubelet", binary, 1)
		n.Others[binary] = "\x00v1.34.4\x00"
	}
	for name, c := range map[string]struct {
		installed, asked, flags string
		change                  nodeChange
		hasCondition            bool
	}{
		"the next release":      {"1.34", "next", pause, nil, true},
		"two releases ahead":    {"1.33", "1.35", pause, nil, true},
		"the installed release": {"1.35", "current", pause, nil, false},
		"an upgrade from 1.35":  {"1.35", "next", pause, nil, false},
		"another flag":          {"1.34", "next", "--acme", nil, false},
		"another file":          {"1.34", "next", "--v=2", inUnit, false},
		"minikube":              {"1.34", "next", pause, onMinikube, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, root := newFakeNode(t), t.TempDir()
			withoutState(n)
			n.Release = c.installed
			n.LaunchWithFlags(c.flags, "")
			if c.change != nil {
				c.change(n)
			}
			n.Write(root)
			line := "verify --root " + root + " --kubelet " + c.asked
			says(t, line, exitBad, " remove --")
			if c.hasCondition {
				says(t, line, exitBad, condition)
			} else {
				saysNot(t, line, "removes the flag")
			}
		})
	}
}

// controlPlaneBeforeUpgrade returns a node of kubeadm 1.34 with a pinned static pod. Kubelet 1.35 refuses one of its flags.
func controlPlaneBeforeUpgrade(t *testing.T) *fakenode.Node {
	n := pinnedControlPlane(t)
	n.Release = "1.34"
	recordRequests(n)
	others := n.Others
	n.LaunchWithFlags("--pod-infra-container-image=pause", "")
	maps.Copy(n.Others, others)
	return n
}

// kubeadm upgrade needs the control plane, and the check before the restart fails as long as the flag is there.
func TestKubeadmUpgradeComesBeforeStaticPodsStop(t *testing.T) {
	saysInOrder(t, "verify --kubelet next --root "+afterChange(t, controlPlaneBeforeUpgrade(t), "true"),
		"fix    if you use kubeadm upgrade, run it first, while the old kubelet is running", "move the manifest", "ckpt verify", "install kubelet 1.35")
}

// No later step gets the old kubelet running, so kubeadm upgrade cannot come first if that kubelet needs a repair.
func TestKubeadmUpgradeBesideAKubeletThatIsDown(t *testing.T) {
	const repairFirst, upgradeFirst = "skip the next steps, and repair the node for its installed release", "run it first"
	for title, c := range map[string]struct {
		state     string
		isDamaged bool
		want      string
	}{
		"failing":                      {"activating auto-restart", false, repairFirst},
		"stopped, with a damaged file": {"inactive dead", true, repairFirst},
		"only stopped":                 {"inactive dead", false, upgradeFirst},
	} {
		t.Run(title, func(t *testing.T) {
			n := controlPlaneBeforeUpgrade(t)
			if c.isDamaged {
				n.Files[fakenode.CPUFile] = nil
			}
			serviceNode(t, c.state, func(usual *fakenode.Node) { *usual = *n })
			saysInOrder(t, "verify --kubelet next --root host", "if you use kubeadm upgrade, "+c.want)
		})
	}
	n := controlPlaneBeforeUpgrade(t)
	n.Files[fakenode.CPUFile] = nil
	saysInOrder(t, "verify --kubelet next --root "+afterChange(t, n, "true"), upgradeFirst) // this kubelet still runs
}

// A second install would have no condition, so the operator would start the kubelet even after a bad answer.
func TestFailingKubeletIsInstalledOnce(t *testing.T) {
	withLoss := nodeWithUnit(t, "podsPerCore: -1") // the invalid setting keeps ckpt fix from rebuilding the file
	withLoss.Release = "1.34"
	delete(withLoss.Config, "cpuManagerPolicy")
	delete(withLoss.Files, fakenode.CPUFile)

	for title, n := range map[string]*fakenode.Node{"a pinned static pod": controlPlaneBeforeUpgrade(t), "an accepted loss": withLoss} {
		t.Run(title, func(t *testing.T) {
			serviceNode(t, "activating auto-restart", func(usual *fakenode.Node) { *usual = *n })
			const line = "verify --kubelet next --root host"
			saysInOrder(t, line, "systemctl stop", "ckpt verify", "the answer", "install kubelet 1.35 and restart it")
			saysNot(t, line, "and start it")
		})
	}
}
