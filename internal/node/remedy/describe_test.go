package remedy_test

import (
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

func TestAdaptationSaysWhatChanges(t *testing.T) {
	for machine, want := range map[string]string{
		`"memoryPerNuma":[68719476736],"offline":[8,10,12]`:    "remove the whole assignment of " + worker + " (CPUs 8,10,12)", // the shared pool stays
		`"memoryPerNuma":[68719476736],"offline":[8,10,12,15]`: "remove the whole assignment of " + worker + " (CPUs 8,10,12) and take CPU 15 out of the shared pool",
		`"memoryPerNuma":[68719476736,68719472640]`:            "recalculate NUMA memory totals",
	} {
		q := healthy(t)
		setMachine(t, &q, `{"sockets":2,"coresPerNuma":8,`+machine+`}`)
		plan, err := remedy.Find(t.Context(), q)
		if err != nil || len(plan.Changes) != 1 {
			t.Fatalf("%s: %d changes and error %v, want one change", machine, len(plan.Changes), err)
		}
		if got := plan.Changes[0].Steps[0].What; got != want {
			t.Errorf("%s: the plan says %q, want %q", machine, got, want)
		}
	}
}

func TestAdaptationOfOverlappingFile(t *testing.T) {
	q := healthy(t)
	state := kubelet.Judge(q.Files[cpu], kubelet.Options{FileName: cpu}).Content.(*kubelet.CPUState)
	state.DefaultCPUSet = cpulist.Set(state.DefaultCPUSet + ",8").String() // the worker has this CPU too, and it stays in the shared pool
	encode(t, &q, cpu, state)
	setMachine(t, &q, `{"sockets":2,"coresPerNuma":8,"memoryPerNuma":[68719476736],"offline":[12]}`)
	plan, err := remedy.Find(t.Context(), q)
	if err != nil || len(plan.Changes) != 1 {
		t.Fatalf("%d changes and error %v, want one change", len(plan.Changes), err)
	}
	want := "remove the whole assignment of " + worker + " (CPUs 8,10,12)"
	if got := plan.Changes[0].Steps[0].What; got != want {
		t.Errorf("the plan says %q, want %q", got, want)
	}
}
