//go:build linux

// Command cluster starts a real Kubernetes cluster on this machine, and tries on its
// nodes whether ckpt brings a kubelet back without taking anything from its pods.
//
//	go run -C tools ./cluster                      all trials
//	go run -C tools ./cluster sidecar              trials whose name contains "sidecar"
//	go run -C tools ./cluster -random 50 -seed 7   nodes made at random
//	go run -C tools ./cluster busy 1000            checks of a healthy node while pods come and go
//	go run -C tools ./cluster example FILE         a recording like examples/healthy-node.tar.gz
//	go run -C tools ./cluster claims 500           faults of DRA claims, and checks while claims come and go
//
// # The judge
//
// The judge tests ckpt's answers against what real kubelets then do:
//
//	go run -C tools ./cluster -seed 7 -record /tmp/trials judge 200
//	go run -C tools ./cluster -seed 7 -only 12 -logs /tmp/logs judge 4
//	go run -C tools ./cluster replay /tmp/trials
//
// By default, the nodes run kubelets 1.35 to 1.38, with upgrades and rollbacks between them.
// A seed and the list of kubelets decide each node's hardware, policies, workloads and
// trials; -only repeats one node. Trial 7-012-3 is the third on node 12 of seed 7. Pods
// come from Deployments, DaemonSets, Jobs and manifests, or have no controller. Among them
// are pairs of replicas, running Jobs with restartPolicy Never, and critical DaemonSets.
// Some wait for an init container or an image, crash, terminate or are being resized, with or
// without a device. Their device plugin may return late or never. A restart can reject some
// crashing pods for full-pcpus-only, or for the memory of a completed init container. Half of
// the kubelets have the default reconcile period of 10 seconds, and the others 1 second.
// -ckpt names a binary to test instead of this checkout.
//
// A trial runs "ckpt verify" with and without --pods, and starts a kubelet. The API server,
// the control groups and the kubelet's own files show what pods lost, also after the
// waiting containers have started. New pods then ask for the free devices, and must not get
// one that is in use. Half of the trials are of the last six kinds:
//
//	restart      nothing changes
//	reconfigure  ckpt is asked with --set
//	upgrade      ckpt is asked with --kubelet, about the next or the previous release
//	damage       a state file is damaged, deleted, replaced by an older copy, or written anew by a
//	             kubelet that has started without it
//	fix          the same, and then "ckpt fix --yes" runs, for the node or for the named files
//	reseal       the CPU file is edited, and "ckpt fix --reseal" runs, if need be with --allow-loss
//	policy       a static policy is switched on under running pods
//	edit         the configuration is edited before ckpt is asked
//	loop         ckpt is asked while the kubelet crashes again and again, after an edit, damage or both
//	reboot       also on less hardware, with empty allocation files, without the API server, and
//	             with "ckpt fix --boot"
//	manifest     a static pod is changed or added while the kubelet is stopped
//	resize       resizing is rolled back while a resize is pending
//
// In some trials the kubelet starts whatever the answer. In the others, the printed advice
// is taken first, step by step. Only --yes is added to it, and ckpt is asked again with
// --pods if it says so, or if kubectl would refuse the drain. A disruption budget makes a third
// of the drains fail. The judge then goes on as a script would, and relies on ckpt's check
// before the restart. It only leaves out a step that accepts a loss. A start "if the answer is
// good" needs exit code 0, and a start "unless the answer is bad" needs any code but 1. The
// node does not wait: after each step, a failing kubelet starts again, unless its unit is stopped.
// If the advice is to restart the device plugin, the judge does so and asks again. The recording
// then has the node after that restart.
//
//	right            the answer was certain and came true, or the advice or fix hurt no pod
//	harmful fix      after those, the kubelet did not start, or a pod that they had not named lost something;
//	                 or after fix --boot, a static pod runs only once the state files are deleted
//	bad advice       a step failed, did needless harm, or has --allow-loss where --pods makes that needless;
//	                 or the check before the restart had a bad answer, although all steps had worked;
//	                 or the kubelet stayed down for empty allocation files after fix --boot
//	false all-clear  verify missed a loss or a failure, or fix found nothing to do about one
//	false alarm      what verify was certain of did not happen, or a step changed a setting needlessly
//	false warning    a warning that is no part of the answer, about a node that nobody has touched
//	loss             fix ran with --allow-loss, or a pod lost what the advice or fix had announced
//	may/unknown      verify was not certain, fix refused, a step needs a person, or a check was not certain
//	unsettled        the pods did not reach the planned state, so nothing was judged
//	other plan       in a replay, ckpt advises or writes something else than was tried
//
// Harm without a warning is wrong, even if a plain restart does the same harm. Each of the two
// answers is wrong if it has exit code 0 and a pod then loses something, even if the advice with
// --pods has named that pod. A rejection is also wrong if "ckpt fix" has exited 0 for the whole
// node, or if the steps start the kubelet only "if the answer is good". That last rule does not
// apply with --allow-loss or after a reboot.
//
// In the printed plan for named files, only an "impact" row announces a loss. Without --allow-loss,
// that row excuses nothing if fix itself started the kubelet.
//
// Harm is needless in these cases, even if ckpt has announced it:
//
//   - A step deletes or restarts a pod that runs and has lost nothing.
//   - A command deletes a running pod that has no controller.
//   - A command other than a drain deletes a running pod with restartPolicy Never, or several replicas.
//   - A step stops a critical pod that the kubelet would keep.
//   - A step drains the node or stops pods, although no pod loses anything without the advice.
//   - "ckpt fix" finds the kubelet working, and leaves it failing.
//
// A pod is idle if it runs no app container. If a restart may reject a pod, the right answer
// depends on the reason, and on what the pod runs:
//
//	late plugin, no container runs     a warning that names the pod, and exit code 0; fix goes ahead
//	late plugin, init container runs   the same, but fix needs consent to stop a working kubelet
//	late plugin, app container runs    exit code 1; fix needs consent
//	any other reason                   exit code 1; fix prevents the rejection, or needs consent
//
// The warning is right whether or not the kubelet then rejects the idle pod for its plugin. A
// fix is harmful if it stops a working kubelet without consent, and the pod of the second row
// is then rejected.
//
// Caution is wrong too if it protects nothing:
//
//   - Exit code 1 is a false alarm if the only risk is that of a late plugin to an idle pod.
//   - Steps with --allow-loss for that risk are bad advice, unless the second row demands consent.
//   - So are steps with --allow-loss for a CPU or memory file whose policy assigns nothing.
//   - So are steps with --allow-loss for empty allocation files after a boot.
//
// To see what happens without the advice, the judge repeats the trial that way on a twin: a new
// node with the same hardware, configuration and workloads.
//
// The judge also checks a law: the answer without --pods is the answer with it, or less certain.
// The exit code is 1 after a wrong answer or a broken law, if over 5 % of the trials are unsettled,
// and unless over a third of the answers with --pods are right. Last,
// it counts the settings and upgrades that at most restarted pods, and how many of them got a
// quiet answer: exit code 0, and no other notes than those on pods that really restarted.
// The aim is 75 %, and 95 % with --pods.
//
// A recording has trial.json with the question, the steps and the outcome, pods.json, and
// node.tar.gz from "ckpt collect"; fix-pods.json and fix.tar.gz are from just before a fix.
// A replay needs neither a cluster nor root.
//
// # By hand
//
// It also starts a cluster to look at:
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
// installed, and down leaves only what was built, and the directory /etc/containerd.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/kubeckpt/ckpt/tools/upstream"
)

