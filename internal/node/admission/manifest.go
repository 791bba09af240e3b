package admission

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// MaxManifest is the size in bytes of the largest manifest that is read.
const MaxManifest = 2 << 20

type manifest struct {
	Metadata struct{ Name string }
	Spec     podSpec
}

type podSpec struct {
	InitContainers, Containers []containerSpec
	Resources                  kubelet.Requirements
	Overhead                   kubelet.ResourceList
	Template, JobTemplate      *manifest // of a workload
}

type containerSpec struct {
	Name, RestartPolicy string
	Resources           kubelet.Requirements
}

var documentStart = regexp.MustCompile(`(?m)^---(\s|$)`)

// ParseManifest reads YAML or JSON with one pod, or one workload that has a pod template.
// Other documents in the file are skipped.
func ParseManifest(text []byte) (*Pod, error) {
	if len(text) > MaxManifest {
		return nil, fmt.Errorf("a manifest may have at most %d MiB", MaxManifest>>20)
	}
	var found []manifest
	for _, document := range documentStart.Split(string(text), -1) {
		var m manifest
		if err := yaml.Unmarshal([]byte(document), &m); err != nil {
			return nil, fmt.Errorf("not a manifest: %w", err)
		}
		for cmp.Or(m.Spec.Template, m.Spec.JobTemplate) != nil {
			m.Spec = cmp.Or(m.Spec.Template, m.Spec.JobTemplate).Spec
		}
		if len(m.Spec.Containers) > 0 {
			found = append(found, m)
		}
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("expected one pod or pod template with containers, found %d", len(found))
	}
	return found[0].toPod()
}

// ParseRequests makes a Guaranteed pod with one container of "cpu=8,memory=16Gi".
func ParseRequests(text string) (*Pod, error) {
	limits := kubelet.ResourceList{}
	for part := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(strings.TrimSpace(part), "=")
		name := kubelet.ResourceName(key)
		q, err := kubelet.ParseQuantity(value)
		if _, twice := limits[name]; twice {
			return nil, fmt.Errorf("%q is given twice", name)
		} else if err != nil {
			return nil, fmt.Errorf("%q is not RESOURCE=AMOUNT, such as memory=16Gi", part)
		}
		limits[name] = q
	}
	pod, err := manifest{Spec: podSpec{Containers: []containerSpec{{Name: "app", Resources: kubelet.Requirements{Limits: limits}}}}}.toPod()
	if err == nil && !pod.guaranteed {
		return nil, errors.New("a Guaranteed pod needs both cpu and memory, such as cpu=8,memory=16Gi")
	}
	return pod, err
}

// toPod validates a manifest and converts it to a Pod, with the API server's defaults: a missing request is the
// limit or, at pod level, what the containers request.
func (m manifest) toPod() (*Pod, error) {
	all := slices.Concat(m.Spec.InitContainers, m.Spec.Containers)
	if len(all) > maxContainers {
		return nil, fmt.Errorf("the pod has more than %d containers", maxContainers)
	}
	pod := &Pod{Name: m.Metadata.Name, guaranteed: true, overhead: amountsOf(m.Spec.Overhead)}
	for i, spec := range all {
		if spec.Name == "" || slices.ContainsFunc(all[:i], func(o containerSpec) bool { return o.Name == spec.Name }) {
			return nil, fmt.Errorf("container %d needs a name of its own", i+1)
		}
		r, err := withDefaultRequests(spec.Resources)
		if err != nil {
			return nil, err
		}
		_, whole := r.Requests[memory].Int64()
		c := container{name: spec.Name, requests: amountsOf(r.Requests), guaranteed: isGuaranteed(r)}
		c.fractionalMemory = !whole && c.requests[memory] < maxAmount
		if i < len(m.Spec.InitContainers) {
			c.role = initRole(spec.RestartPolicy)
		}
		pod.containers = append(pod.containers, c)
		pod.guaranteed = pod.guaranteed && c.guaranteed
	}
	level, err := withDefaultRequests(m.Spec.Resources)
	if err != nil || len(level.Requests) == 0 {
		return pod, err
	}
	pod.podLevel = amountsOf(level.Requests)
	for name, n := range pod.peakNeed(func(c container) amounts { return c.requests }) {
		_, given := m.Spec.Resources.Requests[name]
		switch set, limited := pod.podLevel[name]; {
		case limited && n > set:
			return nil, fmt.Errorf("the containers request more %s than the pod", name)
		case !given && (name == cpu || name == memory), !limited && isMemory(name):
			pod.podLevel[name] = n
		}
	}
	limits := amountsOf(level.Limits)
	pod.guaranteed = min(limits[cpu], limits[memory]) > 0 && limits[cpu] == pod.podLevel[cpu] && limits[memory] == pod.podLevel[memory]
	return pod, nil
}

// maxResources bounds the resources of one container, since each has separate hints.
const maxResources = 64

// withDefaultRequests validates requirements, and takes each missing request from its limit.
func withDefaultRequests(r kubelet.Requirements) (kubelet.Requirements, error) {
	requests := kubelet.ResourceList{}
	maps.Copy(requests, r.Limits)
	maps.Copy(requests, r.Requests)
	r.Requests = requests
	if len(requests) > maxResources {
		return r, fmt.Errorf("more than %d resources are requested", maxResources)
	}
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		switch limit, limited := r.Limits[name]; {
		case name != cpu && !isMemory(name) && name != "ephemeral-storage" && !isExtended(name):
			return r, fmt.Errorf("unknown resource %q: expected cpu, memory, hugepages-SIZE or VENDOR/DEVICE", name)
		case requests[name].Sign() < 0:
			return r, fmt.Errorf("the request for %q is negative", name)
		case limited && requests[name].Cmp(limit) > 0:
			return r, fmt.Errorf("the request for %q exceeds its limit", name)
		}
	}
	return r, nil
}
