//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const groups = "/sys/fs/cgroup"

// scope is the group of systemd itself. By it, ckpt knows that a node sees all its groups.
const scope = "/init.scope"

// hierarchy is one of the kernel's trees of control groups: with cgroup v1 there is one
// for each controller, with v2 there is only one.
type hierarchy struct {
	name string // of its directory below groups
	v2   bool
	own  string // this process's group
}

func hierarchies() (all []hierarchy, err error) {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	_, err = os.Stat(groups + "/cgroup.controllers")
	v2 := err == nil
	for line := range strings.Lines(string(text)) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if name := strings.TrimPrefix(parts[1], "name="); (name == "") == v2 {
			all = append(all, hierarchy{name, v2, parts[2]})
		}
	}
	return all, nil
}

// join puts this process into new groups, which will be the root of all groups to it,
// and notes them in a file. With v2, they are below the root, since a group that has
// processes passes on no controllers.
func join(name, list string) error {
	all, err := hierarchies()
	if err != nil {
		return err
	}
	for _, h := range all {
		parent := filepath.Join(groups, h.name, h.own)
		if h.v2 {
			parent = groups
			if err := passOn(parent); err != nil {
				return err
			}
		}
		dir := filepath.Join(parent, name)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if h.name == "cpuset" { // a new one is empty
			for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
				if err := copyFile(filepath.Join(dir, file), filepath.Join(parent, file)); err != nil {
					return err
				}
			}
		}
		if err := os.WriteFile(dir+"/cgroup.procs", []byte("0"), 0); err != nil {
			return err
		}
		f, err := os.OpenFile(list, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		fmt.Fprintln(f, dir)
		f.Close()
	}
	return nil
}

// passOn gives all controllers of a group to those below it.
func passOn(dir string) error {
	controllers, err := os.ReadFile(dir + "/cgroup.controllers")
	if err != nil {
		return err
	}
	for c := range strings.FieldsSeq(string(controllers)) {
		if err := os.WriteFile(dir+"/cgroup.subtree_control", []byte("+"+c), 0); err != nil {
			return err
		}
	}
	return nil
}

// mountGroups mounts the same hierarchies as outside. Their root is now this process's
// group.
func mountGroups() error {
	all, err := hierarchies()
	if err != nil {
		return err
	}
	for syscall.Unmount(groups, syscall.MNT_DETACH) == nil {
	}
	if err := syscall.Mount("sysfs", "/sys", "sysfs", 0, ""); err != nil {
		return err
	}
	if all[0].v2 {
		if err := syscall.Mount("cgroup2", groups, "cgroup2", 0, ""); err != nil {
			return err
		}
		if err := os.Mkdir(groups+scope, 0o755); err != nil {
			return err
		}
		// A group that has processes passes on no controllers, so the node's first process and this one both leave it.
		for _, pid := range []int{1, os.Getpid()} {
			if err := os.WriteFile(groups+scope+"/cgroup.procs", []byte(strconv.Itoa(pid)), 0); err != nil {
				return err
			}
		}
		return passOn(groups)
	}
	if err := syscall.Mount("tmpfs", groups, "tmpfs", 0, ""); err != nil {
		return err
	}
	for _, h := range all {
		dir, options := filepath.Join(groups, h.name), h.name
		if h.name == "systemd" {
			options = "none,name=systemd"
		}
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		if err := syscall.Mount("cgroup", dir, "cgroup", 0, options); err != nil {
			return fmt.Errorf("cannot mount the control groups of %s: %w", h.name, err)
		}
	}
	return os.Mkdir(groups+"/systemd"+scope, 0o755)
}

// makePodsGroup makes the group of all pods. A kubelet without a CPU policy would make it
// with all CPUs, and fail if they are made up.
func makePodsGroup() error {
	all, err := hierarchies()
	if err != nil {
		return err
	}
	for _, h := range all {
		dir := filepath.Join(groups, h.name, "kubepods")
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		if h.name == "cpuset" {
			if err := acceptAnyCPUs(dir); err != nil {
				return err
			}
		}
	}
	return nil
}

// acceptAnyCPUs covers the list of CPUs of a cgroup v1 group with an ordinary file. A kubelet without a CPU policy writes all
// its CPUs there. If the kernel refused them, the kubelet would not go on to set the group's CPU weight and memory limit.
//
// Cgroup v2 gets no cover. There, the kubelet sets the weight and the limit before the CPUs, and opens no file that is a mount point.
func acceptAnyCPUs(dir string) error {
	const cover = "/run/kubepods.cpus"
	parent := filepath.Dir(dir)
	return errors.Join(
		copyFile(dir+"/cpuset.cpus", parent+"/cpuset.cpus"),
		copyFile(dir+"/cpuset.mems", parent+"/cpuset.mems"),
		os.WriteFile(dir+"/cgroup.clone_children", []byte("1"), 0), // so that new groups get the real CPUs
		copyFile(cover, dir+"/cpuset.cpus"),
		syscall.Mount(cover, dir+"/cpuset.cpus", "", syscall.MS_BIND, ""))
}

// removeGroups removes the groups that join noted, once their processes have ended.
func removeGroups(list string) error {
	text, err := os.ReadFile(list)
	if err != nil {
		return nil // it never joined any
	}
	for top := range strings.FieldsSeq(string(text)) {
		var dirs []string
		filepath.WalkDir(top, func(path string, d os.DirEntry, err error) error {
			if err == nil && d.IsDir() {
				dirs = append(dirs, path)
			}
			return nil
		})
		for _, dir := range slices.Backward(dirs) {
			for end := time.Now().Add(10 * time.Second); ; time.Sleep(20 * time.Millisecond) {
				err := os.Remove(dir)
				if err == nil || os.IsNotExist(err) {
					break
				}
				if time.Now().After(end) {
					return err
				}
			}
		}
	}
	return nil
}
