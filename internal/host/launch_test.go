package host

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// layer is a part of a node, by path. The content "-> TARGET" makes a link.
type layer map[string]string

const (
	leftOut    = "\x00left out"
	units      = "etc/systemd/system/"
	configHead = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
	pinning    = configHead + "cpuManagerPolicy: static\nreservedSystemCPUs: '1'\n"
	pinFlags   = "--cpu-manager-policy=static --reserved-cpus=1"
)

var booted = layer{"proc/1/comm": "init\n", "proc/self": "-> 1", "proc/uptime": "9000.0 1.0\n"}

func service(name string, lines ...string) layer {
	return layer{units + name + ".service": "[Service]\n" + strings.Join(lines, "\n")}
}

func enable(name string) layer {
	return layer{units + "multi-user.target.wants/" + name + ".service": "-> /" + units + name + ".service"}
}

func runs(cgroup, line string) layer {
	argv := strings.Fields(line)
	return layer{"proc/77/comm": filepath.Base(argv[0]) + "\n", "proc/77/cmdline": strings.Join(argv, "\x00") + "\x00", "proc/77/exe": "-> " + argv[0],
		"proc/77/cgroup": "0::/system.slice/" + cgroup + "\n", "proc/77/stat": "77 (x) S" + strings.Repeat(" 0", 40)}
}

// startedBy makes the process of runs a child of another program, which is in the cgroup of a service.
func startedBy(program, service string) layer {
	return layer{"proc/77/stat": "77 (x) S 66" + strings.Repeat(" 0", 39), "proc/66/comm": program + "\n", "proc/66/cgroup": "0::/system.slice/" + service + "\n"}
}

// k0sInScript is a running k0s worker that a script of the named service has started.
func k0sInScript(name, script string) []layer {
	return []layer{service(name, "ExecStart=/w"), {"w": "#!/bin/sh\n" + script, "opt/k0s": stamped("v1.34.3+k0s.0"), "run/k0s/kubelet/config.yaml": pinning},
		runs("containerd.service", "/var/lib/k0s/bin/kubelet --root-dir=/var/lib/k0s/kubelet --config=/run/k0s/kubelet/config.yaml"),
		startedBy("k0s", name+".service")}
}

func stamped(versions ...string) string { return "\x00" + strings.Join(versions, "\x00") + "\x00" }

