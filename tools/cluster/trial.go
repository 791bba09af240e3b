//go:build linux

package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// trial is a node with pods, whose kubelet loses its state files.
type trial struct {
	Machine *machine.Machine `json:"machine"`
	// Config are fields of the kubelet's configuration, and Since the first release that
	// knows them.
	Config map[string]any `json:"config"`
	Since  string         `json:"since"`
	// Static pods are in files on the node, and Pods in the API server: specifications
	// by name.
	Static map[string]map[string]any `json:"static"`
	Pods   map[string]map[string]any `json:"pods"`

	name, kubelet string
	losses        []loss
	once          bool // only the first loss that comes about
}

func readTrials() (trials map[string]trial, err error) {
	text, err := data.ReadFile("trials.yaml")
	if err != nil {
		return nil, err
	}
	return trials, yaml.UnmarshalStrict(text, &trials)
}

// trials are all whose name contains one of names, with each kubelet; or some made at
// random, with one of the kubelets each.
func (c *cluster) trials(names []string, random int, seed uint64) (all []trial, err error) {
	add := func(name, kubelet string, t trial) {
		t.name, t.kubelet = name+", kubelet "+releaseOf(kubelet), kubelet
		if releaseOf(kubelet) < t.Since {
			return
		}
		if len(names) == 0 || slices.ContainsFunc(names, func(part string) bool { return strings.Contains(t.name, part) }) {
			all = append(all, t)
		}
	}
	for i := range random {
		kubelet := c.binaries[i%len(c.binaries)]
		add(fmt.Sprintf("random-%d-%04d", seed, i), kubelet, randomTrial(seed, uint64(i), releaseOf(kubelet)))
	}
	if random == 0 {
		known, err := readTrials()
		if err != nil {
			return nil, err
		}
		for _, kubelet := range c.binaries {
			for _, name := range slices.Sorted(maps.Keys(known)) {
				t := known[name]
				t.losses = losses
				add(name, kubelet, t)
			}
		}
	}
	if len(all) == 0 {
		err = fmt.Errorf("no trial has a name that contains %s", strings.Join(names, " or "))
	}
	return all, err
}

func releaseOf(kubelet string) string { return strings.TrimPrefix(filepath.Base(kubelet), "kubelet-") }

// try tries trials, several at the same time.
func (c *cluster) try(names []string, random int, seed uint64) error {
	if err := c.up(0, ""); err != nil {
		return err
	}
	defer c.down()
	trials, err := c.trials(names, random, seed)
	if err != nil {
		return err
	}
	var (
		next    = make(chan trial)
		workers sync.WaitGroup
		lock    sync.Mutex
		count   = map[string]int{}
	)
	for n := range min(c.nodes, maxNodes) {
		workers.Go(func() {
			for t := range next {
				results, err := c.play(n+1, t)
				if err != nil {
					results = append(results, result{bad, err.Error()})
				}
				lock.Lock()
				for _, r := range results {
					fmt.Printf("%s  %s, %s\n", r.end, t.name, r.text)
					count[r.end]++
				}
				lock.Unlock()
			}
		})
	}
	for _, t := range trials {
		next <- t
	}
	close(next)
	workers.Wait()
	fmt.Printf("%d kept everything, %d named the pods that lost something, %d failed\n", count[kept], count[named], count[bad])
	if count[bad] > 0 {
		return errors.New("not all went well")
	}
	return nil
}

// result is how a loss ended.
type result struct{ end, text string }

const (
	kept  = "kept  "
	named = "named " // ckpt had named all pods that lost something
	bad   = "FAILED"
)

// play loses the files of a node.
func (c *cluster) play(number int, t trial) (results []result, err error) {
	node := fmt.Sprintf("node-%d", number)
	if t.Machine == nil {
		t.Machine = &machine.Machine{NUMA: 2, Cores: 4, Threads: 1, MemoryKiB: []int{8 << 20, 8 << 20}}
	}
	if err := c.addMadeUpNode(number, t.kubelet, *t.Machine, t.Config); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil || slices.ContainsFunc(results, func(r result) bool { return r.end == bad }) {
			os.Rename(c.path(node, "kubelet.log"), c.path(t.name+".log"))
		}
		err = errors.Join(err, c.stop(node), c.forget(node)) // the next one has other hardware
	}()
	for name, spec := range t.Static {
		if err := c.addStaticPod(node, name, spec); err != nil {
			return nil, err
		}
	}
	var pods []map[string]any
	for _, name := range slices.Sorted(maps.Keys(t.Pods)) {
		pods = append(pods, manifest(name, node, t.Pods[name]))
	}
	if err := c.ready(node); err != nil {
		return nil, err
	}
	if err := c.create(node, pods...); err != nil {
		return nil, err
	}
	for _, l := range t.losses {
		r, err := c.lose(node, l)
		if errors.Is(err, errMissed) {
			if err := errors.Join(c.startKubelet(node), c.deletePod(node, newcomer)); err != nil {
				return results, err
			}
			continue
		}
		if err != nil {
			return results, fmt.Errorf("%s: %w", l.name, err)
		}
		r.text = l.name + ": " + r.text
		if results = append(results, r); t.once {
			break
		}
	}
	return results, nil
}

