package remedy_test

import (
	"testing"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// Huge pages that containerd did not record are found elsewhere, or their pod is named.
func TestRebuildHugePages(t *testing.T) {
	const pages = "hugepages-2Mi"
	size := quantity.New(4<<20, false, quantity.BinarySI)
	listed := kubelet.ResourceList{"cpu": quantity.New(1, false, quantity.DecimalSI), "memory": quantity.New(1<<30, false, quantity.BinarySI), pages: size}
	for _, tt := range []struct {
		name       string
		containers int
		cgroup     map[string]uint64
		admitted   bool
		named      bool
	}{
		{name: "listed by the kubelet", containers: 2, admitted: true},
		{name: "one container", containers: 1, cgroup: map[string]uint64{pages: 4 << 20}},
		{name: "two containers", containers: 2, cgroup: map[string]uint64{pages: 4 << 20}, named: true},
		{name: "two containers without", containers: 2, cgroup: map[string]uint64{pages: 0}},
		{name: "nothing is known", containers: 1, named: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			q := healthy(t)
			setMachine(t, &q, `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736],"hugepages":[[{"pageSizeKiB":2048,"numPages":512}]]}`)
			pod := running.Pod{UID: app, HugePages: tt.cgroup}
			resources := map[string]kubelet.Requirements{}
			for i, name := range []string{"a", "b"}[:tt.containers] {
				pod.Containers = append(pod.Containers, running.Container{Name: name, Runs: true, Asked: 1, CPUs: cpuset.New(4 + i),
					NUMANodes: []int{0}, Memory: map[string]uint64{"memory": 1 << 30}})
				resources[name] = kubelet.Requirements{Limits: listed, Requests: listed}
			}
			q.Files = startup.Files{}
			if tt.admitted {
				encode(t, &q, allocated, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{app: {ContainerResources: resources}}})
			}
			q.Running = &startup.Running{Alive: true, Pods: []running.Pod{pod}}
			q.Files[memory] = []byte("{")
			plan, err := remedy.Find(t.Context(), q)
			if err != nil {
				t.Fatal(err)
			}
			c := plan.Change(memory)
			if c == nil || len(c.Loses) > 0 != tt.named {
				t.Fatalf("got %+v, want a change with losses = %v", c, tt.named)
			}
			want := uint64(0)
			if tt.admitted || tt.cgroup[pages] > 0 {
				want = 4 << 20
			}
			st := kubelet.Judge(c.New, kubelet.Options{FileName: memory}).Content.(*kubelet.MemoryState)
			for _, blocks := range st.Entries[app] {
				got := uint64(0)
				for _, b := range blocks {
					if b.Type == pages {
						got += b.Size
					}
				}
				if got != want {
					t.Errorf("got %v, want %v, in the blocks %+v", got, want, blocks)
				}
			}
			if !tt.named && len(st.Entries[app]) != tt.containers {
				t.Errorf("got the entries %+v, want %d containers of the pod", st.Entries, tt.containers)
			}
		})
	}
}
