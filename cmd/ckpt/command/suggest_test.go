package command

import (
	"strings"
	"testing"
)

func TestSuggestions(t *testing.T) {
	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{"verfiy"}, `there is no command "ckpt verfiy"; did you mean "ckpt verify"?`},
		{[]string{"dumps"}, `there is no command "ckpt dumps"; did you mean "ckpt debug dump"?`},
		{[]string{"debug", "machnie"}, `there is no command "ckpt debug machnie"; did you mean "ckpt debug machine"?`},
		{[]string{"exp"}, `there is no command "ckpt exp"; did you mean "ckpt explain"?`},
		{[]string{"cpu_manager_state"}, `there is no command "ckpt cpu_manager_state"; did you mean "ckpt verify cpu_manager_state"?`},
		{[]string{"frobnicate"}, `there is no command "ckpt frobnicate"`},
		{[]string{"undo"}, `there is no command "ckpt undo"; did you mean "ckpt fix --undo"?`},
		{[]string{"check", "file", "-o", "json"}, `there is no command "ckpt check"; did you mean "ckpt verify"?`},
		{[]string{"convert", "--to", "1.35"}, `there is no command "ckpt convert"; did you mean "ckpt migrate"?`},
		{[]string{"verify", "--json"}, `unknown flag: --json; did you mean "-o json"?`},
		{[]string{"version", "--json"}, "unknown flag: --json"},
		{[]string{"fix", "--force"}, `unknown flag: --force; did you mean "--yes"?`},
		{[]string{"verify", "--kublet", "1.37"}, `unknown flag: --kublet; did you mean "--kubelet"?`},
		{[]string{"explain", "--cpus", "4"}, `unknown flag: --cpus; did you mean "--cpu"?`},
		{[]string{"verify", "--frobnicate"}, "unknown flag: --frobnicate"},
		{[]string{"verify", "-x"}, "unknown shorthand flag: 'x' in -x"},
		{[]string{"--verison"}, `unknown flag: --verison; did you mean "--version"?`},
	} {
		code, out, errs := run(0, nil, tt.args...)
		got, _, _ := strings.Cut(strings.TrimPrefix(errs, "ckpt: "), "\n")
		if code != exitUsage || out != "" || got != tt.want {
			t.Errorf("%q: exit code %d, stdout %q, stderr %q", tt.args, code, out, errs)
		}
	}
}

func TestVersion(t *testing.T) {
	_, command, _ := run(0, nil, "version")
	code, flag, _ := run(0, nil, "--version")
	if code != exitGood || flag != command || !strings.HasPrefix(flag, "ckpt ") {
		t.Errorf("exit code %d; %q, and %q", code, command, flag)
	}
}

func TestInputErrorsSayWhatToDo(t *testing.T) {
	says(t, "verify -", exitUndecided, "standard input is empty", "check the command before the pipe")
	says(t, "verify --kubelet 1.20 ../../../examples/cpu-v2/cpu_manager_state", exitUsage, "use one of 1.29, ", "or 1.13 for the oldest")
}