// lose has a kubelet lose files, and ckpt bring it back.
func (c *cluster) lose(node string, l loss) (r result, err error) {
	before, free, err := c.prepare(node)
	if err != nil {
		return r, err
	}
	if err := l.do(c, node); err != nil {
		return r, err
	}
	if l.kubelet == kubeletCrashing {
		if err := c.crash(node); err != nil {
			return r, err
		}
	}
	said, err := c.fixLoss(node, l)
	refusal := ""
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.ExitCode() == 1 {
		refusal = said
		said, err = c.fixLoss(node, l, allowLossFlag)
	}
	if err != nil {
		return r, err
	}
	if l.kubelet == kubeletStopped { // whoever has stopped it starts it
		if err := c.startKubelet(node); err != nil {
			return r, err
		}
	}
	service := c.serviceStateOf(node)
	if !isActive(service) {
		return r, fmt.Errorf("the kubelet does not run after\n%s", said)
	}
	// The kubelet takes a new pod only after those that run already.
	taken, err := c.arrive(node)
	if err == nil && free && !taken { // a static pod that does not fit may have had CPUs for a moment
		err = c.deletePod(node, newcomer)
		if err == nil {
			_, err = c.arrive(node)
		}
	}
	if err != nil {
		return r, fmt.Errorf("%w, after\n%s", err, said)
	}
	time.Sleep(2500 * time.Millisecond) // twice the period in which it sets CPUs again
	after, err := c.look(node)
	if err != nil {
		return r, err
	}
	lost := compare(before, after)
	if why := refused(before, after); free && refusal == "" && why != "" {
		lost[newcomer] = harm{Text: why}
	}
	if c.serviceStateOf(node) != service {
		lost["kubelet"] = harm{Text: "the kubelet has ended"}
	}
	r = result{kept, fmt.Sprintf("%d running; %s", len(before.held), changes(said))}
	if refusal != "" {
		r = result{named, "refused, and " + r.text}
	}
	for _, pod := range slices.Sorted(maps.Keys(lost)) {
		if !regexp.MustCompile(`\b` + node + "/" + pod + `([^\w-]|$)`).MatchString(refusal) {
			r.end = bad
		}
		r.text += "\n  " + lost[pod].Text
	}
	if r.end != kept {
		r.text += "\n" + refusal + said
	}
	return r, c.deletePod(node, newcomer)
}

// fixLoss runs ckpt fix, and repeats it once if ckpt says that the node has changed. A running kubelet may write a lost
// file again after ckpt has made its plan, because it still has to remove the entries of a pod that was just deleted.
func (c *cluster) fixLoss(node string, l loss, flags ...string) (said string, err error) {
	command := append([]string{"ckpt", "fix", "--yes"}, flags...)
	said, err = c.output(node, command...)
	if err == nil || !strings.Contains(err.Error(), "the node has changed since the plan was made") {
		return said, err
	}
	if l.kubelet == kubeletRunning && !isActive(c.serviceStateOf(node)) {
		return said, fmt.Errorf("the kubelet no longer runs after %w", err)
	}
	fmt.Printf("%s, %s: ckpt fix asked to be repeated\n", node, l.name)
	return c.output(node, command...)
}

// prepare returns what runs on a node, and whether one more pod can have a CPU to itself.
func (c *cluster) prepare(node string) (v view, free bool, err error) {
	if free, err = c.arrive(node); err == nil {
		err = c.deletePod(node, newcomer)
	}
	if err == nil {
		v, err = c.look(node)
	}
	return v, free, err
}

// arrive makes a new pod, and reports whether the kubelet takes it.
func (c *cluster) arrive(node string) (bool, error) {
	if err := c.create(node, oneCPU(node)); err != nil {
		return false, err
	}
	pods, err := c.pods(node)
	return pods[newcomer].Status.Phase == "Running", err
}

// changes are what ckpt says that it changes.
func changes(said string) string {
	var all []string
	for line := range strings.Lines(said) {
		if what, ok := strings.CutPrefix(line, "  change  "); ok {
			all = append(all, strings.TrimSpace(what))
		}
	}
	return strings.Join(all, "; ")
}
