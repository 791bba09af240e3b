//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	goruntime "runtime"
	"strings"
	"syscall"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// onNode is the first argument of this program when it runs a command on a node.
const onNode = "on-node"

// command is a process that sees the node of a directory: it begins as this
// program, in mounts and a network of its own, which end with it. No command removes the
// node's cgroups.
func command(dir string, argv ...string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", append([]string{onNode, dir}, argv...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET,
		Pdeathsig:    syscall.SIGKILL,
	}
	return cmd
}

// enter puts the files of a node's directory over those of the machine, and
// becomes the command.
func enter(dir string, argv []string) error {
	goruntime.LockOSThread() // which alone gets new cgroups
	if err := enterCgroups(dir, len(argv) == 0); err != nil || len(argv) == 0 {
		return err
	}
	if err := machine.Mount(dir, "/var/lib", "/var/log"); err != nil {
		return err
	}
	// Otherwise the kubelet mounts its directory over itself to share it, and fails if it
	// renames a socket there at that moment.
	if err := syscall.Mount("", "/var/lib", "", syscall.MS_SHARED, ""); err != nil {
		return fmt.Errorf("cannot make /var/lib a shared mount: %w", err)
	}
	return syscall.Exec(argv[0], argv, os.Environ())
}

const cgroups = "/sys/fs/cgroup"

// enterCgroups shows the node a tree of cgroups of its own, as systemd makes one, or
// removes it.
func enterCgroups(dir string, remove bool) error {
	own := cgroups + "/live" + strings.ReplaceAll(dir, "/", "-")
	if err := showMachineCgroups(); err != nil {
		return fmt.Errorf("cannot mount the machine's cgroups: %w", err)
	}
	if remove {
		return errors.Join(os.Remove(own+ofPods), os.Remove(own+"/init.scope"), os.Remove(own))
	}
	err := errors.Join(os.MkdirAll(own+ofPods, 0o755), os.MkdirAll(own+"/init.scope", 0o755))
	if err == nil {
		err = os.WriteFile(own+"/cgroup.procs", []byte("0"), 0)
	}
	if err == nil {
		err = errors.Join(syscall.Unshare(syscall.CLONE_NEWCGROUP), syscall.Unmount(cgroups, 0))
	}
	if err != nil {
		return err
	}
	if err := syscall.Mount("cgroup2", cgroups, "cgroup2", 0, ""); err != nil && err != syscall.EBUSY { // it is there
		return fmt.Errorf("cannot mount cgroup2: %w", err)
	}
	return nil
}

// showMachineCgroups makes the machine's cgroup v2 tree visible at cgroups. It uses the machine's own mount if there is one. In the
// machine's cgroup namespace, a new mount would reset options such as nsdelegate for all processes.
func showMachineCgroups() error {
	if _, err := os.Stat(cgroups + "/cgroup.controllers"); err == nil {
		return nil
	}
	const besideV1 = cgroups + "/unified"
	if _, err := os.Stat(besideV1 + "/cgroup.controllers"); err == nil {
		return syscall.Mount(besideV1, cgroups, "", syscall.MS_BIND, "")
	}
	return syscall.Mount("cgroup2", cgroups, "cgroup2", 0, "")
}

// ofPods is the cgroup of containers where a kubelet makes none for pods, as here.
const ofPods = "/k8s.io"
