package effort

import "testing"

func TestEffort(t *testing.T) {
	for value, want := range map[string][2]int{
		"": {3, 10}, "1": {3, 10}, "4": {12, 2}, "20": {60, 1}, "0": {3, 10}, "much": {3, 10},
	} {
		t.Setenv("CKPT_EFFORT", value)
		if got := [2]int{Times(3), Every(10)}; got != want {
			t.Errorf("CKPT_EFFORT=%q: %v, want %v", value, got, want)
		}
	}
}
