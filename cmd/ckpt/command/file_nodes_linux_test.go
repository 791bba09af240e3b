package command

import (
	"os"
	"strings"
	"testing"
)

func TestLeftoverFileGetsANoteOnTheKubeletsDirectory(t *testing.T) {
	const note, oldDir = "the kubelet has --root-dir=/data,", " host/var/lib/kubelet/"
	n := madeHere(t)
	n.Others = map[string]string{
		kubeletUnit:                 "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --root-dir=/data\n",
		"data/memory_manager_state": "{",
	}
	n.Write("host")
	for _, command := range []string{"verify", "verify -o json", "explain", "fix --yes", "verify" + oldDir + "cpu_manager_state"} {
		code, out, errs := runCkpt(strings.Fields(command + oldDir + "memory_manager_state")...)
		if code != exitGood || strings.Count(errs, note) != 1 {
			t.Errorf("ckpt %s exits %d, want 0 and one note:\n%s%s", command, code, out, errs)
		}
	}
	saysNot(t, "verify host/data/memory_manager_state", note)
	saysNot(t, "verify"+oldDir+"device-plugins/kubelet_internal_checkpoint", note) // --root-dir does not move this file

	if err := os.RemoveAll("host/data"); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("var/lib/kubelet", "host/data"); err != nil {
		t.Fatal(err)
	}
	saysNot(t, "verify"+oldDir+"memory_manager_state"+oldDir+"dra_manager_state", note)
}
