//go:build linux

package main

import (
	"embed"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/tools/machine"
)

//go:embed node.yaml trials.yaml control-plane.go.txt
var data embed.FS

// firstProcess is what a part of the cluster starts with: DIR NAME ARGS...
func firstProcess(args []string) error {
	dir, name := args[0], args[1]
	if os.Getenv("JOINED") == "" {
		runtime.LockOSThread() // a thread has the namespace, and becomes the process
		group := strings.ReplaceAll(strings.Trim(dir, "/"), "/", "-") + "-" + name
		if err := join(group, filepath.Join(dir, name, "cgroups")); err != nil {
			return err
		}
		if err := errors.Join(syscall.Unshare(syscall.CLONE_NEWCGROUP), resetUptime()); err != nil {
			return err
		}
		return syscall.Exec(filepath.Join(dir, "self"), os.Args, append(os.Environ(), "JOINED=1"))
	}
	// It only waits, also for the children of those that end.
	part, err := os.StartProcess("/proc/self/exe", append([]string{"part"}, args...), &os.ProcAttr{Files: []*os.File{nil, os.Stdout, os.Stderr}})
	if err != nil {
		return err
	}
	for pid := 0; pid != part.Pid; {
		if pid, err = syscall.Wait4(-1, nil, 0, nil); err != nil && err != syscall.EINTR {
			return err
		}
	}
	return nil
}

// resetUptime makes it seem to the programs that this thread starts that the machine has just booted.
func resetUptime() error {
	var uptime unix.Timespec
	if err := errors.Join(unix.ClockGettime(unix.CLOCK_BOOTTIME, &uptime), unix.Unshare(unix.CLONE_NEWTIME)); err != nil {
		return err
	}
	thread, err := os.Readlink("/proc/thread-self")
	if err != nil {
		return err
	}
	offset := unix.NsecToTimespec(-uptime.Nano())
	return os.WriteFile("/proc/"+filepath.Base(thread)+"/timens_offsets", fmt.Appendf(nil, "boottime %d %d", offset.Sec, offset.Nsec), 0)
}

// part is the control plane, or a node.
func part(args []string) error {
	dir, name := args[0], args[1]
	if err := errors.Join(
		syscall.Sethostname([]byte(name)),
		syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""),
		syscall.Mount("proc", "/proc", "proc", 0, ""),
		ip("link set lo up"),
		os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0),
	); err != nil {
		return err
	}
	own := filepath.Join(dir, name)
	if name == "control" {
		return runControlPlane(own, filepath.Join(dir, "pki"))
	}
	return runNode(dir, own, name, args[2], args[3], args[4])
}

func ip(args string) error {
	_, err := output(exec.Command("ip", strings.Fields(args)...))
	return err
}

