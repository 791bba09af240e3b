//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// randomTrial is a node with as many pods as fit, and then some: the kubelet turns those
// away. The same seed and number make the same one.
func randomTrial(seed, number uint64, release string) trial {
	r := rand.New(rand.NewPCG(seed, number))
	one := func(from ...int) int { return from[r.IntN(len(from))] }
	t := trial{
		Machine: &machine.Machine{NUMA: one(1, 2, 2), Cores: one(2, 3, 4), Threads: one(1, 1, 2)},
		Pods:    map[string]map[string]any{},
		Static:  map[string]map[string]any{},
		once:    true,
	}
	if r.IntN(4) == 0 {
		t.Config = map[string]any{"topologyManagerPolicy": "best-effort"}
	}
	pages := one(0, 0, 256)
	for range t.Machine.NUMA {
		t.Machine.Huge2M = append(t.Machine.Huge2M, pages)
		t.Machine.MemoryKiB = append(t.Machine.MemoryKiB, one(4<<20, 8<<20))
	}
	free := t.Machine.NUMA * t.Machine.Cores * t.Machine.Threads
	some := func(ends bool) map[string]any {
		whole := one(1, 1, 2, 3)
		if !ends {
			free -= whole
		}
		cpus, memory := fmt.Sprint(whole), fmt.Sprint(one(16, 64, 1024, 3000))+"Mi"
		if r.IntN(5) == 0 {
			cpus = fmt.Sprint(one(100, 500, 1500)) + "m"
		}
		limits := map[string]any{"cpu": cpus, "memory": memory}
		if pages > 0 && !ends && r.IntN(2) == 0 {
			limits["hugepages-2Mi"] = fmt.Sprint(one(2, 100, 300)) + "Mi"
		}
		c := map[string]any{"resources": map[string]any{"limits": limits}}
		switch {
		case ends:
			c["command"] = []any{"true"}
		case r.IntN(8) == 0: // again and again
			c["command"] = []any{"false"}
		case r.IntN(8) == 0:
			c["resources"] = map[string]any{"requests": map[string]any{"memory": memory}}
		}
		return c
	}
	for i := 0; free > 0 && i < 6; i++ {
		pod := map[string]any{}
		var containers, before []any
		for range one(1, 1, 2) {
			containers = append(containers, some(false))
		}
		for range one(0, 0, 0, 1, 2) {
			c := some(true)
			if r.IntN(3) == 0 {
				c["restartPolicy"], c["command"] = "Always", nil
			}
			before = append(before, c)
		}
		pod["containers"] = containers
		if before != nil {
			pod["initContainers"] = before
		}
		if r.IntN(10) == 0 && release >= "1.34" {
			amounts := map[string]any{"cpu": 1, "memory": "64Mi"}
			limits := map[string]any{"requests": amounts, "limits": amounts}
			pod = map[string]any{"resources": limits, "containers": []any{map[string]any{"resources": limits}, map[string]any{}}}
		}
		if name := fmt.Sprintf("p%d", i); r.IntN(8) == 0 {
			t.Static[name] = pod
		} else {
			t.Pods[name] = pod
		}
	}
	first := r.IntN(len(losses))
	t.losses = slices.Concat(losses[first:], losses[:first]) // a full node misses some
	return t
}
