package command

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A launcher is a program that makes up the kubelet's command line and a part of its configuration, such as k3s.
type launcher struct {
	// flags are the operator's own by name, and writeFlags puts them into flagPlace, which advice has to name.
	flags      map[string]string
	flagPlace  string
	writeFlags func(args []string)
	// hiddenArgs is the kubelet's command line if no file of the node shows it.
	hiddenArgs []string
	// configFile gets the fields for which advice names configPlace, and no file.
	configFile, configPlace string
	// process has the files in /proc that exist while the kubelet runs.
	process map[string]string
	// takesWholeFlags is set if an operator has to replace a flag's whole value, as the step prints it.
	takesWholeFlags bool
	// isTalos is set for Talos, and isEdited once an edit has made it write configFile again.
	isTalos, isEdited bool
}

// newLauncher moves a node's configuration into a file. With inFlags, the CPU manager's settings become flags.
func newLauncher(n *fakenode.Node, file string, inFlags bool) *launcher {
	l := &launcher{flags: map[string]string{}, configFile: file}
	for field, flag := range map[string]string{"cpuManagerPolicy": "--cpu-manager-policy", "reservedSystemCPUs": "--reserved-cpus"} {
		if value, set := n.Config[field]; set && inFlags {
			l.flags[flag] = fmt.Sprint(value)
			delete(n.Config, field)
		}
	}
	if n.Others == nil {
		n.Others = map[string]string{}
	}
	n.Others[file], n.Config = toJSON(n.Config), nil
	return l
}

func toJSON(value any) string {
	blob, _ := json.Marshal(value) // of maps, lists and strings
	return string(blob)
}

// applyFlags writes the flags, and returns l.
func (l *launcher) applyFlags() *launcher {
	var args []string
	for _, flag := range slices.Sorted(maps.Keys(l.flags)) {
		args = append(args, flag+"="+l.flags[flag])
	}
	l.writeFlags(args)
	return l
}

// editFlag sets or removes a flag, or one pair in its value.
func (l *launcher) editFlag(a assess.Action) {
	if printed := regexp.MustCompile(" set " + a.Flag + `=(\S*)`).FindStringSubmatch(a.Text); l.takesWholeFlags && printed != nil {
		l.flags[a.Flag] = printed[1]
		l.applyFlags()
		return
	}
	var parts []string
	_, key, isPair := strings.Cut(a.Field, ".")
	if isPair {
		parts = slices.DeleteFunc(strings.Split(l.flags[a.Flag], ","), func(pair string) bool {
			return pair == "" || strings.HasPrefix(pair, key+"=") || strings.HasPrefix(pair, key+"<")
		})
	}
	switch {
	case a.Kind != assess.SetConfig:
	case isPair:
		parts = append(parts, config.FlagPair(a.Flag, key, a.Value))
	default:
		parts = []string{config.FlagValue(a.Flag, a.Value)}
	}
	l.flags[a.Flag] = strings.Join(parts, ",")
	if len(parts) == 0 {
		delete(l.flags, a.Flag)
	}
	l.applyFlags()
}

// launchByK3s has k3s run the kubelet. Its settings are in a drop-in, or in kubelet-arg and a file that this names.
func launchByK3s(inFlags bool) distribution {
	const settings, dropIns = "etc/rancher/k3s/config.yaml", "var/lib/rancher/k3s/agent/etc/kubelet.conf.d"
	const header = `{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}`
	return func(n *fakenode.Node) *launcher {
		hasDropIns := kubelet.Span{From: "1.32"}.Has(n.Release)
		var l *launcher
		if inFlags || !hasDropIns {
			l = newLauncher(n, "etc/kubelet.yaml", inFlags)
			l.flags["--config"] = "/etc/kubelet.yaml"
		} else {
			l = newLauncher(n, dropIns+"/50-site.conf", false)
		}
		if hasDropIns {
			l.configFile, l.configPlace = dropIns+"/90-own.conf", "a drop-in of your own in /"+dropIns
			n.Others[dropIns+"/00-k3s-defaults.conf"] = header
		}
		n.Others["etc/systemd/system/k3s-agent.service"] = "[Service]\nExecStart=/opt/k3s agent\n"
		n.Others["opt/k3s"] = "\x00v" + n.Release + ".2+k3s1\x00"
		l.flagPlace = "/" + settings
		l.writeFlags = func(args []string) { n.Others[settings] = toJSON(map[string]any{"kubelet-arg": args}) }
		return l.applyFlags()
	}
}