// launch starts a program that logs to a file.
func launch(log string, command string) (*exec.Cmd, error) {
	out, err := os.OpenFile(log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	argv := strings.Fields(command)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = "/"
	cmd.Stdout, cmd.Stderr = out, out
	return cmd, cmd.Start()
}

func runControlPlane(own, pki string) error {
	if err := errors.Join(ip("addr add 10.99.0.1/32 dev lo"), ip("addr add "+apiServer+"/32 dev lo")); err != nil {
		return err
	}
	os.Setenv("GOGC", "300") // the API server takes as much processor time as all nodes together
	var last *exec.Cmd
	start := func(command string) (err error) {
		name, _, _ := strings.Cut(command, " ")
		last, err = launch(filepath.Join(own, name+".log"), strings.ReplaceAll(command, "PKI", pki))
		return err
	}
	if err := errors.Join(
		start("etcd --unsafe-no-fsync --log-level=warn --data-dir="+own+"/etcd"),
		start("kube-apiserver --etcd-servers=http://127.0.0.1:2379 --secure-port=443 --advertise-address=10.99.0.1 --allow-privileged "+
			"--tls-cert-file=PKI/apiserver.crt --tls-private-key-file=PKI/apiserver.key --client-ca-file=PKI/ca.crt "+
			"--kubelet-client-certificate=PKI/apiserver.crt --kubelet-client-key=PKI/apiserver.key --kubelet-certificate-authority=PKI/ca.crt "+
			"--kubelet-preferred-address-types=InternalIP --service-cluster-ip-range=10.96.0.0/16 --service-account-issuer=https://kubernetes.default.svc "+
			"--service-account-key-file=PKI/ca.key --service-account-signing-key-file=PKI/ca.key --authorization-mode=Node,RBAC "+
			"--enable-admission-plugins=NodeRestriction --profiling=false --enable-priority-and-fairness=false"),
	); err != nil {
		return err
	}
	if err := eventually("the API server", func() error {
		_, err := output(exec.Command("kubectl", "get", "--raw", "/readyz"))
		return err
	}); err != nil {
		return err
	}
	if err := errors.Join(
		start("kube-controller-manager --kubeconfig=PKI/controller-manager.conf --leader-elect=false --service-account-private-key-file=PKI/ca.key "+
			"--root-ca-file=PKI/ca.crt --use-service-account-credentials --cluster-signing-cert-file=PKI/ca.crt --cluster-signing-key-file=PKI/ca.key "+
			"--node-monitor-grace-period=20s"),
		start("kube-scheduler --kubeconfig=PKI/scheduler.conf --leader-elect=false"),
	); err != nil {
		return err
	}
	return last.Wait()
}

// runNode runs containerd and a kubelet. hardware is a machine as JSON, or "".
func runNode(dir, own, name, number, kubelet, hardware string) error {
	var m machine.Machine
	if hardware != "" {
		if err := yaml.UnmarshalStrict([]byte(hardware), &m); err != nil {
			return err
		}
	}
	if err := m.Write(own); err != nil {
		return err
	}
	_, err := os.Stat(own + unit)
	rebooted := err == nil
	if !rebooted {
		if err := installNode(dir, own, name, number, kubelet, hardware != ""); err != nil {
			return err
		}
	}
	if err := mountGroups(); err != nil {
		return err
	}
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_SHARED, ""); err != nil {
		return err
	}
	// Mount skips a directory that this machine lacks. Without containerd's configuration, ckpt cannot see that the network is down.
	if err := os.MkdirAll("/etc/containerd", 0o755); err != nil {
		return err
	}
	if err := errors.Join(machine.Mount(own, "/var/lib", "/var/log", "/etc/systemd/system", "/etc/containerd"), syscall.Mount("tmpfs", "/run", "tmpfs", 0, "")); err != nil {
		return err
	}
	if err := makePodsGroup(); err != nil {
		return err
	}
	if err := eventually("the network", func() error {
		_, err := net.InterfaceByName("eth0")
		return err
	}); err != nil {
		return err
	}
	if err := errors.Join(ip("addr add 10.99."+number+".2/24 dev eth0"), ip("link set eth0 up"), ip("route add default via 10.99."+number+".1")); err != nil {
		return err
	}
	if _, err := launch(own+"/containerd.log", "containerd --config="+own+"/etc/containerd/config.toml"); err != nil {
		return err
	}
	if err := eventually("containerd", func() error {
		_, err := output(exec.Command("ctr", "version"))
		return err
	}); err != nil {
		return err
	}
	if rebooted { // ckpt is asked before the kubelet starts
		if err := os.WriteFile(stopped, nil, 0o644); err != nil {
			return err
		}
	}
	return serve(own + "/kubelet.log")
}

// installNode writes the files of a new node. madeUp says whether its hardware is.
func installNode(dir, own, name, number, kubelet string, madeUp bool) error {
	text, err := data.ReadFile("node.yaml")
	if err != nil {
		return err
	}
	var files map[string]string
	if err := yaml.Unmarshal(text, &files); err != nil {
		return err
	}
	plugins := "/usr/lib/cni"
	if _, err := os.Stat(plugins); err != nil {
		plugins = "/opt/cni/bin"
	}
	runtime := "runc"
	if madeUp {
		runtime = filepath.Join(dir, "runc")
	}
	allowCgroupV1 := "failCgroupV1: false"
	if releaseOf(kubelet) < "1.34" { // it is the default there, and a rollback to 1.30 would not know the field
		allowCgroupV1 = ""
	}
	fill := strings.NewReplacer("NUMBER", number, "PLUGINS", plugins, "RUNC", runtime, "ALLOW_CGROUP_V1", allowCgroupV1)
	for path, text := range files {
		if err := machine.Put(filepath.Join(own, path), fill.Replace(text)); err != nil {
			return err
		}
	}
	if err := linkKubeletFiles(own, filepath.Join(dir, "pki"), name, kubelet); err != nil {
		return err
	}
	return os.MkdirAll(own+"/var/log", 0o755)
}

