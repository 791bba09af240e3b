package repair

import "testing"

func TestWriteOnlyLeavesTheServiceAlone(t *testing.T) {
	for phase := Stopped; phase <= Running; phase++ {
		n := newFakeNode(t, phase, "bad")
		j := n.job()
		j.writeOnly = true
		err := j.Apply(t.Context())
		want := phase == Stopped || phase == Failed || phase == Waiting
		if written := len(n.plan().Files) == 0; written != want || (err == nil) != want || n.starts > 0 || j.Applied.Begun {
			t.Errorf("phase %d: written %t, %d starts, steps %+v, error %v", phase, written, n.starts, j.Steps, err)
		}
	}
}
