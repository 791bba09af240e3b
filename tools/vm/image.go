//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/kubeckpt/ckpt/tools/busybox"
	"github.com/kubeckpt/ckpt/tools/upstream"
)

// install makes the node's file tree in dir/root.
func (o options) install(ctx context.Context, dir string) error {
	cache, err := upstream.Cache(o.cache)
	if err != nil {
		return err
	}
	base := filepath.Join(cache, "debian-"+o.suite)
	if _, err := os.Stat(base); err != nil {
		fmt.Fprintf(os.Stderr, "installing Debian %s, which takes minutes the first time\n", o.suite)
		// With mounts and processes of its own, an interrupted installation leaves none behind.
		if err := command(ctx, "unshare", "--mount", "--pid", "--kill-child", "bash", "vm/base.sh", base, o.suite, o.mirror); err != nil {
			return err
		}
	}
	if !filepath.IsAbs(o.kubelet) {
		known, err := upstream.Releases()
		if err != nil {
			return err
		}
		if o.kubelet, err = upstream.Kubelet(cache, upstream.Version(cmp.Or(o.kubelet, known[len(known)-1]), known)); err != nil {
			return err
		}
	}
	if o.deb == "" {
		o.deb = "../dist/ckpt_linux_amd64.deb"
		if err := command(ctx, "go", "run", "-C", "release", ".", "-platforms", "linux/amd64"); err != nil {
			return err
		}
	}
	runtime, err := upstream.Containerd(cache, o.containerd)
	if err != nil {
		return err
	}
	if err := command(ctx, "bash", append([]string{"vm/install.sh", base, dir + "/root", o.kubelet, o.deb}, runtime...)...); err != nil {
		return err
	}
	return busybox.WriteImage(dir+"/root/busybox.tar", base+"/usr/bin/busybox")
}

func command(ctx context.Context, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, tail(out))
	}
	return nil
}

func tail(log []byte) []byte { return log[max(0, len(log)-4096):] }
