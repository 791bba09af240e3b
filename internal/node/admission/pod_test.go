package admission

import (
	"maps"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

const oneContainer = `containers: [{name: c, resources: {limits: {cpu: 2, memory: 1Gi}}}]`

var manifests = []struct {
	text       string
	requests   amounts
	guaranteed bool
}{
	{text: `spec: {` + oneContainer + `}`, requests: amounts{cpu: 2000, memory: 1 << 30}, guaranteed: true},
	{text: "kind: Service\n---\nspec: {jobTemplate: {spec: {template: {spec: {overhead: {cpu: 250m}, " + oneContainer + "}}}}}",
		requests: amounts{cpu: 2250, memory: 1 << 30}, guaranteed: true},
	{text: `spec: {initContainers: [{name: s, restartPolicy: Always, resources: {requests: {cpu: 1}}}, {name: i, resources: {requests: {cpu: 3}}}], ` + oneContainer + `}`,
		requests: amounts{cpu: 4000, memory: 1 << 30}},
	{text: `spec: {resources: {limits: {cpu: 4, memory: 1Gi}}, containers: [{name: c}]}`, requests: amounts{cpu: 4000, memory: 1 << 30}, guaranteed: true},
	{text: `spec: {resources: {limits: {cpu: 4, memory: 1Gi}}, ` + oneContainer + `}`, requests: amounts{cpu: 2000, memory: 1 << 30}},
}

func TestNewPod(t *testing.T) {
	for _, m := range manifests {
		spec, err := inventory.ParseManifest([]byte(m.text))
		if err != nil {
			t.Fatal(m.text, err)
		}
		pod, want := NewPod(spec), withEntry(m.requests, podCount, 1)
		if !maps.Equal(pod.totalRequests(), want) || pod.guaranteed != m.guaranteed {
			t.Errorf("%s: requests %v, guaranteed %v; want %v, %v", m.text, pod.totalRequests(), pod.guaranteed, want, m.guaranteed)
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
		spec, err := inventory.ParseManifest([]byte(text))
		if err != nil {
			spec, err = inventory.ParseRequests(text)
		}
		if err != nil {
			return
		}
		pod := NewPod(spec)
		if fit := k.Fit(pod); fit.Containers != nil && k.overcommittedResources(pod.totalRequests()) != nil {
			t.Errorf("a pod larger than the node is placed: %+v", fit)
		}
	})
}
