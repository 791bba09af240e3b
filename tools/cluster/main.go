//go:build linux

// Command cluster starts a real Kubernetes cluster on this machine, and tries on its
// nodes whether ckpt brings a kubelet back without taking anything from its pods.
//
//	go run -C tools ./cluster                      all trials
//	go run -C tools ./cluster sidecar              trials whose name contains "sidecar"
//	go run -C tools ./cluster -random 50 -seed 7   nodes made at random
//	go run -C tools ./cluster busy 1000            checks of a healthy node while pods come and go
//
// It also starts a cluster to look at by hand:
//
//	go run -C tools ./cluster up 3
//	go run -C tools ./cluster on control kubectl get nodes
//	go run -C tools ./cluster on node-1 systemctl stop kubelet
//	go run -C tools ./cluster on node-1 ckpt fix
//	go run -C tools ./cluster image ../dist/ckpt_image.tar
//	go run -C tools ./cluster down
//
// Each node has its own processes, network, control groups, /run, /var/lib and
// /var/log. It has no systemd: this program stands in for systemctl. Nothing is
// installed, and down leaves nothing but what was built.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
)

func main() {
	// On a node, this program is also its first process, systemctl and runc.
	if role, ok := roles[filepath.Base(os.Args[0])]; ok {
		exit(role(os.Args[1:]))
	}
	c := &cluster{}
	flag.StringVar(&c.dir, "dir", filepath.Join(os.TempDir(), "ckpt-nodes"), "where the cluster is")
	flag.StringVar(&c.cache, "cache", "", "where programs are built and found (default: ckpt-live in the user's cache directory)")
	flag.StringVar(&c.kubelets, "kubelet", "1.35", "releases of the kubelets, such as 1.32,1.38")
	flag.IntVar(&c.nodes, "nodes", 3, "how many nodes are tried at the same time")
	machine := flag.String("machine", "", "for up: the nodes' hardware as JSON, such as {\"numa\":2,\"cores\":4,\"threads\":1,\"memoryKiB\":[8388608,8388608]} (default: this machine's)")
	random := flag.Int("random", 0, "try so many nodes made at random instead of the trials")
	seed := flag.Uint64("seed", 1, "of what is made at random")
	flag.Parse()
	exit(c.run(flag.Args(), *machine, *random, *seed))
}

var roles = map[string]func(args []string) error{
	"first-process": firstProcess,
	"part":          part,
	"systemctl":     systemctl,
	"runc":          runc,
}

func exit(err error) {
	if code, ok := err.(*exec.ExitError); ok { // of a command that said why
		os.Exit(code.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "cluster:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func (c *cluster) run(args []string, machine string, random int, seed uint64) error {
	verb := ""
	if len(args) > 0 {
		verb = args[0]
	}
	switch {
	case verb == "up":
		nodes := 1
		if len(args) > 1 {
			var err error
			if nodes, err = strconv.Atoi(args[1]); err != nil || nodes < 1 || nodes > maxNodes {
				return errors.New("a cluster has 1 to 9 nodes")
			}
		}
		return c.up(nodes, machine)
	case verb == "busy" && len(args) == 2:
		checks, err := strconv.Atoi(args[1])
		if err != nil {
			return err
		}
		return c.busy(checks, seed)
	case verb == "down":
		return c.down()
	case verb == "on" && len(args) > 2:
		cmd := c.on(args[1], args[2:]...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
		return cmd.Run()
	case verb == "image" && len(args) == 2:
		return c.addImage(args[1])
	}
	return c.try(args, random, seed)
}
