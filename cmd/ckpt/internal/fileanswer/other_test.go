package fileanswer

import "testing"

func TestIntendedName(t *testing.T) {
	for typed, want := range map[string]string{
		"/var/lib/kubelet/memory_manger_state": "memory_manager_state",
		"cpu-manager-state":                    "cpu_manager_state",
		"kubelet_internal_checkpiont":          "kubelet_internal_checkpoint",
		"/wrong/directory/cpu_manager_state":   "",
		"dra_manager_state":                    "",
		"config.yaml":                          "",
	} {
		if got := intendedName(typed); got != want {
			t.Errorf("intendedName(%q) = %q, want %q", typed, got, want)
		}
	}
}
