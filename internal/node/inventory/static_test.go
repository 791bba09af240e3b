package inventory

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

func settingsOf(release string, gates map[string]bool) config.Effective {
	return config.Resolve(config.OfFields(config.Config{}), release, gates)
}

// The rules are those of pkg/kubelet/config and pkg/apis/core in Kubernetes.
func TestWhichKubeletsRefuseAStaticPod(t *testing.T) {
	const all = "1.31 1.34 1.35 1.37"
	for _, c := range []struct{ pod, container, refusedBy string }{
		{"", "limits: {a.io/gpu: 1}", ""},
		{"", "requests: {a.io/gpu: 1}", all},
		{"", "limits: {hugepages-2Mi: 2Mi}", all},
		{"", "Requests: {cpu: 2, memory: 1GB}, limits: {cpu: 1}", ""},
		{"", "requests: {cpu: 0.0019}, limits: {cpu: 0.0011}", ""},
		{"limits: {memory: 1GB}", "", "1.34 1.35 1.37"},
		{"limits: {a.io/gpu: 1}", "", "1.35 1.37"},
		{"limits: {cpu: -1}", "", "1.35 1.37"},
		{"requests: {cpu: 1}", "requests: {cpu: 2}", "1.35 1.37"},
		{"limits: {cpu: 1}", "limits: {cpu: 2}", "1.35 1.37"},
		{"limits: {cpu: 1}", "requests: {cpu: 2}", "1.35"},
		{"limits: {hugepages-2Mi: 2Mi}", "requests: {cpu: 1}", "1.37"},
		{"requests: {cpu: 1}", "limits: {cpu: 1, hugepages-2Mi: 2Mi}", ""},
	} {
		text := fmt.Appendf(nil, "kind: Pod\nspec: {resources: {%s}, containers: [{name: c, resources: {%s}}]}", c.pod, c.container)
		for release := range strings.FieldsSeq(all) {
			pod, err := ParseStaticPod(text)
			if err == nil {
				err = pod.RefusalBy(settingsOf(release, nil))
			}
			if want := slices.Contains(strings.Fields(c.refusedBy), release); (err != nil) != want || IsPastLimit(err) {
				t.Errorf("%s: %s: got %v, want a refusal: %t", release, text, err, want)
			}
		}
	}
}

func TestPodLevelResourcesAreValidatedOnlyWithTheirGate(t *testing.T) {
	text := []byte("kind: Pod\nspec: {resources: {limits: {a.io/gpu: 1}}, containers: [{name: c}]}")
	pod, err := ParseStaticPod(text)
	if err != nil || pod.Spec.Resources != nil {
		t.Fatalf("got %+v, %v; want a pod without pod-level resources", pod, err)
	}
	if err := pod.RefusalBy(settingsOf("1.35", map[string]bool{"PodLevelResources": false})); err != nil {
		t.Error(err)
	}
}

func TestOwnLimitsAreNoRefusalOfTheKubelet(t *testing.T) {
	var containers strings.Builder
	for i := range MaxContainers + 1 {
		fmt.Fprintf(&containers, "{name: c%d},", i)
	}
	for _, spec := range []string{
		"containers: [" + containers.String() + "]",
		"containers: [{name: c, resources: {limits: {cpu: '1e99999'}}}]",
		"containers: [{name: c, image: " + strings.Repeat("x", MaxManifest) + "}]",
	} {
		if _, err := ParseStaticPod([]byte("kind: Pod\nspec: {" + spec + "}")); !IsPastLimit(err) {
			t.Errorf("%.60s: got %v, want a limit", spec, err)
		}
	}
}
