package command

import (
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	reloadStep = "sudo systemctl daemon-reload"
	unitDropIn = "etc/systemd/system/kubelet.service.d/20-site.conf"
	execStart  = "[Service]\nExecStart=\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml "
)

func TestEditOfAUnitIsFollowedByOneReload(t *testing.T) {
	const (
		badGate = "--feature-gates=NoSuchGate=true"
		envFile = "etc/systemd/system/kubelet.service.d/flags.env"
		k3sUnit = "etc/systemd/system/k3s-agent.service"
	)
	type files map[string]string
	for title, c := range map[string]struct {
		files     files
		flags     string
		isDamaged bool
		want      []string // in this order
		reloads   int
	}{
		"a flag to remove": {files: files{unitDropIn: execStart + badGate}, want: []string{unitDropIn, reloadStep}, reloads: 1},
		"two flags":        {files: files{unitDropIn: execStart + "--no-such-flag " + badGate}, want: []string{"remove", "remove", reloadStep}, reloads: 1},
		"a flag to revert": {files: files{unitDropIn: execStart + "--cpu-manager-policy=none"}, want: []string{"=static", reloadStep}, reloads: 1},
		"a damaged file too": {files: files{unitDropIn: execStart + badGate}, isDamaged: true,
			want: []string{unitDropIn, reloadStep, "ckpt fix"}, reloads: 1},
		"Environment=": {files: files{unitDropIn: execStart + "$MORE\nEnvironment=MORE=" + badGate}, want: []string{unitDropIn, reloadStep}, reloads: 1},
		"k3s": {files: files{kubeletUnit: "", k3sUnit: "[Service]\nExecStart=/opt/k3s agent --kubelet-arg=no-such-flag=1\n",
			"opt/k3s": "\x00v1.31.2+k3s1\x00"}, want: []string{k3sUnit, reloadStep}, reloads: 1},
		"a change after a drain": {files: files{unitDropIn: execStart + "--max-pods=100"}, flags: "--set maxPods=2",
			want: []string{"kubectl drain", "--max-pods=2", reloadStep, "ckpt verify", "restart the kubelet"}, reloads: 1},
		"edits before and after a drain": {files: files{unitDropIn: execStart + "--max-pods=100 " + badGate}, flags: "--set maxPods=2",
			want: []string{"NoSuchGate", reloadStep, "start the kubelet", "kubectl drain", "--max-pods=2", reloadStep, "restart the kubelet"}, reloads: 2},
		"a hook that deletes a file": {files: files{unitDropIn: "[Service]\nExecStartPre=/bin/rm -f /var/lib/kubelet/cpu_manager_state"},
			want: []string{"remove the command", reloadStep}, reloads: 1},
		"a script that deletes a file": {files: files{unitDropIn: "[Service]\nExecStartPre=/opt/pre.sh",
			"opt/pre.sh": "#!/bin/sh\nrm -f /var/lib/kubelet/cpu_manager_state\n"}, want: []string{"in /opt/pre.sh remove the command"}},
		"EnvironmentFile=": {files: files{unitDropIn: execStart + "$MORE\nEnvironmentFile=/" + envFile, envFile: "MORE=" + badGate},
			want: []string{"in /" + envFile}},
		"a drop-in of the configuration": {files: files{"etc/kubelet.d/95-more.conf": "apiVersion: kubelet.config.k8s.io/v1beta1\n" +
			"kind: KubeletConfiguration\npodsPerCore: -1\n"}, want: []string{"95-more.conf correct podsPerCore"}},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			n, root := nodeWithUnit(t, ""), t.TempDir()
			maps.Copy(n.Others, c.files)
			if c.isDamaged {
				addBrace(n, fakenode.CPUFile)
			}
			n.Write(root)
			line := "verify --root " + root + " " + c.flags
			saysInOrder(t, line, c.want...)
			if _, out, _ := runCkpt(strings.Fields(line)...); strings.Count(out, reloadStep) != c.reloads {
				t.Errorf("want %d reloads:\n%s", c.reloads, out)
			}
		})
	}
}

func TestHarmlessChangeOfAUnitNamesTheReload(t *testing.T) {
	n, root := nodeWithUnit(t, ""), t.TempDir()
	n.Others[unitDropIn] = execStart + "--max-pods=100"
	n.Write(root)
	wantVerify(t, root, exitGood, reloadStep, "--set", "maxPods=120")
}

func TestLoggedFlagErrorNamesTheReload(t *testing.T) {
	if _, said := runWithInput(`E0101 10:00:00.000000 7 run.go:72] "command failed" err="failed to parse kubelet flag: unknown flag: --old"`,
		"explain", "-"); !strings.Contains(said, reloadStep) {
		t.Errorf("want the reload:\n%s", said)
	}
}

func TestFailingUnitAwaitsReload(t *testing.T) {
	const verify, outdated = "verify --root host", "\nNeedDaemonReload=yes"
	nodeWithoutKubelet(t)
	if err := os.Chtimes("host/"+kubeletUnit, time.Time{}, time.Now()); err != nil { // edited after the failure
		t.Fatal(err)
	}
	fakeUnit(t, "inactive dead"+outdated)
	says(t, verify, exitGood)
	for _, state := range []string{failedAMinuteAgo, "activating auto-restart"} {
		fakeUnit(t, state+outdated)
		says(t, verify, exitUndecided, "has changed since systemd loaded it", reloadStep+" && sudo systemctl start kubelet\n")
		saysNot(t, verify, "in order")
	}
	says(t, "fix --yes --root host", exitUndecided, reloadStep)
	run(0, nil, "collect", "--root", "host", "node.tar.gz")
	says(t, "verify node.tar.gz", exitUndecided, "on the node: "+reloadStep)

	// The reload lets the kubelet start, so the unit has to be stopped until the lost file is rebuilt.
	if err := os.Remove(dir + fakenode.MemoryFile); err != nil {
		t.Fatal(err)
	}
	saysInOrder(t, verify, "sudo systemctl stop kubelet", reloadStep, "ckpt fix", "start the kubelet")
}

func TestReloadWarnsOfNVIDIAsHook(t *testing.T) {
	for title, c := range map[string]struct {
		resource, flag, args string
		isRebooted, warns    bool
	}{
		"in the steps":   {resource: "nvidia.com/gpu", flag: "--no-such-flag", warns: true},
		"for a --set":    {resource: "nvidia.com/mig-1g.5gb", flag: "--max-pods=100", args: "--set maxPods=120", warns: true},
		"another device": {resource: "example.com/gpu", flag: "--no-such-flag"},
		"no pod runs":    {resource: "nvidia.com/gpu", flag: "--no-such-flag", isRebooted: true},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			n, root := nodeWithUnit(t, ""), t.TempDir()
			n.Others[unitDropIn] = execStart + c.flag
			entry := kubelet.DeviceEntry{PodUID: fakenode.DPDKPod, ContainerName: "worker", ResourceName: c.resource, DeviceIDs: map[int64][]string{0: {"0"}}}
			n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{RegisteredDevices: map[string][]string{c.resource: {"0"}},
				PodDeviceEntries: []kubelet.DeviceEntry{entry}})
			if c.isRebooted {
				reboot(n)
			}
			n.Write(root)
			_, out, _ := runCkpt(strings.Fields("verify --root " + root + " " + c.args)...)
			if !strings.Contains(out, reloadStep) || strings.Contains(out, "legacy hook") != c.warns {
				t.Errorf("want a reload, and a warning: %t\n%s", c.warns, out)
			}
		})
	}
}
