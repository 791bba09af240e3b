package admission

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/oracle"
)

var recordings = flag.String("recordings", "../../../testdata/admission.jsonl.gz", "what tools/live -restarts -record wrote, gzipped")

// recording is what a live kubelet did; see tools/live/recording.go.
type recording struct {
	Name, Release string
	Machine       hardware
	Config        config.Config
	Files         map[string]string
	Containers    []struct {
		Pod, Name, CPUs, Mems string
		Guaranteed, Runs      bool
		Shares                int
		Memory, Huge2M        uint64
	}
	Offered  json.RawMessage
	Assigned map[string]struct {
		CPUs   string
		Memory []int
	}
	Failure  string
	Rejected map[string]struct{ Reason, Message string }
	Moved    []string
}

type hardware struct {
	NUMA, Cores, Threads, NUMAPerSocket int
	MemoryKiB, Huge2M                   []uint64
}

func (h hardware) machine() machine.Machine {
	per := max(1, h.NUMAPerSocket)
	m := machine.Machine{Sockets: h.NUMA / per, CPUs: h.NUMA * h.Cores * h.Threads}
	for id := range h.NUMA {
		n := machine.Node{ID: id, Memory: h.MemoryKiB[id] << 10, Hugepages: []machine.Hugepages{{PageSizeKiB: 2048, NumPages: h.Huge2M[id]}}}
		for c := range h.Cores {
			core := machine.Core{ID: id%per*h.Cores + c, Socket: id / per, Uncore: id / per}
			for thread := range h.Threads {
				core.Threads = append(core.Threads, (thread*h.NUMA+id)*h.Cores+c)
			}
			n.Cores = append(n.Cores, core)
		}
		n.Distances = slices.Repeat([]int{20}, h.NUMA)
		for i := range per {
			n.Distances[id/per*per+i] = 12
		}
		n.Distances[id] = 10
		m.Nodes, m.MemoryCapacity = append(m.Nodes, n), m.MemoryCapacity+n.Memory
	}
	return m
}

// decodeRecordings decodes the file once for all tests, so none may change what it returns.
var decodeRecordings = sync.OnceValues(func() ([]*recording, error) { return oracle.ReadLines[*recording](*recordings) })

func readRecordings(t testing.TB, offers bool) (some []*recording) {
	all, err := decodeRecordings()
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range all {
		if offers == (r.Offered != nil) && r.Failure == "" {
			some = append(some, r)
		}
	}
	if len(some) == 0 {
		t.Fatal("no recordings")
	}
	return some
}

func (r *recording) question() *startup.Input {
	q := &startup.Input{Releases: []string{r.Release}, Machine: r.Machine.machine(), Config: config.OfFields(r.Config),
		Files: startup.Files{}, Running: &startup.Running{Alive: true}}
	for name, text := range r.Files {
		q.Files[path.Base(name)] = []byte(text)
	}
	for i, c := range r.Containers {
		pods := &q.Running.Shared
		if c.Guaranteed {
			pods = &q.Running.Pods
		} else if !c.Runs { // as package running reads them
			continue
		}
		if len(*pods) == 0 || (*pods)[len(*pods)-1].UID != c.Pod {
			*pods = append(*pods, running.Pod{UID: c.Pod})
		}
		seen := running.Container{Name: c.Name, Runs: c.Runs, Created: time.Unix(int64(i), 0),
			CPUs: cpulist.Set(c.CPUs), NUMANodes: cpulist.Set(c.Mems).List(), Memory: map[string]uint64{"memory": c.Memory, "hugepages-2Mi": c.Huge2M}}
		if c.Shares%1024 == 0 {
			seen.Asked = c.Shares / 1024
		}
		pod := &(*pods)[len(*pods)-1]
		pod.Containers = append(pod.Containers, seen)
	}
	return q
}

// started returns nil if the kubelet would not start.
func started(t testing.TB, q *startup.Input) *Kubelet {
	answers, err := startup.Start(*q)
	if err != nil {
		t.Fatal(err)
	}
	if !answers[0].Starts {
		return nil
	}
	return New(q, &answers[0])
}

var preemption = regexp.MustCompile(`reclaim resources: \[\(res: ([^,]+),`)

// reason is why the kubelet rejected a pod. For static pods it tries preemption first, and
// reports the failure of that in place of OutOfcpu.
func (r *recording) reason(uid string) string {
	if m := preemption.FindStringSubmatch(r.Rejected[uid].Message); m != nil {
		return "OutOf" + m[1]
	}
	return r.Rejected[uid].Reason
}

// check compares an outcome with the kubelet's, pod by pod.
func (r *recording) check(t *testing.T, out Outcome, evidence string) {
	for _, c := range r.Containers {
		hurt := r.reason(c.Pod) != "" || slices.Contains(r.Moved, c.Pod)
		i := slices.IndexFunc(out.Losses, func(l Loss) bool { return l.Pod == c.Pod })
		unknown := slices.ContainsFunc(out.Unknown, func(d UnknownOutcome) bool { return cmp.Or(d.Pod, c.Pod) == c.Pod })
		if hurt && i < 0 && !unknown {
			t.Errorf("%s, %s: false all-clear for %s: %v", r.Name, evidence, c.Pod, r.Rejected[c.Pod])
		} else if !hurt && i >= 0 && out.Losses[i].Certain {
			t.Errorf("%s, %s: false alarm for %s: %v", r.Name, evidence, c.Pod, out.Losses[i].Rejection)
		}
	}
}

