package command

import (
	"maps"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// withExtraArgs puts arguments into an environment file that is neither the unit's first nor its last source.
func withExtraArgs(args string) func(*fakenode.Node) {
	return func(n *fakenode.Node) {
		n.LaunchWithFlags("--v=2", "")
		const unit = "usr/lib/systemd/system/kubelet.service"
		n.Others[unit] = strings.Replace(n.Others[unit], "$KUBELET_", "$EXTRA $KUBELET_", 1) + "EnvironmentFile=/etc/default/kubelet\n"
		n.Others["etc/default/kubelet"] = "EXTRA=" + args + "\n"
	}
}

func withClaims(release string, running bool) func(*fakenode.Node) {
	return func(n *fakenode.Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.Release = release
		n.Files[fakenode.AllocatedFile], n.Files["dra_manager_state"] = n.AllocatedState(), n.Recorded("dra/1.31/2claims")
		if running {
			n.StartContainers()
		}
	}
}

// withOldClaims is a node of 1.30 with claims of two pods. If drained, only a third pod still runs.
func withOldClaims(drained bool) func(*fakenode.Node) {
	return func(n *fakenode.Node) {
		n.UseFilesOf("1.36", "1.29/static-3pods")
		if drained {
			n.EditCPUState(func(st *kubelet.CPUState) {
				st.Entries, st.DefaultCPUSet = map[string]map[string]string{fakenode.DPDKPod: st.Entries[fakenode.DPDKPod]}, "0-7,9,11,13-15"
			})
		}
		n.StartContainers()
		n.Release, n.Config["featureGates"] = "1.30", fakenode.GatesOn("DynamicResourceAllocation")
		n.Files["dra_manager_state"] = n.Recorded("dra/1.30/1claim")
	}
}

func TestAdvice(t *testing.T) {
	const inDefaults, turnOn = "in /etc/default/kubelet correct or remove", "under featureGates set DynamicResourceAllocation: true\n"
	for _, test := range effort.Few(4, []struct {
		fakenode.Situation
		code int
		want string
	}{
		{fakenode.Situation{Title: "repair before a drain", Make: func(n *fakenode.Node) { n.StartContainers(); n.Files[fakenode.CPUFile] = nil },
			Args: "--set cpuManagerPolicy=none"}, exitBad, "could not write the files\n  then   kubectl drain"},
		{fakenode.Situation{Title: "edit before a drain", Make: func(n *fakenode.Node) { n.StartContainers(); n.Config["reservedSystemCPUs"] = "0-3" },
			Args: "--set memoryManagerPolicy=None"}, exitBad, "\"0-1\"\n  then   sudo ckpt verify --root "},
		{fakenode.Situation{Title: "whole cores", Make: func(n *fakenode.Node) { n.SMT, n.Config["reservedSystemCPUs"] = true, "1-3,14-15" }},
			exitBad, `set reservedSystemCPUs: "14-15"`},
		{fakenode.Situation{Title: "list of CPUs beside a cgroup", Make: func(n *fakenode.Node) { n.Config["kubeReservedCgroup"] = "/kube" }},
			exitBad, `in /var/lib/kubelet/config.yaml set kubeReservedCgroup: ""`},
		{fakenode.Situation{Title: "Bottlerocket's name", Make: func(n *fakenode.Node) {
			n.Config["cpuManagerPolicy"] = "none"
			generatedConfig("etc/kubernetes/kubelet/config", "etc/os-release", "ID=bottlerocket\n")(n)
		}}, exitBad, `set settings.kubernetes.cpu-manager-policy to "static"`},
		{fakenode.Situation{Title: "Bottlerocket's topology option", Make: func(n *fakenode.Node) {
			n.Config["topologyManagerPolicy"] = "best-effort"
			n.Config["topologyManagerPolicyOptions"] = map[string]string{"max-allowable-numa-nodes": "1"}
			generatedConfig("etc/kubernetes/kubelet/config", "etc/os-release", "ID=bottlerocket\n")(n)
		}}, exitBad, "set settings.kubernetes.topology-manager-policy-options.max-allowable-numa-nodes to 8 "},
		{fakenode.Situation{Title: "Talos with a policy in a flag", Make: func(n *fakenode.Node) {
			n.StartContainers()
			delete(n.Files, fakenode.CPUFile)
			launchByTalos("v1.15.0", true)(n)
		}}, exitBad, "fix    in the machine configuration (KubeletConfig or machine.kubelet, whichever it has) set cpuManagerPolicy: static\n  then   sudo ckpt fix"},
		{fakenode.Situation{Title: "rejection behind a loss", Make: func(n *fakenode.Node) {
			n.StartContainers()
			n.RemoveEndedContainers()
			delete(n.Files, fakenode.CPUFile)
			n.Config["topologyManagerPolicy"] = "single-numa-node"
		}}, exitBad, "set topologyManagerPolicy: "},
		{fakenode.Situation{Title: "loss behind damage", Make: func(n *fakenode.Node) {
			n.StartContainers()
			n.Files[fakenode.CPUFile], n.Files[fakenode.AllocatedFile] = nil, nil
		}, Args: "--set reservedSystemCPUs=0-3"}, exitBad, "set reservedSystemCPUs: 0-3\n  then    sudo ckpt fix --root"},
		{fakenode.Situation{Title: "hint with all flags", Make: func(n *fakenode.Node) { n.NoSys = true }, Args: "--strict --kubelet 1.36.2 --gates NodeSwap=true"},
			exitUndecided, "sudo ckpt verify --gates NodeSwap=true --kubelet 1.36.2 --strict\n"},
		{fakenode.Situation{Title: "bad value", Make: withExtraArgs("--max-pods=abc")}, exitBad, inDefaults},
		{fakenode.Situation{Title: "bad separate value", Make: withExtraArgs("--max-pods abc")}, exitBad, inDefaults},
		{fakenode.Situation{Title: "one dash", Make: withExtraArgs("-max-pods=9")}, exitBad, inDefaults},
		{fakenode.Situation{Title: "three dashes", Make: withExtraArgs("---max-pods=9")}, exitBad, inDefaults},
		{fakenode.Situation{Title: "comment", Make: withExtraArgs("--max-pods=9 # more")}, exitBad, inDefaults},
		{fakenode.Situation{Title: "misspelt flag", Make: withExtraArgs("--max-pod=9")}, exitBad, "in /etc/default/kubelet change --max-pod to --max-pods\n"},
		{fakenode.Situation{Title: "bad flag and damage", Make: func(n *fakenode.Node) { fakenode.EditCPUNumber(n); withExtraArgs("--foo")(n) }},
			exitBad, "its settings and its state files.\n  cause  flag --foo is unknown\n  cause  cpu_manager_state is corrupt: " +
				"in the file, the CPUs of container worker in pod prod/dpdk-7x changed from 8,10,12 to 8,10,13\n"},
		{fakenode.Situation{Title: "file behind a bad flag", Make: withExtraArgs("--foo"), Args: "/var/lib/kubelet/cpu_manager_state --kubelet 1.36"}, exitUndecided, " --kubelet 1.36\n"},
		{fakenode.Situation{Title: "misspelt signal", Make: func(n *fakenode.Node) { n.Config["evictionHard"] = map[string]string{"memory.availble": "100Mi"} }},
			exitBad, `"100Mi" is not valid.`},
		{fakenode.Situation{Title: "millibytes", Make: func(n *fakenode.Node) {
			delete(n.Config, "kubeReserved")
			n.Config["systemReserved"] = map[string]string{"memory": "1948m"}
		}}, exitBad, "under systemReserved set memory: 1948Mi\n"},
		{fakenode.Situation{Title: "no reservations", Make: func(n *fakenode.Node) {
			delete(n.Config, "kubeReserved")
			delete(n.Config, "reservedMemory")
			n.Config["evictionHard"] = map[string]string{"nodefs.available": "5%"}
		}}, exitBad, "1Gi}}]\n  then   in /var/lib/kubelet/config.yaml under systemReserved set memory: 2Gi\n"},
		{fakenode.Situation{Title: "setting under a flag", Make: withExtraArgs("--reserved-cpus=99"), Args: "--set reservedSystemCPUs=0-1"}, exitGood, "in /etc/default/kubelet set --reserved-cpus=0-1"},
		{fakenode.Situation{Title: "wrong flag as a setting", Make: withExtraArgs("--reserved-cpus=0"), Args: "--set reserved-cpus=99"}, exitBad, "fix    correct or leave out --set reserved-cpus=99\n  note   try --set reservedSystemCPUs=0"},
		{fakenode.Situation{Title: "setting another config", Make: withExtraArgs(""), Args: "--set config=/other"}, exitUsage, ""},
		{fakenode.Situation{Title: "setting other drop-ins", Make: withExtraArgs(""), Args: "--set config-dir=/other"}, exitUsage, ""},
		{fakenode.Situation{Title: "setting another root", Make: withExtraArgs(""), Args: "--set root-dir=/other"}, exitUsage, ""},
		{fakenode.Situation{Title: "swapped file", Make: func(n *fakenode.Node) { n.Files[fakenode.MemoryFile] = n.Recorded("cpu/1.29/static-3pods") }}, exitBad, "a valid cpu file"},
		{fakenode.Situation{Title: "rollback with claims", Make: withClaims("1.34", false), Args: "--kubelet 1.33"}, exitBad, turnOn},
		{fakenode.Situation{Title: "rolled back with claims", Make: withClaims("1.33", true)}, exitBad, turnOn},
		{fakenode.Situation{Title: "claims that may be stale", Make: withClaims("1.33", false)}, exitUndecided, "warning  the kubelet ignores the resource claims"},
		{fakenode.Situation{Title: "rollback with the gate", Make: withClaims("1.34", true), Args: "--kubelet 1.33 --set featureGates.DynamicResourceAllocation=true"}, exitGood, "pods keep their CPUs, memory and devices."},
		{fakenode.Situation{Title: "turning the gate off", Make: withClaims("1.34", false), Args: "--set featureGates.DynamicResourceAllocation=false"}, exitBad, "kubectl drain"},
		{fakenode.Situation{Title: "the same with --gates", Make: withClaims("1.34", false), Args: "--gates DynamicResourceAllocation=false"}, exitBad, "ignores the resource claims"},
		{fakenode.Situation{Title: "invalid pair as a setting", Make: withExtraArgs(""), Args: "--set system-reserved=memory=400MB"}, exitBad, "fix    correct or leave out --set system-reserved=memory=400MB\n"},
		{fakenode.Situation{Title: "reserved CPU that a copy cannot show", Make: func(n *fakenode.Node) { n.NoSys, n.Config["reservedSystemCPUs"] = true, "0-1,99" }},
			exitBad, "cpu_manager_state does not mention CPU 99."},
		{fakenode.Situation{Title: "question for the node", Make: func(n *fakenode.Node) { n.NoSys = true }, Args: "--kubelet 1.36 --set maxPods=9"},
			exitUndecided, "on the node: sudo ckpt verify --kubelet 1.36 --set maxPods=9\n"},
		{fakenode.Situation{Title: "rollback from a locked gate", Make: withClaims("1.37", false), Args: "--kubelet 1.33"}, exitBad, turnOn},
		{fakenode.Situation{Title: "no memory manager", Make: withClaims("1.34", false), Args: "--kubelet 1.31 --set featureGates.MemoryManager=false"}, exitBad, "without their NUMA affinity"},
		{fakenode.Situation{Title: "file refused as a consequence", Make: func(n *fakenode.Node) { withExtraArgs("--reserved-memory=0:memory=1Gi")(n) }, Args: "/var/lib/kubelet/memory_manager_state"},
			exitBad, "reservedMemory is 1Gi in total"},
		{fakenode.Situation{Title: "assigned twice by the file alone", Make: func(n *fakenode.Node) {
			n.StartContainers()
			fakenode.AssignCPUsTwice(n)
		}}, exitBad, "fix    sudo ckpt fix --root"},
		{fakenode.Situation{Title: "directory under running pods", Make: func(n *fakenode.Node) {
			n.StartContainers()
			delete(n.Files, fakenode.CPUFile)
			n.Files[fakenode.CPUFile+"/old"] = nil
		}}, exitBad, "move the directory away\n  then   sudo ckpt fix --root"},
		{fakenode.Situation{Title: "old claims of running pods", Make: withOldClaims(false), Args: "--kubelet 1.31"}, exitBad, "then   kubectl drain"},
		{fakenode.Situation{Title: "old claims after a drain", Make: withOldClaims(true), Args: "--kubelet 1.31"}, exitBad, "--kubelet 1.31 --allow-loss\n"},
		{fakenode.Situation{Title: "more CPUs reserved than there are", Make: func(n *fakenode.Node) { n.Config["reservedSystemCPUs"] = "0-99" }}, exitBad, `set reservedSystemCPUs: "0"`},
		{fakenode.Situation{Title: "all CPUs reserved", Make: func(n *fakenode.Node) { n.Config["reservedSystemCPUs"] = "0-15" }}, exitBad, `set reservedSystemCPUs: "0"`},
		{fakenode.Situation{Title: "shared pool strictly reserved", Make: func(n *fakenode.Node) {
			n.Config["reservedSystemCPUs"], n.Config["cpuManagerPolicyOptions"] = "0-1,9,11,13-15", map[string]string{"strict-cpu-reservation": "true"}
		}}, exitBad, `set reservedSystemCPUs: "0"`},
		{fakenode.Situation{Title: "strict reservation after a drain", Make: func(*fakenode.Node) {}, Args: "--set reservedSystemCPUs=0-3 --set cpuManagerPolicyOptions.strict-cpu-reservation=true"},
			exitBad, "\n  then   sudo ckpt fix --root"},
		{fakenode.Situation{Title: "more memory for the kubelet", Make: func(*fakenode.Node) {}, Args: "--set kubeReserved.memory=3Gi"}, exitBad, "under kubeReserved set memory: 3Gi\n"},
		{fakenode.Situation{Title: "policy off in the wrong case", Make: func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "None" }},
			exitBad, "to none\n  fix    undo the change: in /var/lib/kubelet/config.yaml set cpuManagerPolicy: static\n  note "},
		{fakenode.Situation{Title: "the same with an empty file", Make: func(n *fakenode.Node) {
			fakenode.WithoutPolicy(fakenode.CPUFile, true)(n)
			n.Config["cpuManagerPolicy"] = "None"
		}},
			exitBad, "in /var/lib/kubelet/config.yaml set cpuManagerPolicy: static\n  then   sudo ckpt fix --root"},
		{fakenode.Situation{Title: "misspelt policy hides a missing file", Make: func(n *fakenode.Node) {
			fakenode.WithoutPolicy(fakenode.CPUFile, false)(n)
			n.Config["cpuManagerPolicy"] = "Static"
		}},
			exitBad, "set cpuManagerPolicy: static\n  then   sudo ckpt fix --root"},
		{fakenode.Situation{Title: "missing directory of drop-ins", Make: withExtraArgs("--config-dir=/nope")}, exitBad, "then   correct /nope\n"},
		{fakenode.Situation{Title: "pods without directories", Make: func(n *fakenode.Node) {
			n.StartContainers()
			maps.DeleteFunc(n.Others, func(name, _ string) bool { return strings.HasPrefix(name, "var/lib/kubelet/pods/") })
		}}, exitUndecided, "warning  no running pod has a directory in /var/lib/kubelet"},
		{fakenode.Situation{Title: "drop-in without kind", Make: func(n *fakenode.Node) {
			n.LaunchWithFlags("", "")
			n.Others["etc/kubelet.d/10.conf"] = "maxPods: 9\n"
		}}, exitBad, "in /etc/kubelet.d/10.conf set apiVersion"},
		{fakenode.Situation{Title: "moved root directory", Make: func(n *fakenode.Node) {
			n.StartContainers()
			own := n.Others
			n.LaunchWithFlags("--root-dir=/data", "")
			maps.Copy(n.Others, own)
		}}, exitUndecided, "next   set --root-dir back to /var/lib/kubelet"},
		{fakenode.Situation{Title: "file that is not read", Make: func(n *fakenode.Node) { n.Files["dra_manager_state"] = nil }, Args: "/var/lib/kubelet/dra_manager_state --kubelet 1.33"},
			exitGood, "will not read dra_manager_state"},
	}) {
		t.Run(test.Title, func(t *testing.T) {
			t.Parallel()
			if code, out, errs := run(0, nil, test.CommandLine(test.Tree(t, runCkpt), "verify")...); code != test.code || !strings.Contains(out, test.want) {
				t.Errorf("exit code %d, want %d and %q:\n%s%s", code, test.code, test.want, out, errs)
			}
		})
	}
}

