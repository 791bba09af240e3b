//go:build linux

// Command vm tests the deb of ckpt on an emulated Debian node with systemd, containerd,
// cgroup v2, NUMA nodes and a standalone kubelet. It needs root, but no KVM.
//
//	go run -C tools ./vm                       all scenarios, with the newest kubelet
//	go run -C tools ./vm -kubelet 1.34 boot    vm/scenarios/boot.sh
//	go run -C tools ./vm /tmp/mine.sh          any other script
//
// A scenario is a bash script that runs as root on a fresh disk, with the functions of
// node.sh. A line such as "#boot -cores 3" boots that disk again, on other hardware.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/kubeckpt/ckpt/tools/upstream"
)

type options struct {
	cache, kubelet, containerd, deb, suite, mirror string
	timeout                                        time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.cache, "cache", "", "where kubelets, containerd and the base system are kept (default: ckpt-live in the user's cache directory)")
	flag.StringVar(&o.kubelet, "kubelet", "", "a release such as 1.34, or the absolute path of a kubelet (default: the newest)")
	flag.StringVar(&o.containerd, "containerd", upstream.DefaultContainerd, upstream.ContainerdUsage)
	flag.StringVar(&o.deb, "deb", "", "absolute path of the package to install (default: build it with tools/release)")
	flag.StringVar(&o.suite, "suite", "trixie", "the Debian release, which decides those of systemd and runc")
	flag.StringVar(&o.mirror, "mirror", "", "the Debian mirror (default: the one that apt uses)")
	flag.DurationVar(&o.timeout, "timeout", 30*time.Minute, "time limit from each boot to its shutdown")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := o.run(ctx, flag.Args())
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "vm:", err)
		os.Exit(1)
	}
}

func (o options) run(ctx context.Context, names []string) error {
	if len(names) == 0 {
		names, _ = filepath.Glob("vm/scenarios/*.sh") // the pattern is valid
	}
	scenarios := make([][]boot, len(names))
	for i, name := range names {
		if !strings.Contains(name, "/") {
			name = "vm/scenarios/" + name + ".sh"
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if scenarios[i], err = parseScenario(string(text)); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	dir, err := os.MkdirTemp("", "ckpt-vm")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := o.install(ctx, dir); err != nil {
		return err
	}
	var failed error
	for i, boots := range scenarios {
		fmt.Println("===", names[i])
		if err := o.play(ctx, dir, boots); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", names[i], err))
		}
	}
	return failed
}

// play runs one scenario on a new disk.
func (o options) play(ctx context.Context, dir string, boots []boot) error {
	if err := command(ctx, "mkfs.ext4", "-qF", "-d", dir+"/root", dir+"/disk", "6G"); err != nil {
		return err
	}
	var failed error
	for _, b := range boots {
		failures, err := b.run(ctx, dir, o.timeout)
		if failed = errors.Join(failed, errors.Join(failures...), err); err != nil {
			break
		}
	}
	return failed
}
