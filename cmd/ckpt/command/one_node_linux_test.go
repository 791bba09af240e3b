package command

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// The commands after the table of nodes lead to the bad node.
func TestFromManyNodesToOne(t *testing.T) {
	for name, script := range effort.FewOf(1, map[string]string{
		"directory":             "mkdir x; mv all bad x",
		"archive":               "tar czf x ./all ./bad",
		"concatenated archives": "tar czf x all; tar czf - bad >>x",
		"an archive per node":   "mkdir x; tar cf x/a.tar all/a; tar cf x/b.tar bad",
	}) {
		t.Run(name, func(t *testing.T) {
			shell(t, script)
			_, table, _ := runCkpt("verify", "./x")
			if unpack := regexp.MustCompile(`mkdir .*`).FindString(table); unpack != "" {
				if out, err := exec.Command("sh", "-c", unpack).CombinedOutput(); err != nil {
					t.Fatalf("%s: %v: %s", unpack, err, out)
				}
			}
			_, node, found := strings.Cut(table, "ckpt explain ")
			if !found {
				t.Fatalf("want a command that explains one node:\n%s", table)
			}
			says(t, "explain "+strings.TrimSpace(node), exitBad, "kubelet 1.36 will not start")
		})
	}
}

func TestSeveralNodesInPlaceOfOne(t *testing.T) {
	shell(t, "tar czf all.tgz all/a all/b; tar czf bad.tgz bad; cat bad.tgz bad.tgz >twins.tgz")
	says(t, "explain all.tgz", exitUsage, "such as unpacked/all/a", "-xf all.tgz")
	says(t, "explain all.tgz a", exitUsage, "-xf all.tgz")
	says(t, "explain bad.tgz all.tgz", exitUsage, "such as bad.tgz")
	says(t, "explain all.tgz/all/a", exitUndecided, "name only the archive")
	// Unpacking would mix the files of the two nodes.
	says(t, "explain twins.tgz", exitUsage, "sudo ckpt collect")
	says(t, "verify twins.tgz", exitBad, "on the node: sudo ckpt explain")
}

func TestArchiveTruncatedAfterAGoodNode(t *testing.T) {
	shell(t, "tar czf x all/a; tar czf y bad; head -c 60 y >>x")
	const want = `Only one node, node-07, was checked: "x" is truncated`
	if code, out, _ := runCkpt("verify", "x"); code != exitUndecided || !strings.HasPrefix(out, want) {
		t.Errorf("exit code %d, want %d and a first line with %q:\n%s", code, exitUndecided, want, out)
	}
}
