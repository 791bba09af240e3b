package command

import (
	"strings"
	"testing"
)

// A new pod would be confined by the same parent cgroup.
func TestConfinedContainerIsNotToBeRecreated(t *testing.T) {
	for uid, cpus := range map[string]string{dbUID: "4-7", webUID: "2-3"} {
		for file, want := range map[string]string{"cpuset.cpus.effective": "a parent cgroup", "cpuset.cpus": "recreating the pod"} {
			n := newPodNode(t, podNeeds{pinned: true})
			setCpuset(n.Node, uid, file, cpus)
			_, out, errs := run(0, nil, append([]string{"verify"}, n.write(false)...)...)
			said := strings.Join(strings.Fields(out), " ")
			if !strings.Contains(said, want) || strings.Contains(said, "a parent cgroup") == strings.Contains(said, "recreating") {
				t.Errorf("%s of %s: want only the hint about %s:\n%s%s", file, n.Pods[uid], want, out, errs)
			}
		}
	}
}
