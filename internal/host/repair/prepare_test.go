package repair

import (
	"errors"
	"testing"
	"testing/synctest"
)

func TestKubeletThatStartsDuringTheQuestionIsNotStopped(t *testing.T) {
	for _, phase := range []Phase{Stopped, Failed} {
		synctest.Test(t, func(t *testing.T) {
			n := newFakeNode(t, phase, "bad")
			j := n.job()
			if err := j.Prepare(t.Context()); err != nil {
				t.Fatal(err)
			}
			n.phase = Running
			err := j.Apply(t.Context())
			if !errors.Is(err, ErrChanged) || j.Applied.Begun {
				t.Errorf("from phase %d: got %+v, %v; want no step, because the plan listed no stop", phase, j.Applied, err)
			}
		})
	}
}