func main() {
	// On a node, this program is also its first process, systemctl and runc.
	if role, ok := roles[filepath.Base(os.Args[0])]; ok {
		exit(role(os.Args[1:]))
	}
	c := &cluster{}
	j := &judge{cluster: c}
	flag.StringVar(&c.ckpt, "ckpt", "", "the binary under test (default: one built from this checkout)")
	flag.StringVar(&j.recordings, "record", filepath.Join(os.TempDir(), "ckpt-trials"), "for judge: the directory to record trials in")
	flag.StringVar(&j.logs, "logs", "", "for judge: the directory to keep the kubelets' logs in")
	flag.IntVar(&j.only, "only", 0, "for judge: try only the node with this number")
	flag.StringVar(&c.dir, "dir", filepath.Join(os.TempDir(), "ckpt-nodes"), "where the cluster is")
	flag.StringVar(&c.cache, "cache", "", "where programs are built and found (default: ckpt-live in the user's cache directory)")
	flag.StringVar(&c.kubelets, "kubelet", "", "releases of the kubelets (default: 1.35, and for judge "+currentReleases+")")
	flag.StringVar(&c.controlPlane, "control-plane", "", "absolute path of a directory with etcd, kube-apiserver, kube-controller-manager, kube-scheduler and kubectl (default: build them)")
	flag.StringVar(&c.containerd, "containerd", upstream.DefaultContainerd, upstream.ContainerdUsage)
	flag.IntVar(&c.nodes, "nodes", 3, "how many nodes are tried at the same time")
	machine := flag.String("machine", "", "for up: the nodes' hardware as JSON, such as {\"numa\":2,\"cores\":4,\"threads\":1,\"memoryKiB\":[8388608,8388608]} (default: this machine's)")
	random := flag.Int("random", 0, "try so many nodes made at random instead of the trials")
	seed := flag.Uint64("seed", 1, "of what is made at random")
	flag.Parse()
	if flag.NArg() == 2 && flag.Arg(0) == "judge" {
		c.kubelets = cmp.Or(c.kubelets, currentReleases)
		exit(j.run(flag.Arg(1), *seed))
	}
	if flag.NArg() > 1 && flag.Arg(0) == "replay" {
		exit(c.replay(flag.Args()[1:]))
	}
	c.kubelets = cmp.Or(c.kubelets, "1.35")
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
	case verb == "claims" && len(args) == 2:
		checks, err := strconv.Atoi(args[1])
		if err != nil {
			return err
		}
		return c.claimTrials(checks, seed)
	case verb == "example" && len(args) == 2:
		return c.recordExample(args[1])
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
