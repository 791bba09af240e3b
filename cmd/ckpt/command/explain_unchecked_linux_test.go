package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	podsHeading = "NAME    READY   STATUS   RESTARTS   AGE\n"
	deniedInLog = `I0303 09:00:00.000000     900 allocation_manager.go:660] "Pod admission denied" podUID="` + fakenode.UPFPod +
		`" pod="lab/api-0" reason="%s" message="%s"` + "\n"
)

func TestExplainNamesEveryUncheckedRejection(t *testing.T) {
	dir := runningNode(t, func(*fakenode.Node) {})
	for _, reason := range config.UncheckedRejections(startup.Releases()) {
		reason = strings.Replace(reason, "RESOURCE", gpuResource, 1)
		for form, text := range map[string]string{
			"list":        podsHeading + "api-0   0/1     " + reason + "   0          2d\n",
			"event":       "LAST SEEN   TYPE   REASON   OBJECT   MESSAGE\n10s   Warning   " + reason + "   pod/api-0   some words\n",
			"description": "Name:   api-0\nNamespace:   lab\nStatus:   Failed\nReason:   " + reason + "\nMessage:   Pod was rejected: some words\n",
			"log":         fmt.Sprintf(deniedInLog, reason, "some words"),
		} {
			code, out := runWithInput(text, "explain", "-", "--root", dir)
			answer, _, _ := strings.Cut(out, "  next ")
			namesAll := strings.Contains(answer, "api-0") && strings.Contains(answer, reason) && strings.Contains(answer, "ckpt does not check")
			if code != exitBad || !namesAll || strings.Count(out, "\n  log ") != 1 {
				t.Errorf("%s in a %s: exit code %d, want 1, and one answer with the pod and the reason:\n%s", reason, form, code, out)
			}
		}
	}
}

func TestExplainOtherRejections(t *testing.T) {
	const event, klog = "10s   Warning   ", "I0303 09:00:00.000000     900 predicate.go:1] "
	dir := runningNode(t, func(*fakenode.Node) {})
	for text, want := range map[string]string{
		klog + `"Predicate failed on Pod" pod="lab/a" err="Predicate NodePorts failed"`:                 "did not admit pod lab/a: the reason is NodePorts",
		klog + `"Failed to admit pod to node" pod="lab/a" nodeCondition=["DiskPressure"]`:               "did not admit pod lab/a: the reason is Evicted",
		event + "Evicted   pod/a   The node had condition: [DiskPressure]. ":                            "did not admit pod a: the reason is Evicted",
		event + "Evicted   pod/a   The node was low on resource: memory. ":                              "rejected or evicted pod a",
		podsHeading + "a   0/1   Init:NodeAffinity   0   2d":                                            "the reason is NodeAffinity",
		podsHeading + "a   0/1   PodLevelResourcesNotSupported   0   2d":                                "has pod-level resources",
		podsHeading + "a   0/1   EmptyPodSharedPoolError   0   2d":                                      "leave nothing for its other containers",
		fmt.Sprintf(deniedInLog, "VendorPolicy", "not here"):                                            "VendorPolicy",
		`{"spec":{` + strings.Repeat(`"nodeName":"a",`, 100) + `"a":1},"status":{"reason":"NodeName"}}`: "the reason is NodeName",

		fmt.Sprintf(deniedInLog, "Infeasible", `too large" operation="resize`):                                             "",
		podsHeading + "node-affinity   1/1   Running   0   2d\napparmor   1/1   Running   0   2d":                          "",
		event + "EvictedByVPA   pod/a   Pod was evicted by VPA Updater":                                                    "",
		event + "FailedScheduling   pod/a   0/1 nodes are available: 1 node(s) didn't match Pod's node affinity/selector.": "",
		klog + `"feature gates" gates="{AppArmor:true}" nodeName="a"`:                                                      "",
	} {
		code, out := runWithInput(text+"\n", "explain", "-", "--root", dir)
		if (code == exitBad) != (want != "") || (code == exitGood) != (want == "") || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, want %q:\n%s", text, code, want, out)
		}
	}
}