// plantLayers makes a node with a kubelet 1.34 that pins CPUs by /etc/k.yaml, and with a
// config.yaml that does not count.
func plantLayers(t *testing.T, layers ...layer) string {
	t.Helper()
	state, err := kubelet.Encode(&kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-3"}, "1.34", nil)
	if err != nil {
		t.Fatal(err)
	}
	files := layer{"usr/bin/kubelet": stamped("v1.34.1"), "etc/k.yaml": pinning, "etc/hostname": "# set at install\nNode-1\n",
		"var/lib/kubelet/config.yaml": configHead + "topologyManagerPolicy: restricted\n", "var/lib/kubelet/cpu_manager_state": string(state)}
	for _, l := range layers {
		maps.Copy(files, l)
	}
	maps.DeleteFunc(files, func(_, text string) bool { return text == leftOut })
	root := plant(t, files)
	for name, text := range files {
		if target, ok := strings.CutPrefix(text, "-> "); ok {
			os.Remove(filepath.Join(root, name))
			if err := os.Symlink(target, filepath.Join(root, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	return root
}

func readLayers(t *testing.T, layers ...layer) *node.Snapshot {
	t.Helper()
	n, err := Read(t.Context(), Options{Root: plantLayers(t, layers...)})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

const k3sDropIns = "var/lib/rancher/k3s/agent/etc/kubelet.conf.d/"

var (
	plainUnit = service("kubelet", "ExecStart=/usr/bin/kubelet --config=/etc/k.yaml")
	k3sUnit   = service("k3s", "ExecStart=/opt/k3s server")
	k3sFiles  = layer{"opt/k3s": stamped("v1.7.1-k3s1", "v1.33.4+k3s1"), k3sDropIns + "00-k3s-defaults.conf": configHead}
	k3sPins   = layer{"etc/rancher/k3s/config.yaml": "kubelet-arg: [cpu-manager-policy=static, --reserved-cpus=1]"}
)

// Each node pins CPUs. The table has the release, service, state directory, and the file with the policy.
func TestLaunch(t *testing.T) {
	const plain = "1.34 kubelet.service /var/lib/kubelet /etc/k.yaml"
	starts := func(line string) layer { return service("kubelet", "ExecStart="+line) }
	for name, tt := range map[string]struct {
		layers []layer
		want   string
	}{
		"comment in a continued line": {[]layer{starts("kubelet \\\n# --v=4 \\\n --config /etc/k.yaml --hostname-override=%H")}, plain},
		"relative path":               {[]layer{service("kubelet", "WorkingDirectory=/etc", "ExecStart=/usr/bin/kubelet --config k.yaml")}, plain},
		"value of several lines": {[]layer{service("kubelet", "EnvironmentFile=/e", "EnvironmentFile=-/absent", "ExecStart=/usr/bin/kubelet $A $B"),
			{"e": "A=\"--root-dir=/data \\\n" + pinFlags + "\n\""}}, "1.34 kubelet.service /data /e"},
		"drop-ins behind an absolute link": {[]layer{starts("/usr/bin/kubelet --config-dir=/etc/k/d"), {"etc/k": "-> /data", "data/d/1.conf": pinning}},
			"1.34 kubelet.service /var/lib/kubelet /etc/k/d/1.conf"},
		"transparent wrappers": {[]layer{starts("/usr/bin/systemd-cat -t kubelet /usr/bin/taskset -c 0 kubelet --config=/etc/k.yaml")}, plain},
		"sh -c":                {[]layer{starts("/bin/sh -ec 'exec /usr/bin/kubelet --config=/etc/k.yaml >/log 2>&1'")}, plain},
		"script that adds flags": {[]layer{starts("/w /usr/bin/kubelet"), {"w": "#!/bin/bash\n. /e\nexec \"$@\" $A", "e": "A='" + pinFlags + "'"}},
			"1.34 kubelet.service /var/lib/kubelet /e"},
		"OpenShift": {[]layer{starts("/w /usr/bin/kubelet --config=/etc/k.yaml"), {"etc/os-release": `ID="rhcos"`, "etc/k.yaml": pinning + "featureGates: {GatewayAPI: true}",
			"w": "#!/bin/sh\nif test -x /bin/kubensenter; then exec /bin/kubensenter \"$@\"; fi\nexec \"$@\""}}, plain},
		"GKE":                                   {[]layer{starts("/usr/bin/kubelet --pod-sysctls a=1 --config=/etc/k.yaml"), {"home/kubernetes/kubelet-config.yaml": ""}}, plain},
		"flag that the running kubelet accepts": {[]layer{starts("/usr/bin/kubelet --own --config=/etc/k.yaml"), runs("kubelet.service", "/usr/bin/kubelet --own")}, plain},
		"unit of another name": {[]layer{service("agent", "ExecStart=/usr/bin/kubelet --config=/etc/k.yaml"), runs("agent.service", "/usr/bin/kubelet")},
			"1.34 agent.service /var/lib/kubelet /etc/k.yaml"},
		"the same, stopped":        {[]layer{service("agent", "ExecStart=/usr/bin/kubelet --config=/etc/k.yaml"), enable("agent")}, "1.34 agent.service /var/lib/kubelet /etc/k.yaml"},
		"process alone":            {[]layer{runs("x.scope", "/usr/bin/kubelet --config=/etc/k.yaml")}, "1.34  /var/lib/kubelet /etc/k.yaml"},
		"kubelet of a nested node": {[]layer{plainUnit, runs("x.scope", "/usr/bin/kubelet"), {"proc/1/ns/pid": "-> pid:[1]", "proc/77/ns/pid": "-> pid:[2]"}}, plain},
		"OpenRC": {[]layer{{"etc/init.d/kubelet": "#!/sbin/openrc-run\ncommand=/usr/bin/kubelet\ndepend() {\n need net\n}", "etc/conf.d/kubelet": `command_args="` + pinFlags + `"`}},
			"1.34  /var/lib/kubelet /etc/conf.d/kubelet"},
		"k3s beside a disabled kubelet": {[]layer{plainUnit, k3sUnit, enable("k3s"), k3sFiles, k3sPins}, "1.33 k3s.service /var/lib/kubelet /etc/rancher/k3s/config.yaml"},
		"k3s on OpenRC": {[]layer{k3sFiles, k3sPins, {"etc/init.d/k3s": "#!/sbin/openrc-run\ncommand=/opt/k3s\ncommand_args=\"agent \\\n '--kubelet-arg' 'root-dir=/d'\n >>/log 2>&1\"\n" +
			"if [ -f /absent ]; then . /absent; fi"}}, "1.33  /d /etc/rancher/k3s/config.yaml"},
		"k3s with drop-ins": {[]layer{k3sUnit, k3sFiles, {"etc/rancher/k3s/config.yaml": "kubelet-arg: root-dir=/replaced", "etc/rancher/k3s/config.yaml.d/1.yaml": "kubelet-arg: [reserved-cpus=1]",
			"etc/rancher/k3s/config.yaml.d/2.yml": "kubelet-arg+: cpu-manager-policy=static"}}, "1.33 k3s.service /var/lib/kubelet /etc/rancher/k3s/config.yaml.d/2.yml"},
		"k3s with an outdated copy": {[]layer{service("k3s", "ExecStart=/opt/k3s agent --kubelet-arg config=/etc/k.yaml"), k3sFiles,
			{k3sDropIns + "10-cli-config.conf": configHead + "topologyManagerPolicy: restricted"}}, "1.33 k3s.service /var/lib/kubelet /etc/k.yaml"},
		"k3s before drop-ins": {[]layer{k3sUnit, k3sPins, {"opt/k3s": stamped("v1.30.4+k3s1")}}, "1.30 k3s.service /var/lib/kubelet /etc/rancher/k3s/config.yaml"},
		"RKE2 after an upgrade": {[]layer{service("rke2-server", "ExecStart=/opt/rke2 server"), service("rke2-agent", "ExecStart=/opt/rke2 agent"), enable("rke2-server"),
			{"opt/rke2": stamped("v1.33.1+rke2r1"), "d/bin/kubelet": stamped("v1.32.1+rke2r1"), "etc/rancher/rke2/config.yaml": "data-dir: /d\nkubelet-arg: config-dir=/own",
				"d/agent/etc/kubelet.conf.d/00-rke2-defaults.conf": configHead, "own/1.conf": pinning}}, "1.33 rke2-server.service /var/lib/kubelet /own/1.conf"},
		"k0s": {[]layer{service("k0scontroller", `ExecStart=/opt/k0s controller --single=true --kubelet-extra-args=`+strings.ReplaceAll(pinFlags, " ", `\x20`)),
			{"opt/k0s": stamped("v1.33.4+k0s.0"), "run/k0s/kubelet/config.yaml": configHead}}, "1.33 k0scontroller.service /var/lib/k0s/kubelet /" + units + "k0scontroller.service"},
		"k0s, in the cgroup of the host's containerd": {[]layer{service("k0sworker", "ExecStart=/opt/k0s worker --kubelet-root-dir=/var/lib/kubelet"),
			{"opt/k0s": stamped("v1.34.3+k0s.0"), "run/k0s/kubelet/config.yaml": pinning}, service("containerd", "ExecStart=/usr/bin/containerd"), enable("containerd"),
			runs("containerd.service", "/var/lib/k0s/bin/kubelet --root-dir=/var/lib/kubelet --config=/run/k0s/kubelet/config.yaml"), startedBy("k0s", "k0sworker.service")},
			"1.34 k0sworker.service /var/lib/kubelet /run/k0s/kubelet/config.yaml"},
		"k0s in rc.local":   {k0sInScript("rc-local", "/opt/database --daemon\n/opt/k0s worker"), "1.34  /var/lib/k0s/kubelet /run/k0s/kubelet/config.yaml"},
		"k0s beside a job":  {k0sInScript("boot", "/opt/database &\nexec /opt/k0s worker"), "1.34  /var/lib/k0s/kubelet /run/k0s/kubelet/config.yaml"},
		"k0s's own wrapper": {k0sInScript("k0scontroller", "swapoff -a 2>&1 && exec /opt/k0s worker"), "1.34 k0scontroller.service /var/lib/k0s/kubelet /run/k0s/kubelet/config.yaml"},
		"k0s in a unit of another name": {append(k0sInScript("agent", ""), service("agent", "ExecStart=/opt/k0s worker")),
			"1.34 agent.service /var/lib/k0s/kubelet /run/k0s/kubelet/config.yaml"},
		"k0s on OpenRC": {[]layer{{"opt/k0s": stamped("v1.34.3+k0s.0"), "run/k0s/kubelet/config.yaml": pinning,
			"etc/init.d/k0sworker": "#!/sbin/openrc-run\ncommand=/opt/k0s\ncommand_args=\"'worker' \"\n: \"${rc_ulimit=-n 1024}\"\n"}},
			"1.34  /var/lib/k0s/kubelet /run/k0s/kubelet/config.yaml"},
		"started by hand from a service": {[]layer{plainUnit, runs("x.scope", "/usr/bin/kubelet --config=/etc/k.yaml"), startedBy("bash", "ssh.service")}, plain},
		"MicroK8s": {[]layer{service("snap.microk8s.daemon-kubelite", "ExecStart=/usr/bin/snap run microk8s.daemon-kubelite"), {"snap/microk8s/current/kubelite": stamped("v1.32.0"),
			"var/snap/microk8s/current/args/kubelet": "# c\n--root-dir=${SNAP_COMMON}/k\n--eviction-hard=\"memory.available<1Mi\"\n" + pinFlags}},
			"1.32 snap.microk8s.daemon-kubelite.service /var/snap/microk8s/common/k /var/snap/microk8s/current/args/kubelet"},
		"Canonical Kubernetes": {[]layer{service("snap.k8s.kubelet", "ExecStart=/usr/bin/snap run k8s.kubelet"),
			{"snap/k8s/current/bin/kubelet": stamped("v1.32.0"), "var/snap/k8s/common/args/kubelet": `--config="/etc/k.yaml"`}}, "1.32 snap.k8s.kubelet.service /var/lib/kubelet /etc/k.yaml"},
		"Talos": {[]layer{{"etc/os-release": "ID=talos", "run/containerd/io.containerd.runtime.v2.task/system/kubelet/rootfs/kubelet": stamped("v1.35.0"),
			"run/containerd/io.containerd.runtime.v2.task/system/kubelet/config.json": `{"process":{"args":["/kubelet","--config=/etc/k.yaml"]}}`}}, "1.35  /var/lib/kubelet /etc/k.yaml"},
	} {
		n := readLayers(t, append(tt.layers, booted)...)
		if g := n.Gaps.Find(gap.Config, gap.Model, gap.Release); g != nil {
			t.Errorf("%s: got the gap %v, want none", name, g.Err)
			continue
		}
		place := n.Source.Place("cpuManagerPolicy")
		if place.Flag != "" {
			place.File = n.FlagFile(place.Flag)
		}
		if got := strings.Join([]string{n.Kubelet.Release, n.Service, n.Dir, place.File}, " "); got != tt.want || n.Name != "node-1" {
			t.Errorf("%s: node %q has %q, want %q", name, n.Name, got, tt.want)
		}
		if c := n.Config.In(n.Kubelet.Release); c.CPUManagerPolicy != "static" || c.ReservedSystemCPUs != "1" || c.TopologyManagerPolicy != "none" || c.Refusals != nil {
			t.Errorf("%s: the configuration is %+v", name, c)
		}
	}
}

func TestLaunchGaps(t *testing.T) {
	const unit, dropIn = "usr/lib/systemd/system/kubelet.service", "usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf"
	wrapped := service("kubelet", "ExecStart=/w /usr/bin/kubelet --config=/etc/k.yaml")
	for name, tt := range map[string]struct {
		layers []layer
		part   gap.Part
		says   string
	}{
		"no unit":                   {[]layer{kubeadm, {unit: leftOut}}, gap.Config, "unit file of kubelet.service is missing"},
		"no drop-in":                {[]layer{kubeadm, {dropIn: leftOut}}, gap.Config, "no flags"},
		"neither":                   {[]layer{kubeadm, {unit: leftOut, dropIn: leftOut}}, gap.Config, "no service"},
		"only the link":             {[]layer{enable("kubelet")}, gap.Config, "missing"},
		"no kubeadm-flags.env":      {[]layer{kubeadm, {"var/lib/kubelet/kubeadm-flags.env": leftOut}}, gap.Config, "kubeadm-flags.env is missing"},
		"policy set nowhere":        {[]layer{kubeadm, {"etc/kubelet.yaml": configHead}}, gap.Config, "may be set in /etc/default/kubelet"},
		"no configuration":          {[]layer{kubeadm, {"etc/kubelet.yaml": leftOut}}, gap.Config, "/etc/kubelet.yaml"},
		"no binary":                 {[]layer{kubeadm, {"usr/bin/kubelet": leftOut, "opt/bin/kubelet": stamped("v1.30.0")}}, gap.Release, "/usr/bin/kubelet is missing"},
		"unreadable variables":      {[]layer{kubeadm, booted, {"etc/default/kubelet": "-> kubelet"}}, gap.Config, "/etc/default/kubelet"},
		"required variables":        {[]layer{service("kubelet", "EnvironmentFile=/e", "ExecStart=/usr/bin/kubelet"), booted}, gap.Config, "/e is missing"},
		"two commands":              {[]layer{kubeadm, {dropIn: "[Service]\nExecStart=/usr/bin/kubelet --v=2"}}, gap.Config, "2 ExecStart"},
		"unknown wrapper":           {[]layer{wrapped, booted}, gap.Config, "runs /w"},
		"computed flags":            {[]layer{wrapped, {"w": "#!/bin/sh\nexec \"$@\" $(cat /flags)"}}, gap.Config, "runs /w"},
		"branches that differ":      {[]layer{wrapped, {"w": "#!/bin/sh\nt && exec \"$@\" --v=2\nexec \"$@\""}}, gap.Config, "runs /w"},
		"recursive wrapper":         {[]layer{wrapped, {"w": "#!/bin/sh\n/w; /w; \"$@\""}}, gap.Config, "32 wrappers and scripts"},
		"container":                 {[]layer{service("kubelet", "ExecStart=/bin/docker run image kubelet")}, gap.Release, "binary was not found"},
		"PATH with a default":       {[]layer{wrapped, {"w": "#!/bin/sh\n: \"${PATH:=/usr/bin}\"\nexec kubelet --config=/etc/k.yaml"}}, gap.Config, "runs /w"},
		"binary that may be unused": {[]layer{booted}, gap.Release, "nothing shows"},
		"flag without its variable": {[]layer{service("kubelet", "ExecStart=/usr/bin/kubelet --v=${V}")}, gap.Config, "value of a flag"},
		"empty --config-dir":        {[]layer{service("kubelet", "ExecStart=/usr/bin/kubelet --config-dir=/etc")}, gap.Config, "a drop-in in /etc"},
		"two services":              {[]layer{plainUnit, k3sUnit, k3sFiles}, gap.Config, "both"},
		"another kubelet runs":      {[]layer{plainUnit, runs("x.scope", "/usr/bin/kubelet --config=/other")}, gap.Config, "a different --config"},
		"flags of a past start":     {[]layer{runs("x.scope", "/usr/bin/kubelet "+pinFlags)}, gap.Config, "last start"},
		"unknown init system":       {[]layer{booted}, gap.Config, "no service"},
		"k3s without its file":      {[]layer{k3sUnit, k3sFiles}, gap.Config, "/etc/rancher/k3s/config.yaml"},
		"misspelt flag of k3s":      {[]layer{service("k3s", "ExecStart=/opt/k3s server --kubelet-args=v=2"), k3sFiles, k3sPins}, gap.Config, "--kubelet-args"},
		"edited defaults of k3s":    {[]layer{k3sUnit, k3sFiles, k3sPins, {k3sDropIns + "00-k3s-defaults.conf": pinning}}, gap.Config, "overwrites"},
		"k0s after a reboot":        {[]layer{service("k0sworker", "ExecStart=/opt/k0s worker"), booted}, gap.Config, "/run/k0s"},
		"older":                     {[]layer{plainUnit, {"usr/bin/kubelet": stamped("v1.9.0")}}, gap.Model, "older"},
		"newer":                     {[]layer{plainUnit, {"usr/bin/kubelet": stamped("v1.99.0")}}, gap.Model, "newer"},
		"Windows":                   {[]layer{{"var/lib/kubelet/config.yaml": configHead + "containerRuntimeEndpoint: npipe:////./pipe/c"}}, gap.Model, "Windows"},
		"gate of a vendor":          {[]layer{plainUnit, {"usr/bin/kubelet": stamped("v1.34.1-acme.1"), "etc/k.yaml": pinning + "featureGates: {Acme: true}"}}, gap.Model, "gate Acme"},
	} {
		n := readLayers(t, tt.layers...)
		if g := n.Gaps.Find(tt.part); g == nil || !strings.Contains(g.Err.Error(), tt.says) {
			t.Errorf("%s: gaps %v, want one of the %s with %q", name, n.Gaps, tt.part, tt.says)
		}
	}
	if g := readLayers(t, kubeadm).FilesOnlyGap(); g != nil {
		t.Errorf("a copy that rightly lacks /etc/default/kubelet: %v", g.Err)
	}
}

func TestDeletedAtStart(t *testing.T) {
	for hook, want := range map[string]string{
		"ExecStartPre=-/bin/rm -f /var/lib/kubelet/cpu_manager_state":                  "cpu always",
		"ExecStopPost=/bin/bash -c 'rm /var/lib/kubelet/{cpu,memory}_*_state || true'": "cpu always memory always",
		"ExecStartPre=/bin/mv /var/lib/kubelet/cpu_manager_state /tmp":                 "cpu always",
		"ExecStartPre=/clean": "cpu maybe",
		"ExecStartPre=/bin/sh -c 'cd /var/lib/kubelet; rm cpu_manager_state'":                      "cpu maybe",
		"ExecStartPre=/bin/find /var/lib/kubelet -name cpu_* -delete":                              "cpu maybe",
		"ExecStartPre=/bin/find /var/lib/kubelet/device-plugins -type f -delete":                   "kubelet_internal_checkpoint maybe",
		"ExecStartPre=/bin/find /var/lib/kubelet/device-plugins ! -name *.sock -exec /bin/rm {} +": "kubelet_internal_checkpoint maybe",
		"ExecStartPre=/bin/find /var/lib/kubelet -name cpu_* -delete -o -name *.tmp -delete":       "cpu maybe",
		"ExecStartPre=/bin/find /var/lib/kubelet -type s -delete":                                  "",
		"ExecStartPre=/bin/mv /var/lib/kubelet/device-plugins /tmp":                                "kubelet_internal_checkpoint always",
		"ExecStartPre=/bin/rm -rf /var/lib/kubelet/pods":                                           "",
		"ExecStartPre=/bin/rm -rf /var/lib/kubelet": "dra always cpu always memory always kubelet_internal_checkpoint always " +
			"pod_status always allocated_pods_state always actuated_pods_state always",
		"ExecStartPre=/bin/sh -c 'rm -rf $$(mktemp -d)/*'":                              "",
		"ExecStartPre=/bin/sh -c 'D=$$(mktemp -d); rm -rf $$D/*'":                       "",
		"ExecStartPre=/bin/rm -f /var/lib/kubelet/*_state /elsewhere/cpu_manager_state": "",
		"ExecStartPre=/bin/cp /var/lib/kubelet/cpu_manager_state /tmp":                  "",
		"ExecStartPre=-/bin/systemctl start ckpt-boot.service":                          "",
	} {
		n := readLayers(t, plainUnit, layer{units + "kubelet.service.d/1.conf": "[Service]\n" + hook,
			"clean": "#!/bin/sh\nF=/var/lib/kubelet/cpu_manager_state\nif grep -q none $F; then\n rm $F\nfi"})
		if got := deletionsOf(n); got != want || n.FilesOnlyGap() != nil {
			t.Errorf("%s deletes %q, want %q; gaps %v", hook, got, want, n.Gaps)
		}
	}
}

func TestDeletedByFind(t *testing.T) {
	for args, want := range map[string]string{
		"( -name cpu_* ) -delete":                          "cpu maybe",
		"( -name *.tmp -o -mtime +1 ) -delete":             "* maybe",
		"-name x -or -type f -delete":                      "* maybe",
		"-type s -print , -name cpu_* -delete":             "cpu maybe",
		"-type s -delete -o -name cpu_* -delete":           "cpu maybe",
		"-delete -name *.tmp":                              "* maybe",
		"( -name *.tmp -o -name cpu_* ) -type f -delete":   "cpu maybe",
		"( -name *.tmp -o -name *.log ) -delete":           "",
		"-name *.tmp ( -mtime +1 -o -empty ) -delete":      "",
		"-path ./pods -prune -o -name *.tmp -exec rm {} +": "",
		"! -name *.sock -delete":                           "* maybe",
		"-O2 -D stat /var/lib -name cpu_* -delete":         "cpu maybe",
		"-O2 -D stat /var/log -name cpu_* -delete":         "",
	} {
		n := readLayers(t, plainUnit, layer{units + "kubelet.service.d/1.conf": "[Service]\nWorkingDirectory=/var/lib/kubelet\n" +
			"ExecStartPre=/opt/find " + args})
		if got := deletionsOf(n); got != want {
			t.Errorf("find %s deletes %q, want %q", args, got, want)
		}
	}
}

// A script either deletes the named files, may delete any ("*"), or leaves the state files alone.
func TestDeletedByScript(t *testing.T) {
	const anyFile = "* maybe"
	others := layer{
		"opt/library":    "discard() {\n rm -f \"$1\"\n}",
		"opt/clean.py":   "import os, sys\nos.remove(sys.argv[1])",
		"opt/clean":      "#!/usr/bin/perl\nunlink @ARGV;",
		"opt/label.py":   "print('ready')",
		"usr/bin/rehash": "#!/bin/sh\nrm $(cat /etc/stale)",
	}
	for script, want := range map[string]string{
		"F=/var/lib/kubelet/cpu_manager_state\ncat <<E\nit's\nE\nrm $F":          "cpu always",
		"for m in a b; do rm /var/lib/kubelet/${m}y_manager_state; done":         "memory maybe",
		"f() { rm $D/cpu_manager_state; }\nD=/var/lib/kubelet\nf":                "cpu maybe",
		"trap 'rm /var/lib/kubelet/cpu_manager_state' EXIT":                      "cpu maybe",
		"find -L /tmp \"$(cat /dir)\" -name 'cpu*' -delete":                      "cpu maybe",
		"cd /var/lib/kubelet\nfind . -name 'cpu*' -exec sh -c 'rm $0' {} ';'":    "cpu maybe",
		"case $1 in\n start) mv /var/lib/kubelet/cpu_manager_state /tmp;;\nesac": "cpu maybe",

		"xargs rm </etc/list":                          anyFile,
		"rm -f $(cat /etc/list)":                       anyFile,
		"while read f; do rm \"$f\"; done </etc/list":  anyFile,
		"f() { rm \"$@\"; }\nf x":                      anyFile,
		"function f { rm x; }":                         anyFile,
		"OUT=$(rm -v x)":                               anyFile,
		"eval \"rm $X\"":                               anyFile,
		"cd /x; rm -rf ./*":                            anyFile,
		"busybox rm x":                                 anyFile,
		"timeout 5 find . -delete":                     anyFile,
		"python3 - <<E\nimport os\nos.unlink(f)\nE":    anyFile,
		"python3 -c 'import shutil; shutil.rmtree(d)'": anyFile,
		"python3 -u /opt/clean.py":                     anyFile,
		"/opt/clean":                                   anyFile,
		". /opt/library\ndiscard /var/lib/kubelet/cpu_manager_state": anyFile,

		"T=$(mktemp)\ncat >$T <<E\nx\nE\ncase a in a) ;; esac\nmv $T /etc/x; rm -f $T": "",
		"f() {\n local T=$(mktemp -d)\n rm -r \"$T\"\n}":                               "",
		"T=`mktemp`; trap 'rm -f \"$T\"' EXIT":                                         "",
		"L=/run/lock/x; for i in 1 2; do rm -f /run/x.$i $i.tmp; done; rm $L":          "",
		"mv -t /var/lib/kubelet /etc/x":                                                "",
		"mv -ft /var/lib/kubelet /etc/x":                                               "",
		"mv --target-directory /var/lib/kubelet /etc/x":                                "",
		"mv -t /tmp /var/lib/kubelet/cpu_manager_state":                                "cpu always",
		"mv -t/tmp /var/lib/kubelet/cpu_manager_state":                                 "cpu always",
		"mv --target-directory=/tmp /var/lib/kubelet/cpu_manager_state":                "cpu always",
		"cd /tmp; rm -rf build /run/x; mv /etc/x /var/lib/kubelet":                     "",
		"find /var/log -mtime +7 -delete # rm old logs":                                "",
		"docker ps -aq | xargs docker rm; iptables --delete INPUT 1":                   "",
		"echo 'do not rm this'; python3 /opt/label.py; rehash":                         "",
		". /opt/library\ntest -f /var/lib/kubelet/kubeconfig":                          "",
	} {
		hook := layer{units + "kubelet.service.d/1.conf": "[Service]\nExecStartPre=/prepare", "prepare": "#!/bin/bash\n" + script}
		if got := deletionsOf(readLayers(t, plainUnit, others, hook)); got != want {
			t.Errorf("%q deletes %q, want %q", script, got, want)
		}
	}
}

func TestStandardToolThatNamesAStateFile(t *testing.T) {
	for file, want := range map[string]int{"/var/lib/kubelet/cpu_manager_state": 1, "/run/setup.lock": 0} {
		hook := layer{units + "kubelet.service.d/1.conf": "[Service]\nExecStartPre=/usr/bin/prepare",
			"usr/bin/prepare": "#!/usr/bin/python3\nimport os\nos.remove('" + file + "')\n"}
		if got := readLayers(t, plainUnit, hook).Deleted; len(got) != want {
			t.Errorf("a hook that removes %s has the deletions %v, want %d", file, got, want)
		}
	}
}

func deletionsOf(n *node.Snapshot) string {
	var all []string
	for _, d := range n.Deleted {
		all = append(all, fmt.Sprint(strings.TrimSuffix(d.Name, "_manager_state"), " ", d.When))
	}
	return strings.Join(all, " ")
}

func TestRuntimePaths(t *testing.T) {
	for _, socket := range []string{"/run/x/containerd.sock", "/run/x/containerd/containerd.sock"} {
		n := readLayers(t, plainUnit, layer{"etc/k.yaml": pinning + "containerRuntimeEndpoint: unix://" + socket, "run/x/containerd/io.containerd.runtime.v2.task/k8s.io/a": ""})
		if n.RuntimeSocket != socket || n.RuntimeDir != "/run/x/containerd" {
			t.Errorf("%s: socket %q, directory %q", socket, n.RuntimeSocket, n.RuntimeDir)
		}
	}
}

func TestUnusedArgsOfK3s(t *testing.T) {
	const main, dropIn = "/etc/rancher/k3s/config.yaml", "/etc/rancher/k3s/config.yaml.d/1.yaml"
	for text, want := range map[string][]node.UnusedArgs{
		"kubelet-arg+: [v=2]":                     nil,
		"kube-proxy-arg: [v=2]\nkubelet-path: /k": nil,
		"kubelet-arg: [v=2]":                      {{File: main, Key: "kubelet-arg", ReplacedBy: dropIn}},
		"kubelet_args: [v=2]":                     {{File: dropIn, Key: "kubelet_args"}},
	} {
		if got := readLayers(t, k3sUnit, k3sFiles, k3sPins, layer{dropIn[1:]: text}).Unused; !slices.Equal(got, want) {
			t.Errorf("with %q in a drop-in, got %v, want %v", text, got, want)
		}
	}
}

func TestNodeIDOfK3s(t *testing.T) {
	const id = "0a1b2c3d\n"
	for _, test := range []struct{ flags, settings, id, want string }{
		{"", "", id, "node-1"},
		{"", "with-node-id: true", id, "node-1-0a1b2c3d"},
		{"--with-node-id --node-name edge", "", id, "edge-0a1b2c3d"},
		{"--with-node-id=false", "with-node-id: true", id, "node-1"},
		{"--with-node-id --node-name edge", "", leftOut, ""},
	} {
		files := layer{"etc/rancher/k3s/config.yaml": test.settings, "etc/rancher/node/id": test.id}
		if got := readLayers(t, service("k3s", "ExecStart=/opt/k3s agent "+test.flags), k3sFiles, files).Name; got != test.want {
			t.Errorf("%+v: the node is called %q", test, got)
		}
	}
}
