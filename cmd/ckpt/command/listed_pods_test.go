package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// podAdditions are JSON members for a pod in a list. Each text ends with a comma, apart from state.
type podAdditions struct {
	metadata, spec, status, state string
	specOfOthers                  string // for all older pods
}

// verifyWithList verifies the node and its archive with a list of its pods. The youngest is lab/youngest, and gets the
// additions. The others are lab/old-1 and so on. If a pod has the claim "gpu", its containers use it.
func verifyWithList(t *testing.T, n *fakenode.Node, youngest podAdditions, args ...string) (code int, out string) {
	t.Helper()
	allocated := kubelet.Judge(n.AllocatedState(), kubelet.Options{FileName: fakenode.AllocatedFile}).Content.(*kubelet.AllocatedState)
	var items []string
	for uid, pod := range sorted.All(allocated.ByPod()) {
		name, year, more := fmt.Sprint("old-", len(items)), 2020+len(items), podAdditions{spec: youngest.specOfOthers}
		if uid == fakenode.DPDKPod {
			name, year, more = "youngest", 2025, youngest
		}
		claims := ""
		if strings.Contains(more.spec, `"name":"gpu"`) {
			claims = `{"name":"gpu"}`
		}
		var containers, statuses []string
		for container, resources := range sorted.All(pod.ContainerResources) {
			if container == "init" {
				continue
			}
			limits, err := json.Marshal(resources.Limits)
			if err != nil {
				t.Fatal(err)
			}
			containers = append(containers, fmt.Sprintf(`{"name":%q,"resources":{"limits":%s,"claims":[%s]}}`, container, limits, claims))
			statuses = append(statuses, fmt.Sprintf(`{"name":%q,"state":{%q:{}}}`, container, cmp.Or(more.state, "running")))
		}
		items = append(items, fmt.Sprintf(`{"kind":"Pod",
			"metadata":{%s"namespace":"lab","name":%q,"uid":%q,"creationTimestamp":"%d-01-01T00:00:00Z"},
			"spec":{%s"nodeName":"node-07","containers":[%s]},"status":{%s"containerStatuses":[%s]}}`,
			more.metadata, name, uid, year, more.spec, strings.Join(containers, ","), more.status, strings.Join(statuses, ",")))
	}
	list := `{"kind":"List","items":[` + strings.Join(items, ",") + `]}`
	root, archive := t.TempDir(), filepath.Join(t.TempDir(), "node.tar.gz")
	n.Write(root)
	code, out = runWithInput(list, append([]string{"verify", "--root", root, "--pods", "-"}, args...)...)
	runWithInput(list, "collect", "--root", root, "--pods", "-", archive)
	_, ofArchive, errs := runCkpt(append([]string{"verify", archive}, args...)...)
	if firstLine, _, _ := strings.Cut(out, "\n"); !strings.HasPrefix(ofArchive, firstLine) {
		t.Errorf("the archive gets another answer than %q:\n%s%s", firstLine, ofArchive, errs)
	}
	return code, out
}

func TestCriticalPodPreemptsOlderPods(t *testing.T) {
	for priority, preempts := range map[string]bool{"1000000000": false, "2000000000": true} {
		n := fakenode.New(t, runCkpt)
		n.StartContainers()
		code, out := verifyWithList(t, n, podAdditions{spec: `"priority":` + priority + ","}, "--set", "maxPods=2")
		firstLine, _, _ := strings.Cut(out, "\n")
		if code != exitBad || strings.Contains(firstLine, "lab/youngest") == preempts || strings.Contains(firstLine, "lab/old") != preempts {
			t.Errorf("priority %s: exit code %d, want 1 and preemption %t:\n%s", priority, code, preempts, out)
		}
	}
}

