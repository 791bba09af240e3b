package effort

import "testing"

func TestEffort(t *testing.T) {
	for value, want := range map[string][2]int{
		"": {2, 30}, "1": {4, 10}, "4": {16, 2}, "20": {80, 1}, "0": {2, 30}, "much": {2, 30},
	} {
		t.Setenv("CKPT_EFFORT", value)
		if got := [2]int{Times(4), Every(10)}; got != want {
			t.Errorf("CKPT_EFFORT=%q: %v, want %v", value, got, want)
		}
	}
}
