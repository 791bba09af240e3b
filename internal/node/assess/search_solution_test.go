package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

func TestStepsOfOneProblemDoNotRepeatANote(t *testing.T) {
	x := newSearch(&Scenario{Node: testNode(staticPolicy, 4)})
	o := obstacle{Problem: problem.Problem{Code: finding.MemoryInUse.Code}, at: x.node}
	advised := &trial{search: x}
	for _, note := range []string{"first", "second", "", "second", "first"} {
		advised.steps = append(advised.steps, step{obstacle: o, candidate: changing().noting(note)})
	}
	if got, want := advised.describe(o, nil).note.text, "first; second"; got != want {
		t.Errorf("note %q, want %q", got, want)
	}
}
