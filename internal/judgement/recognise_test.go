package judgement

import (
	"testing"
)

func TestUnpackCommand(t *testing.T) {
	for name, want := range map[string]string{
		"cpu_manager_state": "mkdir unpacked && gzip -dc < cpu_manager_state > unpacked/cpu_manager_state",
		"a/my state.gz":     "mkdir unpacked && gzip -dc < 'a/my state.gz' > 'unpacked/my state'",
	} {
		if got := unpackCommand("gzip", name); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
