//go:build unix

package command

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unicode"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// runPlugin runs the kubectl plugin on two nodes, with a stand-in for kubectl that gives these statuses of their pods.
func runPlugin(t *testing.T, statuses string) (code int, out string) {
	t.Helper()
	const kubectl = `#!/bin/sh
case "$*" in
*"get nodes"*) printf 'a linux\nb linux\n' ;;
*create*) cat >/dev/null ;;
*terminated*) printf %s "$STATUSES" ;;
esac
`
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "kubectl"), []byte(kubectl), 0o700); err != nil {
		t.Fatal(err)
	}
	plugin := exec.Command("sh", "../../../deploy/kubectl-kubelet_state")
	plugin.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "STATUSES="+statuses)
	printed, err := plugin.CombinedOutput()
	if plugin.ProcessState == nil {
		t.Fatal(err)
	}
	return plugin.ProcessState.ExitCode(), string(printed)
}

func TestPluginTakesStatusesForData(t *testing.T) {
	const odd = "\x1b[2J\r\u009b\u202e"
	for name, tt := range effort.FewOf(2, map[string]struct {
		statuses string
		code     int
		says     string
	}{
		"row": {"a|Error|1|a\tbad\tstops\t1.37" + odd + "\t1–2" + odd + "\tfix" + odd + "\n\x01b|Completed|0|\x01", exitBad, "1–2?[2J???"},
		"good with a warning": {"a|Completed|0|x\tgood\t\t1.37\tmay reject p\twait\n\x01b|Completed|0|x\tgood\t\t1.37\t\t\n\x01", exitGood,
			"settings. 1 node has warnings.\nNODE  KUBELET    PROBLEM       FIX\na     1.37       may reject p  wait\n"},
		"pods at risk":  {"a|Error|1|x\tbad\tloses\t1.37\tp\tf\n\x01b|Completed|0|\x01", exitBad, "1 of 2 nodes passed the check."},
		"host name":     {"a|Error|1|x\tbad\tstops\t1.37\tgates\tkubectl drain x --force\n\x01b|Completed|0|\x01", exitBad, "kubectl drain a --force"},
		"usage":         {"a|Error|2|ckpt: " + odd + "\x01b|Error|2|ckpt: " + odd + "\x01", exitUsage, "ckpt: ?[2J"},
		"forged record": {"a|OOMKilled|137|\x01b|Completed|0|\x01a|Completed|0|\x01", exitUndecided, "more than one"},
	}) {
		code, out := runPlugin(t, tt.statuses)
		isRaw := func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }
		if code != tt.code || !strings.Contains(out, tt.says) || strings.ContainsFunc(out, isRaw) {
			t.Errorf("%s: exit code %d and %q, want %d, %q and only printable characters", name, code, out, tt.code, tt.says)
		}
	}
}