func TestNodeCriticalPodPreemptsClusterCriticalPods(t *testing.T) {
	n := fakenode.New(t, runCkpt)
	n.StartContainers()
	pods := podAdditions{spec: `"priority":2000001000,`, specOfOthers: `"priority":2000000000,`}
	code, out := verifyWithList(t, n, pods, "--set", "maxPods=2")
	firstLine, _, _ := strings.Cut(out, "\n")
	if code != exitBad || strings.Contains(firstLine, "lab/youngest") || !strings.Contains(firstLine, "lab/old") {
		t.Errorf("exit code %d, want 1, and only the older pods as victims:\n%s", code, out)
	}
}

func TestListShowsLostClaims(t *testing.T) {
	const (
		named    = `"resourceClaims":[{"name":"gpu","resourceClaimName":"accel"}],`
		template = `"resourceClaims":[{"name":"gpu","resourceClaimTemplateName":"t"}],`
		network  = `"resourceClaims":[{"name":"nic","resourceClaimName":"accel"}],`
		made     = `"resourceClaimStatuses":[{"name":"gpu","resourceClaimName":"accel"}],`
		extended = `"extendedResourceClaimStatus":{"resourceClaimName":"for-gpu"},`
	)
	empty := &kubelet.DRAState{}
	oneClaim := &kubelet.DRAState{ClaimInfoStateList: []kubelet.Claim{
		{ClaimUID: "c1", Namespace: "lab", ClaimName: "accel", PodUIDs: kubelet.NameSet{fakenode.DPDKPod: {}}},
	}}
	for title, test := range effort.FewOf(1, map[string]struct {
		file *kubelet.DRAState
		pod  podAdditions
		want int
	}{
		"extended, no file":          {nil, podAdditions{status: extended}, exitBad},
		"extended, forgotten":        {empty, podAdditions{status: extended}, exitBad},
		"named, forgotten":           {empty, podAdditions{spec: named}, exitBad},
		"template, forgotten":        {empty, podAdditions{spec: template, status: made}, exitBad},
		"of no container, no file":   {nil, podAdditions{spec: network}, exitBad},
		"of no container, forgotten": {empty, podAdditions{spec: network}, exitBad},
		"of no container, recorded":  {oneClaim, podAdditions{spec: network}, exitGood},
		"one of two":                 {oneClaim, podAdditions{spec: named, status: extended}, exitBad},
		"recorded":                   {oneClaim, podAdditions{spec: named}, exitGood},
		"not needed":                 {empty, podAdditions{spec: template, status: `"resourceClaimStatuses":[{"name":"gpu"}],`}, exitGood},
		"starting":                   {empty, podAdditions{spec: named, state: "waiting"}, exitGood},
		"ending":                     {empty, podAdditions{spec: named, metadata: `"deletionTimestamp":"2026-01-01T00:00:00Z",`}, exitGood},
	}) {
		n := fakenode.New(t, runCkpt)
		n.StartContainers()
		n.EditAllocated(func(pods map[string]kubelet.PodResources) { // only the list is to show claims
			for _, pod := range pods {
				for name, resources := range pod.ContainerResources {
					resources.Claims = nil
					pod.ContainerResources[name] = resources
				}
			}
		})
		delete(n.Files, "dra_manager_state")
		if test.file != nil {
			n.Encode("dra_manager_state", test.file)
		}
		code, out := verifyWithList(t, n, test.pod)
		if code != test.want || strings.Contains(out, "lab/youngest has resource claims") != (code == exitBad) {
			t.Errorf("%s: exit code %d, want %d:\n%s", title, code, test.want, out)
		}
	}
}

func TestCommandsUseTheListedNodeName(t *testing.T) {
	n := fakenode.New(t, runCkpt)
	n.StartContainers()
	n.Name = "localhost.localdomain"
	_, out := verifyWithList(t, n, podAdditions{}, "--set", "cpuManagerPolicy=none")
	if !strings.Contains(out, "kubectl drain node-07 ") || strings.Contains(out, n.Name) {
		t.Errorf("want only the node's name from the list:\n%s", out)
	}
}
