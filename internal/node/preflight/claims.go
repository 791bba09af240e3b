package preflight

import (
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// Running are the pods that run on a node, and what was found out of them, for all questions
// about the node.
type Running struct {
	// Alive is set if any pod runs. After a boot none does, so none can lose its CPUs or memory.
	Alive bool
	// Pods are the Guaranteed pods, and Shared all others. Finished are the UIDs of pods that
	// have a directory but no cgroup.
	Pods, Shared []running.Pod
	Finished     []string
	// Kubelet: one runs as well, and knows better than the files what they have.
	Kubelet bool

	claims map[given]*Claims
}

// Idle reports whether it is known that no pod runs.
func (r *Running) Idle() bool { return r != nil && !r.Alive }

// Known reports whether it is known which pods run.
func (r *Running) Known() bool { return r != nil && r.Alive }

// Decide reports whether the files are held against the pods that run.
func (r *Running) Decide() bool { return r.Known() && !r.Kubelet }

// Claims are what the containers on a node prove that pods have, whatever the state
// files say.
type Claims struct {
	All []Claim
	// Doubts are the containers of which it is not known what they have, and why.
	Doubts []Doubt
	// CPUs are those that a file with no pods has in the shared pool, and Reserved those
	// that no pod may have to itself.
	CPUs, Reserved cpuset.CPUSet

	shared []cpuset.CPUSet // see findShared
	pool   cpuset.CPUSet   // which is left for all others
	done   []Claim         // see findDone
}

// Claim is what one container has to itself.
type Claim struct {
	Pod, Container string
	Runs           bool // others have ended, but a kubelet keeps their entries
	Restarts       bool // it has ended, and seems due to run again
	CPUs           cpuset.CPUSet
	Memory         []kubelet.Block
	By             string // what says so
}

// Doubt is a container of a pod that runs; "": the pod as a whole.
type Doubt struct {
	Pod, Container, Why string
	only                string // the file that it is about; "": both
}

// Concerns reports whether what a file says is in doubt.
func (d Doubt) Concerns(file string) bool { return d.only == "" || d.only == file }

// Claims asks the containers of a node. It returns nil if they do not tell.
func (q *Question) Claims() *Claims {
	if !q.Running.Known() || q.Gaps.Has(gap.Machine) || len(q.Releases) != 1 {
		return nil
	}
	fresh := q.freshCPUs()
	if fresh.CPU == nil {
		return nil
	}
	g := given{cpus: fresh.CPU.DefaultCPUSet, reserved: fresh.ReservedCPUs, wholePods: newStart(&shared{q: q}, q.Releases[0]).wholePods()}
	for _, n := range q.Machine.Nodes {
		g.hugePages = g.hugePages || slices.ContainsFunc(n.Hugepages, func(h Hugepages) bool { return h.NumPages > 0 })
	}
	g.allocated, _ = new(Absent).read(q, AllocatedPods).(*kubelet.AllocatedState)
	if q.Running.claims[g] == nil {
		if q.Running.claims == nil {
			q.Running.claims = map[given]*Claims{}
		}
		q.Running.claims[g] = g.claims(q.Running.Pods, q.Running.Shared)
	}
	return q.Running.claims[g]
}

// given is what claims depend on, besides the pods.
type given struct {
	cpus, reserved string
	wholePods      bool // get CPUs and memory, not only containers
	hugePages      bool // the machine has some
	allocated      *kubelet.AllocatedState
}

func (g given) claims(pods, shared []running.Pod) *Claims {
	c := &Claims{}
	c.CPUs, _ = cpuset.Parse(g.cpus)
	c.Reserved, _ = cpuset.Parse(g.reserved)
	c.pool = c.CPUs
	admitted := map[string]kubelet.PodResources{}
	if g.allocated != nil {
		admitted = g.allocated.ByPod()
	}
	for _, pod := range pods {
		if pod.Unknown != "" {
			c.doubt(pod.UID, "", pod.Unknown)
		}
		if asked, listed := admitted[pod.UID]; g.wholePods && (asked.PodLevelResources != nil || !listed) {
			c.doubt(pod.UID, "", "no cgroup shows what a pod has as a whole")
		}
	}
	// With entries for only the containers of such a pod, a kubelet would never free what they list.
	pods = slices.DeleteFunc(slices.Clone(pods), func(p running.Pod) bool { return g.wholePods && admitted[p.UID].PodLevelResources != nil })
	c.findShared(pods, shared)
	c.take(pods)
	c.ended(pods, admitted)
	if g.hugePages {
		c.hugePages(pods, admitted)
	}
	c.findDone(pods, admitted)
	return c
}

// Lists reports whether a file gives a container the CPUs that it has. A kubelet that runs
// may be changing them.
func (q *Question) Lists(st *kubelet.CPUState, c Claim) bool {
	own, listed := st.Entries[c.Pod][c.Container]
	return listed && (!q.Running.Decide() || !c.Runs || slices.Equal(mustList(own), c.CPUs.List()))
}

func (c *Claims) doubt(pod, container, why string) {
	if d := (Doubt{Pod: pod, Container: container, Why: why}); !slices.Contains(c.Doubts, d) {
		c.Doubts = append(c.Doubts, d)
	}
}

// blocks are the memory that a container is bound to.
func blocks(c running.Container) (all []kubelet.Block) {
	for _, kind := range sortedKeys(c.Memory) {
		if len(c.NUMANodes) > 0 && c.Memory[kind] > 0 {
			all = append(all, kubelet.Block{NUMAAffinity: c.NUMANodes, Type: kubelet.ResourceName(kind), Size: c.Memory[kind]})
		}
	}
	return all
}
