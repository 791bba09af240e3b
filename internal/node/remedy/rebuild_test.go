package remedy_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// crowd fills a node with pods at random: what their containers have, and what the
// files say of that. Some containers have ended, and of some of these the runtime has
// no record.
func crowd(t *testing.T, r *rand.Rand) (q startup.Input, pods []running.Pod) {
	q = healthy(t)
	free := []int{2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}
	r.Shuffle(len(free), func(i, j int) { free[i], free[j] = free[j], free[i] })
	cpus := &kubelet.CPUState{PolicyName: "static", Entries: map[string]map[string]string{}}
	blocks := kubelet.ContainerMemory{}
	for n := range 1 + r.IntN(6) {
		pod := running.Pod{UID: fmt.Sprintf("00000000-0000-4000-8000-%012d", n)}
		for c := range 1 + r.IntN(3) {
			ctr := running.Container{Name: fmt.Sprint("c", c), Runs: c == 0 || r.IntN(3) > 0, Memory: map[string]uint64{"memory": 1 << 30}}
			if want := r.IntN(4); want > 0 && want <= len(free) {
				ctr.Asked, ctr.CPUs, free = want, cpuset.New(free[:want]...), free[want:]
				if cpus.Entries[pod.UID] == nil {
					cpus.Entries[pod.UID] = map[string]string{}
				}
				cpus.Entries[pod.UID][ctr.Name] = ctr.CPUs.String()
			}
			if ctr.Runs {
				ctr.NUMANodes = []int{r.IntN(2)}
				if blocks[pod.UID] == nil {
					blocks[pod.UID] = map[string][]kubelet.Block{}
				}
				blocks[pod.UID][ctr.Name] = []kubelet.Block{{NUMAAffinity: ctr.NUMANodes, Type: "memory", Size: 1 << 30}}
			} else if r.IntN(4) == 0 {
				ctr = running.Container{Name: ctr.Name}
			}
			pod.Containers = append(pod.Containers, ctr)
		}
		pods = append(pods, pod)
	}
	pool := cpuset.New(append([]int{0, 1}, free...)...)
	cpus.DefaultCPUSet = pool.String()
	for i := range pods { // those without CPUs of their own run in the pool
		for j := range pods[i].Containers {
			if c := &pods[i].Containers[j]; c.Runs && c.Asked == 0 {
				c.CPUs = pool
			}
		}
	}
	booked, err := startup.RebuildMemoryState(q, &kubelet.MemoryState{PolicyName: "Static", Entries: blocks})
	if err != nil {
		t.Fatal(err)
	}
	delete(q.Files, allocated)
	encode(t, &q, cpu, cpus)
	encode(t, &q, memory, booked)
	q.Running = &startup.Running{Alive: true, Pods: pods}
	return q, pods
}

// damages are what befalls a file.
var damages = []func(r *rand.Rand, q *startup.Input, file string){
	func(_ *rand.Rand, q *startup.Input, file string) { delete(q.Files, file) },
	func(_ *rand.Rand, q *startup.Input, file string) { q.Files[file] = []byte{} },
	func(r *rand.Rand, q *startup.Input, file string) {
		q.Files[file] = q.Files[file][:r.IntN(len(q.Files[file]))]
	},
	func(r *rand.Rand, q *startup.Input, file string) {
		blob := bytes.Clone(q.Files[file])
		from := r.IntN(len(blob))
		clear(blob[from:min(len(blob), from+512)]) // a block that was never written
		q.Files[file] = blob
	},
}

// After a file is lost, each container that runs has in it what it had, or its pod is named.
func TestRebuild(t *testing.T) {
	kept, named := 0, 0
	for seed := range effort.Times(60) {
		r := rand.New(rand.NewPCG(uint64(seed), 7))
		q, pods := crowd(t, r)
		was := q.Files
		q.Files = startup.Files{cpu: was[cpu], memory: was[memory]}
		for _, file := range [][]string{{cpu}, {memory}, {cpu, memory}}[r.IntN(3)] {
			damages[r.IntN(len(damages))](r, &q, file)
		}
		plan, err := remedy.Find(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		if !plan.After.Starts {
			t.Errorf("seed %d: does not start: %s", seed, plan.After.Error)
		}
		for _, file := range []string{cpu, memory} {
			c := plan.Change(file)
			for _, pod := range pods {
				if c != nil && (c.Unread || slices.ContainsFunc(c.Loses, func(h startup.Holder) bool { return h.Pod == pod.UID })) {
					named++
					continue
				}
				for _, ctr := range pod.Containers {
					had, has := has(was[file], file, pod.UID, ctr.Name), has(plan.Input.Files[file], file, pod.UID, ctr.Name)
					if ctr.Runs && had != has {
						t.Errorf("seed %d: %s, container %s had %s in %s, and has %s", seed, pod.UID, ctr.Name, had, file, has)
					}
					kept++
				}
			}
		}
	}
	if kept < 10*named {
		t.Errorf("%d containers keep what they have, and %d pods do not", kept, named)
	}
}

// has is what a file says of a container.
func has(blob []byte, file, pod, container string) string {
	switch st := kubelet.Judge(blob, kubelet.Options{FileName: file}).Content.(type) {
	case *kubelet.CPUState:
		return st.Entries[pod][container]
	case *kubelet.MemoryState:
		if blocks := st.Entries[pod][container]; blocks != nil {
			return fmt.Sprint(blocks)
		}
	}
	return ""
}