// launchByK0s has k0s run the kubelet, with a worker profile and --kubelet-extra-args.
func launchByK0s(inFlags bool) distribution {
	const unit = "etc/systemd/system/k0sworker.service"
	return func(n *fakenode.Node) *launcher {
		n.Config["kubeletCgroups"] = "/system.slice/containerd.service"
		l := newLauncher(n, "run/k0s/kubelet/config.yaml", inFlags)
		l.takesWholeFlags = true
		maps.Copy(n.Others, processFiles(60, 1, "k0sworker.service", "/opt/k0s worker"))
		l.process = processFiles(70, 60, "containerd.service", "/var/lib/k0s/bin/kubelet --root-dir=/var/lib/kubelet --config=/"+l.configFile)
		n.Others["opt/k0s"] = "\x00v" + n.Release + ".2+k0s.0\x00"
		l.flagPlace, l.configPlace = "/"+unit, "spec.workerProfiles"
		l.writeFlags = func(args []string) {
			n.Others[unit] = "[Service]\nExecStart=/opt/k0s worker --kubelet-root-dir=/var/lib/kubelet \"--kubelet-extra-args=" +
				strings.ReplaceAll(strings.Join(args, " "), "%", "%%") + "\"\n"
		}
		return l.applyFlags()
	}
}

// processFiles returns the files in /proc of a process that is in the cgroup of a service.
func processFiles(pid, parent int, service, line string) map[string]string {
	dir, argv := fmt.Sprint("proc/", pid, "/"), strings.Fields(line)
	name := path.Base(argv[0])
	return map[string]string{
		dir + "comm":    name + "\n",
		dir + "cmdline": strings.Join(argv, "\x00") + "\x00",
		dir + "cgroup":  "0::/system.slice/" + service + "\n",
		dir + "stat":    fmt.Sprintf("%d (%s) S %d", pid, name, parent) + strings.Repeat(" 0", 40),
	}
}

// launchByEKS has nodeadm generate the kubelet's configuration. It passes --config-dir only if the user data has fields.
func launchByEKS(hasConfigDir bool) distribution {
	const file = "etc/kubernetes/kubelet/config.json"
	return func(n *fakenode.Node) *launcher {
		generatedConfig(file, "etc/eks/kubelet/environment", "")(n)
		if hasConfigDir {
			n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/kubelet --config=/" + file + " --config-dir=/" + file + ".d\n"
			n.Others[file+".d/40-nodeadm.conf"] = emptyConfig
		}
		return nil
	}
}

const emptyConfig = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"

var launchByGKE = generatedConfig("home/kubernetes/kubelet-config.yaml", "etc/os-release", "ID=cos\n")

func launchByOpenShift(n *fakenode.Node) *launcher {
	n.Config["enableSystemLogQuery"] = true
	return generatedConfig("etc/kubernetes/kubelet.conf", "etc/os-release", "ID=rhcos\n")(n)
}

// launchByTalos has a release of Talos run the kubelet, with extraConfig and extraArgs.
func launchByTalos(release string, inFlags bool) distribution {
	const task, file = "run/containerd/io.containerd.runtime.v2.task/system/kubelet/", "etc/kubernetes/kubelet.yaml"
	return func(n *fakenode.Node) *launcher {
		l := newLauncher(n, file, inFlags)
		n.Others["etc/os-release"], n.Others[task+"rootfs/kubelet"] = "ID=talos\nVERSION_ID="+release, "\x00v"+n.Release+".2\x00"
		l.isTalos = true
		l.flagPlace, l.configPlace = "machine.kubelet", "machine.kubelet"
		l.writeFlags = func(args []string) {
			n.Others[task+"config.json"] = `{"process":{"args":` + toJSON(append([]string{"/kubelet", "--config=/" + file}, args...)) + `}}`
		}
		return l.applyFlags()
	}
}

// requirePlace fails unless an edit is advised in the place where it lasts.
func (o *operator) requirePlace(a assess.Action, place string) {
	if place == "" || !strings.Contains(a.Text, place) {
		o.T.Fatalf("the advice is %q, want it to name %q:\n%s", a.Text, place, &o.log)
	}
}

func parseYAML(t *testing.T, text string) (value any) {
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%q is not YAML: %v", text, err)
	}
	return value
}