func TestMisspeltFieldIsNamedBeforeLoss(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) {
		delete(n.Config, "cpuManagerPolicy")
		n.Config["cpuManagerPolcy"], n.Files[fakenode.CPUFile] = "static", nil
	}}.Tree(t, runCkpt)
	for _, command := range [][]string{{"verify"}, {"fix", "--allow-loss", "--dry-run"}} {
		if _, out, errs := run(0, nil, append(command, "--root", dir)...); !strings.Contains(out, "may avoid this loss") {
			t.Errorf("%s prints\n%s%swant a note that the loss may be avoided", command, out, errs)
		}
	}
}

// No file on the node has a refused setting, and nobody is told to put it there.
func TestRefusedSettingIsCorrectedInTheQuestion(t *testing.T) {
	dir := fakenode.Situation{Make: withExtraArgs("")}.Tree(t, runCkpt)
	for _, setting := range effort.Few(1, []string{"cpuManagerPolicy=foo", "cpu-manager-policy=foo", "reservedSystemCPUs=x", "featureGates.Foo=true", "feature-gates=Foo=true",
		"kubeReserved.memory=x", "systemReserved.memory=999Gi", "cpuManagerPolicyOptions.foo=true", "max-pods=x", "maxPods=x"}) {
		code, out, errs := run(0, nil, "verify", "--root", dir, "--set", setting)
		if code != exitBad || !strings.Contains(out, "\n  fix    correct or leave out --set "+setting+"\n") {
			t.Errorf("%s: exit code %d: %s%s", setting, code, out, errs)
		}
	}
	// A value that would do is suggested for the question too, since the node may have it already.
	for setting, value := range map[string]string{"reservedSystemCPUs=99": "reservedSystemCPUs=0", "reservedSystemCPUs=null": "reservedSystemCPUs=0",
		"cpuManagerPolicy=Static": "cpuManagerPolicy=static"} {
		want := "\n  fix    correct or leave out --set " + setting + "\n  note   try --set " + value + "\n"
		if code, out, errs := run(0, nil, "verify", "--root", dir, "--set", setting); code != exitBad || !strings.HasSuffix(out, want) {
			t.Errorf("%s: exit code %d: %s%s, want 1 and %q", setting, code, out, errs, want)
		}
	}
	// The node's own fault is not blamed on a good setting.
	dir = fakenode.Situation{Make: func(n *fakenode.Node) { n.Config["featureGates"] = fakenode.GatesOn("Foo") }}.Tree(t, runCkpt)
	if _, out, _ := run(0, nil, "verify", "--root", dir, "--set", "featureGates.NodeSwap=true"); !strings.Contains(out, "under featureGates remove Foo\n") {
		t.Error(out)
	}
}

