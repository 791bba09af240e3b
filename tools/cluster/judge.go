//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// currentReleases are the kubelets that the judge tries by default.
const currentReleases = "1.35,1.36,1.37,1.38"

// judge runs random trials on several nodes at a time.
type judge struct {
	*cluster
	recordings, logs string
	only             int

	lock      sync.Mutex
	remaining int // trials that no node has begun
	lastNode  int
	tally     tally
}

func (j *judge) run(trials string, seed uint64) (err error) {
	j.remaining, err = strconv.Atoi(trials)
	if err != nil || j.remaining < 1 {
		return fmt.Errorf("judge takes a number of trials, not %q", trials)
	}
	j.dir, err = os.MkdirTemp("", "ckpt-judge")
	if err != nil {
		return err
	}
	cleanUp := sync.OnceValue(func() error {
		if err := j.down(); err != nil {
			return err
		}
		return os.RemoveAll(j.dir)
	})
	defer func() { err = errors.Join(err, cleanUp()) }()
	interrupt := make(chan os.Signal, 1)
	signal.Notify(interrupt, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	go func() {
		received := <-interrupt
		for received == syscall.SIGPIPE && !isOutputClosed() { // any broken connection raises it too
			received = <-interrupt
		}
		j.lock.Lock() // for good: no node is added, and no broken trial is counted
		exit(errors.Join(fmt.Errorf("interrupted: %s", received), j.tally.print(os.Stdout), cleanUp()))
	}()
	if err := j.up(0, ""); err != nil {
		return err
	}
	if err := j.addRuntimeClass(); err != nil {
		return err
	}
	began := time.Now()
	failures := make([]error, min(j.nodes, maxNodes))
	var workers sync.WaitGroup
	for i := range failures {
		workers.Go(func() { failures[i] = j.work(i+1, seed) })
	}
	workers.Wait()
	minutes := time.Since(began).Minutes()
	fmt.Printf("\n%d trials in %.1f minutes: %.1f a minute, recorded in %s\n", len(j.tally), minutes, float64(len(j.tally))/minutes, j.recordings)
	return errors.Join(append(failures, j.tally.print(os.Stdout))...)
}

func isOutputClosed() bool {
	output := []unix.PollFd{{Fd: int32(syscall.Stdout)}}
	unix.Poll(output, 0) // if it fails, the next line of output raises the signal again
	return output[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}

// work tries one planned node after the other in the same place of the cluster.
func (j *judge) work(place int, seed uint64) error {
	for {
		plan := j.nextNode(seed)
		if plan == nil {
			return nil
		}
		b := &bench{cluster: j.cluster, place: place, node: fmt.Sprint("node-", place), plan: plan, logs: j.logs}
		if err := errors.Join(j.tryNode(b), b.close()); err != nil {
			return err
		}
	}
}

// nextNode also claims the node's first trial. It returns nil if none is left.
func (j *judge) nextNode(seed uint64) *nodePlan {
	j.lock.Lock()
	defer j.lock.Unlock()
	onlyDone := j.only > 0 && j.lastNode > 0
	if j.remaining == 0 || onlyDone {
		return nil
	}
	j.remaining--
	j.lastNode = max(j.lastNode+1, j.only)
	return planNode(seed, j.lastNode, j.releases())
}

// releases returns those of the cluster's kubelets, sorted and each once.
func (c *cluster) releases() (all []string) {
	for _, binary := range c.binaries {
		all = append(all, releaseOf(binary))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (j *judge) claimTrial() bool {
	j.lock.Lock()
	defer j.lock.Unlock()
	if j.remaining == 0 {
		return false
	}
	j.remaining--
	return true
}

// tryNode runs the trials of a node for as long as it stays healthy.
func (j *judge) tryNode(b *bench) error {
	for i, t := range b.plan.trials {
		if i > 0 && !j.claimTrial() {
			return nil
		}
		r := &recording{Name: fmt.Sprint(b.plan.name, "-", t.number), Question: t.question, files: map[string]string{}}
		before := b.plan.clone(t.Release)
		said, err := b.try(t, r)
		if err == nil {
			err = b.tryWithoutAdvice(before, t, r)
		}
		if err != nil {
			r.Unsettled = err.Error()
		}
		j.lock.Lock()
		j.tally.add(os.Stdout, r, said)
		j.lock.Unlock()
		if err != nil {
			return nil
		}
		if err := r.write(j.recordings); err != nil {
			return err
		}
		asPlanned := r.Steps == nil && r.Outcome.isHarmless()
		if !asPlanned || t.Plugin == pluginGone {
			return nil
		}
	}
	return nil
}
