package command

import (
	"maps"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestDrainInPlaceOfARepairHasItsReason(t *testing.T) {
	const notEnough, cannotRebuild = "a repair alone is not enough: ", "ckpt fix cannot rebuild the entries of "
	for title, c := range map[string]struct {
		db      podNeeds
		release string
		lost    []string
		want    string
	}{
		"devices": {db: podNeeds{extended: oneGPU}, lost: []string{fakenode.DeviceFile}, want: cannotRebuild + "kubelet_internal_checkpoint"},
		"two files": {db: podNeeds{pinned: true}, lost: []string{fakenode.CPUFile, fakenode.MemoryFile},
			want: "afterwards, prod/db may get other CPUs"},
		"an unknown release": {db: podNeeds{pinned: true}, release: "1.39", lost: []string{fakenode.CPUFile},
			want: cannotRebuild + fakenode.CPUFile},
	} {
		t.Run(title, func(t *testing.T) {
			n := newPodNode(t, c.db)
			n.kubeletRuns = true
			maps.DeleteFunc(n.Others, func(name, _ string) bool { return strings.HasPrefix(name, "run/") }) // the runtime's records
			delete(n.Others, gpuSocket)                                                                     // the restart of a plugin would replace the drain
			if c.release != "" {
				n.Others["usr/bin/kubelet"] = "\x00v" + c.release + ".2\x00"
			}
			for _, file := range c.lost {
				n.Files[file] = []byte{}
			}
			flags := strings.Join(n.write(true), " ")
			for _, command := range []string{"verify ", "fix --dry-run "} {
				_, said := runWithInput("", strings.Fields(command+flags)...)
				if !strings.Contains(said, "kubectl drain") || strings.Count(said, notEnough+c.want) != 1 {
					t.Errorf("ckpt %ssays\n%swant a drain, and once %q", command, said, notEnough+c.want)
				}
			}
			saysNot(t, "fix --dry-run --allow-loss "+flags, notEnough) // its plan has the same facts
		})
	}
}

// With a planned change, the drain may be needed for the change, so the reason against a repair is only a note.
func TestReasonAgainstRepairBesideAChange(t *testing.T) {
	_, out, _ := runCkpt("verify", "--set", "reservedSystemCPUs=0-2", "testdata/collect-format-1.tar.gz")
	if !regexp.MustCompile(`note +a repair alone is not enough`).MatchString(out) || strings.Count(out, "a repair alone") != 1 {
		t.Errorf("want the reason once, as a note:\n%s", out)
	}
}