// The command that is to be pasted is about the node that was asked about.
func TestFixNamesTheRoot(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.MemoryKiB[1] -= 4
	n.Write(dir)
	for _, args := range [][]string{{"--root", dir}, {"--root", "/", dir}, {dir}} {
		_, out, _ := run(0, nil, append([]string{"verify"}, args...)...)
		if want := "  fix    sudo ckpt fix --root " + dir + "\n"; !strings.HasSuffix(out, want) {
			t.Errorf("verify %q says\n%swant it to end with\n%s", args, out, want)
		}
	}
}

func TestSettingThatTheNodeHasIsNoEdit(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) { n.Config["serializeImagePulls"] = false }}.Tree(t, runCkpt)
	_, out, _ := runCkpt("verify", "--root", dir, "--set", "cpuManagerPolicy=none", "--set", "reservedSystemCPUs=0-1",
		"--set", "serializeImagePulls=false", "--set", "topologyManagerPolicy=none", "--set", "maxPods=200")
	if strings.Count(out, "config.yaml set ") != 2 || !strings.Contains(out, "set maxPods: 200\n") {
		t.Errorf("verify says\n%swant edits of cpuManagerPolicy and maxPods only", out)
	}
}

func TestTypographyDoesNotChangeReservedCPUs(t *testing.T) {
	for typed, meant := range map[string]string{"“1”": "1", "0–1": "0-1"} {
		dir := fakenode.Situation{Make: func(n *fakenode.Node) { n.Config["reservedSystemCPUs"] = typed }}.Tree(t, runCkpt)
		if _, out, _ := runCkpt("verify", "--root", dir); !strings.Contains(out, `set reservedSystemCPUs: "`+meant+"\"\n") {
			t.Errorf("for %s, verify says\n%swant CPUs %s", typed, out, meant)
		}
	}
}
