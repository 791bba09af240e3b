package command

import (
	"maps"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// launched is a node with running pods whose unit gives the kubelet a configuration file.
func launched(t *testing.T, more map[string]string) *fakenode.Node {
	n := newFakeNode(t)
	n.StartContainers()
	n.Others["usr/lib/systemd/system/kubelet.service"] = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml\n"
	maps.Copy(n.Others, more)
	return n
}

func setSharedPool(n *fakenode.Node, cpus string) {
	n.EditCPUState(func(st *kubelet.CPUState) { st.DefaultCPUSet = cpus })
}

// expect verifies the node in the working directory, and checks that fix plans no change.
func expect(t *testing.T, code int, says string) {
	t.Helper()
	if got, out, errs := run(0, nil, "verify", "--root", "."); got != code || !strings.Contains(out, says) {
		t.Errorf("exit code %d, want %d and %q:\n%s%s", got, code, says, out, errs)
	}
	if _, out, _ := run(0, nil, "fix", "--root", ".", "--dry-run"); strings.Contains(out, "  change  ") {
		t.Errorf("fix plans a change:\n%s", out)
	}
}

func TestHowTheKubeletIsLaunched(t *testing.T) {
	const dropIn, rm = "etc/systemd/system/kubelet.service.d/1.conf", "/bin/rm /var/lib/kubelet/cpu_manager_state"
	const noPolicy = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
	starts := func(flags string) string { return "[Service]\nExecStart=\nExecStart=/usr/bin/kubelet " + flags }
	deletes := map[string]string{dropIn: "[Service]\nExecStartPre=" + rm}
	mayDelete := map[string]string{dropIn: "[Service]\nExecStartPre=/bin/sh -c 'check || " + rm + "'"}
	deletesList := map[string]string{dropIn: "[Service]\nExecStartPre=/prepare", "prepare": "#!/bin/sh\nxargs rm </etc/list"}
	toNone := func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "none" }
	noMemory := func(n *fakenode.Node) { delete(n.Files, fakenode.MemoryFile) }
	for name, tt := range effort.FewOf(2, map[string]struct {
		files  map[string]string
		change func(*fakenode.Node)
		code   int
		says   string
	}{
		"masked":                      {map[string]string{"etc/systemd/system/kubelet.service": ""}, nil, 1, "sudo systemctl unmask kubelet.service"},
		"deletes a good file":         {deletes, nil, 1, "ExecStartPre in /" + dropIn + " deletes cpu_manager_state"},
		"deletes an empty file":       {deletes, func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil }, 1, "should start, but prod/cache-0"},
		"deletes an old policy":       {deletes, toNone, 1, "should start, but prod/cache-0"},
		"may delete a good file":      {mayDelete, nil, 3, "may delete cpu_manager_state"},
		"may delete a refused file":   {mayDelete, toNone, 3, "may delete the file first"},
		"may delete any file":         {deletesList, nil, 3, "ExecStartPre in /prepare may delete files that ckpt cannot identify"},
		"may delete any, one refused": {deletesList, toNone, 3, "read /prepare; if a command in it can delete a state file"},
		"Talos with another policy": {map[string]string{"etc/os-release": "ID=talos", "etc/kubernetes/kubelet.yaml": noPolicy + "cpuManagerPolicy: none",
			"run/containerd/io.containerd.runtime.v2.task/system/kubelet/rootfs/k":    "\x00v1.37.0\x00",
			"run/containerd/io.containerd.runtime.v2.task/system/kubelet/config.json": `{"process":{"args":["/k","--config=/etc/kubernetes/kubelet.yaml"]}}`},
			noMemory, 1, "Talos deletes cpu_manager_state"},
		"generated file": {map[string]string{dropIn: starts("--config=/home/kubernetes/kubelet-config.yaml"), "home/kubernetes/kubelet-config.yaml": noPolicy},
			noMemory, 1, "in the node pool's system configuration set cpuManagerPolicy: static"},
		"flags alone": {map[string]string{dropIn: starts("--cpu-manager-policy=static --reserved-cpus=0-1 --memory-manager-policy=Static --kube-reserved=memory=2Gi")},
			nil, 1, "in /" + dropIn + " set --reserved-memory=0:memory=1Gi;1:memory=1Gi"},
		"unknown vendor": {map[string]string{"usr/bin/kubelet": "\x00v1.37.2-acme\x00"}, func(n *fakenode.Node) { setSharedPool(n, "9,11,13-15") }, 3, "exactly the reserved CPUs 0-1"},
	}) {
		t.Run(name, func(t *testing.T) {
			n := launched(t, tt.files)
			if tt.change != nil {
				tt.change(n)
			}
			t.Chdir(t.TempDir())
			n.Write(".")
			expect(t, tt.code, tt.says)
		})
	}
}

