package command

import (
	"strings"
	"testing"
)

func TestPodNamesComeFromEveryFile(t *testing.T) {
	t.Chdir("../../..")
	const node, loose = "examples/broken-node", "examples/cpu-v4/cpu_manager_state"
	const onNode, otherNode = node + "/var/lib/kubelet/cpu_manager_state", "testdata/preflight/node/var/lib/kubelet/cpu_manager_state"
	for _, paths := range [][2]string{{onNode, loose}, {onNode, otherNode}, {node, loose}} {
		for _, both := range []string{paths[0] + " " + paths[1], paths[1] + " " + paths[0]} {
			_, said := runWithInput("", strings.Fields("explain --pod db-node-01 "+both)...)
			if !strings.Contains(said, "/db-node-01") || strings.Contains(said, "No pod") {
				t.Errorf("the pod is not found in %s:\n%s", both, said)
			}
			if paths[0] != node {
				says(t, "diff "+both, exitBad, "/db-node-01")
			}
		}
	}
}
