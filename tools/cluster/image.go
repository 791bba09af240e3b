//go:build linux

package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/kubeckpt/ckpt/tools/busybox"
)

// addImage loads an image archive into all nodes, now and whenever they start.
func (c *cluster) addImage(archive string) error {
	if err := os.MkdirAll(c.path("images"), 0o755); err != nil {
		return err
	}
	if err := copyFile(c.path("images", filepath.Base(archive)), archive); err != nil {
		return err
	}
	nodes, err := filepath.Glob(c.path("node-*"))
	if err != nil {
		return err
	}
	for _, node := range nodes {
		err = errors.Join(err, c.loadImages(filepath.Base(node)))
	}
	return err
}

// loadImages loads all images into a node.
func (c *cluster) loadImages(node string) error {
	images, err := filepath.Glob(c.path("images/*.tar"))
	if err != nil {
		return err
	}
	return eventually("containerd of "+node, func() error {
		for _, image := range images {
			if _, err := c.output(node, "ctr", "--namespace=k8s.io", "images", "import", "--snapshotter=overlayfs", image); err != nil {
				return err
			}
		}
		return nil
	})
}

// makeBusybox makes the image busybox:1, which sleeps unless it is told to do something
// else. Sandboxes are made of it, too.
func (c *cluster) makeBusybox() error {
	at := c.path("images/busybox.tar")
	if _, err := os.Stat(at); err == nil {
		return nil
	}
	program, err := exec.LookPath("busybox")
	if err != nil {
		return errors.New("install runc, containernetworking-plugins and busybox-static first")
	}
	return busybox.WriteImage(at, program)
}