func TestRecordedRestarts(t *testing.T) {
	count := map[string]int{}
	for _, r := range effort.Some(readRecordings(t, false)) {
		k := started(t, r.question())
		if k == nil {
			t.Errorf("%s: the kubelet is said not to start", r.Name)
			continue
		}
		out := k.Restart()
		r.check(t, out, "all evidence")
		if out.Unknown != nil {
			t.Errorf("%s: unknown: %v", r.Name, out.Unknown)
		}
		for _, l := range out.Losses {
			if l.Certain && l.Rejection != nil && l.Rejection.Reason != r.reason(l.Pod) {
				t.Errorf("%s: %v; the kubelet: %v", r.Name, l.Rejection, r.Rejected[l.Pod])
			}
		}
		switch {
		case out.Losses == nil:
			count["kept"]++
		case slices.ContainsFunc(out.Losses, func(l Loss) bool { return l.Certain }):
			count["loss"]++
		default:
			count["may"]++
		}
	}
	if !effort.Quick() && count["may"] > count["loss"]/4 {
		t.Errorf("too many answers are uncertain: %v", count)
	}
}

func overcommitted(l Loss) bool { return l.Rejection != nil && l.Rejection.Cause == Overcommitted }

func forgetEnded(q *startup.Input) {
	for _, pod := range q.Running.Pods {
		for i, c := range pod.Containers {
			if !c.Runs {
				pod.Containers[i] = running.Container{Name: c.Name}
			}
		}
	}
}

// Less evidence may make an outcome unknown, but never wrong, and raises no new alarm.
func TestLessEvidence(t *testing.T) {
	for _, r := range effort.Sample(readRecordings(t, false)) {
		full := started(t, r.question()).Restart()
		for name, remove := range map[string]func(*startup.Input){
			"no cgroups":        func(q *startup.Input) { q.Running = nil },
			"no actuated state": func(q *startup.Input) { delete(q.Files, startup.ActuatedPods) },
			"no ended records":  forgetEnded,
			"no actuated state or ended records": func(q *startup.Input) {
				delete(q.Files, startup.ActuatedPods)
				forgetEnded(q)
			},
			"no allocated state": func(q *startup.Input) { delete(q.Files, startup.AllocatedPods) },
		} {
			q := r.question()
			remove(q)
			out := started(t, q).Restart()
			// Only allocated_pods_state has all requests, and a node need not have that file.
			if q.Files[startup.AllocatedPods] != nil || !slices.ContainsFunc(full.Losses, overcommitted) {
				r.check(t, out, name)
			}
			if full.Losses == nil && out.Losses != nil {
				t.Errorf("%s, %s: new alarm: %v", r.Name, name, out.Losses[0].Rejection)
			}
		}
	}
}

// pluginDevices are those of tools/live.
var pluginDevices = holdings.DeviceNodes{"example.com/device": {"device-0": {0}, "device-1": {0}, "device-2": {1}, "device-3": {1}}}

func TestRecordedOffers(t *testing.T) {
	count := map[string]int{}
	for _, r := range effort.Some(readRecordings(t, true)) {
		spec, err := inventory.ParseManifest(fmt.Appendf(nil, `{"spec": %s}`, r.Offered))
		if err != nil {
			t.Fatal(r.Name, err)
		}
		k := started(t, r.question())
		if k == nil { // kubelets also write files that they refuse
			count["no start"]++
			continue
		}
		pod, want, got := NewPod(spec), "", ""
		for uid := range r.Rejected {
			want = r.reason(uid)
		}
		withReport := r.question()
		withReport.DeviceNodes = pluginDevices
		fit := started(t, withReport).Fit(pod)
		if blind := k.Fit(pod); blind.Verdict != fit.Verdict && blind.Verdict != Unknown {
			t.Errorf("%s: %s without the devices' NUMA nodes, %s with them", r.Name, blind.Verdict, fit.Verdict)
		}
		if fit.Rejection != nil {
			got = fit.Rejection.Reason
		}
		switch {
		case fit.Verdict == Unknown && strings.Contains(fit.Why, "the device plugin chooses"):
			count["plugin"]++
		case fit.Verdict == Unknown && fit.Containers != nil && r.Release < "1.38" && (want == "" || strings.HasPrefix(want, "OutOf")):
			count["sum unknown"]++
		case got != want || fit.Verdict == Unknown:
			t.Errorf("%s: %+v; the kubelet: %v", r.Name, fit, r.Rejected)
		default:
			count[cmp.Or(got, "admitted")]++
			for _, c := range fit.Containers {
				if is := r.Assigned[c.Name]; !strings.HasPrefix(c.Name, "init") && (is.CPUs != c.CPUs || !slices.Equal(is.Memory, c.MemoryNodes)) {
					t.Errorf("%s: %+v; the kubelet: %+v", r.Name, c, is)
				}
			}
		}
	}
	if !effort.Quick() && count["sum unknown"]+count["plugin"] > count["admitted"]/8 {
		t.Errorf("too many answers are unknown: %v", count)
	}
}
