package admission

import (
	"maps"
	"strings"
	"testing"
)

const oneContainer = `containers: [{name: c, resources: {limits: {cpu: 2, memory: 1Gi}}}]`

var manifests = []struct {
	text       string
	requests   amounts
	guaranteed bool
	fails      string
}{
	{text: `spec: {` + oneContainer + `}`, requests: amounts{cpu: 2000, memory: 1 << 30}, guaranteed: true},
	{text: "kind: Service\n---\nspec: {jobTemplate: {spec: {template: {spec: {overhead: {cpu: 250m}, " + oneContainer + "}}}}}",
		requests: amounts{cpu: 2250, memory: 1 << 30}, guaranteed: true},
	{text: `spec: {initContainers: [{name: s, restartPolicy: Always, resources: {requests: {cpu: 1}}}, {name: i, resources: {requests: {cpu: 3}}}], ` + oneContainer + `}`,
		requests: amounts{cpu: 4000, memory: 1 << 30}},
	{text: `spec: {resources: {limits: {cpu: 4, memory: 1Gi}}, containers: [{name: c}]}`, requests: amounts{cpu: 4000, memory: 1 << 30}, guaranteed: true},
	{text: `spec: {resources: {limits: {cpu: 4, memory: 1Gi}}, ` + oneContainer + `}`, requests: amounts{cpu: 2000, memory: 1 << 30}},
	{text: `spec: {resources: {limits: {cpu: 1}}, ` + oneContainer + `}`, fails: "more cpu than the pod"},
	{text: `spec: {containers: [{name: c}, {name: c}]}`, fails: "a name of its own"},
	{text: `spec: {containers: [{name: c, resources: {limits: {cpu: 1}, requests: {cpu: 2}}}]}`, fails: "exceeds its limit"},
	{text: `spec: {containers: [{name: c, resources: {limits: {cpu: many}}}]}`, fails: "not a manifest"},
	{text: strings.Repeat("---\nspec: {"+oneContainer+"}\n", 2), fails: "found 2"},
	{text: "", fails: "found 0"},
}

func TestParseManifest(t *testing.T) {
	for _, m := range manifests {
		switch pod, err := ParseManifest([]byte(m.text)); {
		case (err != nil) != (m.fails != ""), err != nil && !strings.Contains(err.Error(), m.fails):
			t.Errorf("%s: error %v, want %q", m.text, err, m.fails)
		case err == nil && (!maps.Equal(pod.totalRequests(), m.requests) || pod.guaranteed != m.guaranteed):
			t.Errorf("%s: requests %v, guaranteed %v", m.text, pod.totalRequests(), pod.guaranteed)
		}
	}
}

func FuzzFit(f *testing.F) {
	for _, m := range manifests {
		f.Add(m.text)
	}
	f.Add("cpu=8,memory=16Gi,hugepages-1Gi=0,a/b=1")
	f.Add("cpu=1e18,memory=8Ei,hugepages-1Gi=1Gi")
	k := started(f, busyNode(f, 2, "best-effort", []uint64{64}))
	f.Fuzz(func(t *testing.T, text string) {
		pod, err := ParseManifest([]byte(text))
		if err != nil {
			if pod, err = ParseRequests(text); err != nil {
				return
			}
		}
		if fit := k.Fit(pod, nil); fit.Containers != nil && k.overcommittedResources(pod.totalRequests()) != nil {
			t.Errorf("a pod larger than the node is placed: %+v", fit)
		}
	})
}