// Both keep reserved CPUs out of the shared pool. Only StarlingX also takes a file of upstream.
func TestVendorsReservedCPUs(t *testing.T) {
	const vendor, upstream = "9,11,13-15", "0-1,9,11,13-15"
	for mark, kept := range effort.FewOf(1, map[string]string{"etc/kubernetes/openshift-workload-pinning": vendor, "etc/platform/platform.conf": upstream}) {
		for before, want := range map[string]string{"": vendor, vendor: vendor, upstream: kept} {
			n := launched(t, map[string]string{mark: ""})
			if setSharedPool(n, before); before == "" {
				n.Files[fakenode.CPUFile] = nil
			}
			n.Fix()
			if st := n.CPUState(); st.DefaultCPUSet != want || st.Entries[fakenode.DPDKPod]["worker"] != "8,10,12" {
				t.Errorf("with %s, fix turned shared pool %q into %+v, want %q", mark, before, st, want)
			}
		}
	}
}

func TestWorkloadPinningNamesTheReservedCPUs(t *testing.T) {
	for _, shared := range []string{"0-1,9,11,13-15", "1,9,11,13-15"} {
		n, dir := launched(t, map[string]string{"etc/kubernetes/openshift-workload-pinning": ""}), t.TempDir()
		setSharedPool(n, shared)
		n.Write(dir)
		wantVerify(t, dir, exitBad, "CPUs 0-1 are now strictly reserved")
	}
}

func TestAdviceForFlagOfNestedField(t *testing.T) {
	const unit = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --logging-format=text\n"
	n, dir := launched(t, map[string]string{kubeletUnit: unit}), t.TempDir()
	n.Write(dir)
	wantVerify(t, dir, exitGood, "set --logging-format=json", "--set", "logging.format=json")
}

func listenAsKubelet(t *testing.T, dir string) {
	t.Helper()
	l, err := net.Listen("unix", dir+"/device-plugins/kubelet.sock")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
}

// What the running kubelet has accepted is no fault, unless something has changed since its start.
func TestRunningKubeletIsRight(t *testing.T) {
	for name, tt := range effort.FewOf(2, map[string]struct {
		change  func(*fakenode.Node)
		code    int
		says    string
		touched string
	}{
		"gate":          {func(n *fakenode.Node) { n.Config["featureGates"] = map[string]bool{"Acme": true} }, 0, "will start", "var/lib/kubelet/config.yaml"},
		"option":        {func(n *fakenode.Node) { n.Config["cpuManagerPolicyOptions"] = map[string]string{"acme": "true"} }, 3, "may be patched", "var/lib/kubelet/config.yaml"},
		"reserved CPUs": {func(n *fakenode.Node) { setSharedPool(n, "9,11,13-15") }, 3, "may be patched", "var/lib/kubelet/config.yaml"},
		"other CPUs":    {func(n *fakenode.Node) { setSharedPool(n, "0-1,9,11,13-14") }, 3, "may be patched", "sys/devices/system/cpu/cpu15/topology"},
	}) {
		t.Run(name, func(t *testing.T) {
			n := launched(t, map[string]string{"proc/7/comm": "kubelet\n", "proc/7/cmdline": "kubelet\x00--config=/var/lib/kubelet/config.yaml\x00"})
			tt.change(n)
			t.Chdir(t.TempDir())
			n.Write(".")
			if err := os.Symlink("/usr/bin/kubelet", "proc/7/exe"); err != nil {
				t.Fatal(err)
			}
			listenAsKubelet(t, "var/lib/kubelet")
			expect(t, tt.code, tt.says)
			if err := os.Chtimes(tt.touched, time.Time{}, time.Now().Add(time.Minute)); err != nil {
				t.Fatal(err)
			}
			if code, out, _ := run(0, nil, "verify", "--root", "."); code != 1 {
				t.Errorf("exit code %d after %s has changed:\n%s", code, tt.touched, out)
			}
		})
	}
}

// A running kubelet never reads its file again, so it has not accepted one with a wrong checksum.
func TestEditedFileShowsNoPatch(t *testing.T) {
	n := launched(t, map[string]string{"proc/7/comm": "kubelet\n", "proc/7/cmdline": "kubelet\x00--config=/var/lib/kubelet/config.yaml\x00"})
	n.Files[fakenode.CPUFile] = []byte(strings.ReplaceAll(string(n.Files[fakenode.CPUFile]), "8,10,12", "8,10,13"))
	t.Chdir(t.TempDir())
	n.Write(".")
	if err := os.Symlink("/usr/bin/kubelet", "proc/7/exe"); err != nil {
		t.Fatal(err)
	}
	listenAsKubelet(t, "var/lib/kubelet")
	if code, out, _ := run(0, nil, "verify", "--root", ".", "-o", "json"); code != exitBad || strings.Contains(out, "may be patched") {
		t.Errorf("exit code %d, want %d and no word of a patch:\n%s", code, exitBad, out)
	}
}

func TestWarningAboutBothAllocationFiles(t *testing.T) {
	n := withProcess(t, "")
	n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{})
	delete(n.Files, fakenode.AllocatedFile)
	delete(n.Files, fakenode.ActuatedFile)
	root := withKubelet(t, n, true)
	if err := os.Symlink("/usr/bin/kubelet", root+"/proc/7/exe"); err != nil {
		t.Fatal(err)
	}
	code, out, _ := runCkpt("verify", "--root", root)
	if code != exitGood || strings.Count(out, "pending resize") != 1 || !strings.Contains(out, "reject other pods") {
		t.Errorf("exit code %d, want 0 and a warning that names the pending resize once:\n%s", code, out)
	}
}