// linkKubeletFiles puts the kubelet and its credentials where a node has them, so that
// what ckpt collects has no path of this machine.
func linkKubeletFiles(own, pki, name, kubelet string) error {
	return errors.Join(
		link(kubelet, own+kubeletLink),
		link(filepath.Join(pki, name+".conf"), own+"/var/lib/kubelet/kubeconfig"),
		link(filepath.Join(pki, "ca.crt"), own+"/var/lib/kubelet/pki/ca.crt"),
		link(filepath.Join(pki, name+".crt"), own+"/var/lib/kubelet/pki/kubelet.crt"),
		link(filepath.Join(pki, name+".key"), own+"/var/lib/kubelet/pki/kubelet.key"))
}

// kubeletLink is what the unit starts. An upgrade points it at another binary.
const kubeletLink = "/var/lib/kubelet/bin/kubelet"

// unit is the kubelet's.
const unit = "/etc/systemd/system/kubelet.service"

// The kubelet's service is run by the node's first process. Others ask for it with
// files in /run.
const (
	stopped = "/run/kubelet.stopped" // is there if it is not to run
	state   = "/run/kubelet.state"   // ActiveState, SubState and the process
)

// serve runs the kubelet as its unit says, and starts it again when it ends, as
// systemd does.
func serve(log string) error {
	set := func(active, sub string, pid int) { // renamed, so that nobody reads half of it
		os.WriteFile(state+"~", fmt.Appendf(nil, "%s %s %d", active, sub, pid), 0o644)
		os.Rename(state+"~", state)
	}
	wanted := func() bool { _, err := os.Stat(stopped); return err != nil }
	for {
		for !wanted() {
			set("inactive", "dead", 0)
			time.Sleep(20 * time.Millisecond)
		}
		text, err := os.ReadFile(unit)
		if err != nil {
			return err
		}
		_, command, _ := strings.Cut(string(text), "\nExecStart=")
		command, _, _ = strings.Cut(command, "\n")
		cmd, err := launch(log, command)
		if err != nil {
			return err
		}
		set("active", "running", cmd.Process.Pid)
		cmd.Wait()
		set("activating", "auto-restart", 0)
		for end := time.Now().Add(2 * time.Second); wanted() && time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		}
	}
}

// systemctl does what ckpt and people ask of the kubelet's unit: show, stop, start and
// restart. The unit has no start limit, so reset-failed has nothing to do. Nor has
// daemon-reload, because the unit is read at each start.
func systemctl(args []string) error {
	now := func() (active, sub string, pid int) {
		text, _ := os.ReadFile(state)
		fmt.Sscan(string(text), &active, &sub, &pid)
		return active, sub, pid
	}
	verb := args[0]
	if verb == "daemon-reload" {
		return nil
	}
	if args[len(args)-1] != "kubelet.service" && args[len(args)-1] != "kubelet" {
		return fmt.Errorf("this node has no unit %s", args[len(args)-1])
	}
	if verb == "show" {
		active, sub, pid := now()
		fmt.Printf("LoadState=loaded\nActiveState=%s\nSubState=%s\nInvocationID=%032x\n", active, sub, pid)
		return nil
	}
	if verb == "stop" || verb == "restart" {
		if err := os.WriteFile(stopped, nil, 0o644); err != nil {
			return err
		}
		for {
			active, _, pid := now()
			if active == "inactive" {
				break
			}
			if pid != 0 {
				syscall.Kill(pid, syscall.SIGTERM)
			}
			time.Sleep(20 * time.Millisecond)
		}
	}
	if verb == "start" || verb == "restart" {
		os.Remove(stopped)
		for active, _, _ := now(); active != "active"; active, _, _ = now() {
			time.Sleep(20 * time.Millisecond)
		}
	}
	return nil
}
