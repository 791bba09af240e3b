package inventory

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

const (
	// MaxContainers is the most containers of a pod that is simulated. The work grows with the square of their number.
	MaxContainers = 100
	// maxResources bounds the resources that one container may request, since admission computes topology hints for each.
	maxResources = 64
	// maxValues bounds the memory needed to decode a pod. An empty object takes three bytes of JSON, but about a
	// hundred once decoded.
	maxValues = 100_000
	// criticalPriority is that of system-cluster-critical, the lowest for which the kubelet preempts other pods.
	criticalPriority = 2_000_000_000
	// nodeCriticalPriority is that of system-node-critical, the only higher one.
	nodeCriticalPriority = criticalPriority + 1000
)

// podObject is the part of a pod that is read.
type podObject struct {
	Metadata Metadata
	Spec     podSpec
	Status   struct {
		Phase                                    string
		InitContainerStatuses, ContainerStatuses []containerStatus
		ResourceClaimStatuses                    []podClaim
		ExtendedResourceClaimStatus              *extendedClaim
	}
}

// Metadata is the part of a pod's metadata that is read.
type Metadata struct {
	Namespace, Name, UID                 string
	CreationTimestamp, DeletionTimestamp time.Time
	OwnerReferences                      []struct {
		APIVersion, Kind, Name string
		Controller             bool
	}
	Labels struct {
		TemplateHash string `json:"pod-template-hash"`
		RolloutHash  string `json:"rollouts-pod-template-hash"` // Argo's Rollout uses ReplicaSets as a Deployment does
	}
	Annotations struct {
		// Hash is the UID of the static pod that a mirror pod stands for.
		Hash string `json:"kubernetes.io/config.hash"`
	}
}

// KubeletUID returns the UID by which the kubelet knows the pod. For a mirror pod, that is the UID of its static pod.
func (m Metadata) KubeletUID() string { return cmp.Or(m.Annotations.Hash, m.UID) }

// podSpec is the part of a pod's spec that is read.
type podSpec struct {
	NodeName, RestartPolicy    string
	InitContainers, Containers []containerObject
	Resources                  kubelet.Requirements
	Overhead                   kubelet.ResourceList
	Priority                   int64
	ResourceClaims             []podClaim
}

func (s *podSpec) runsToCompletion() bool {
	mayEnd := func(policy string) bool { return policy != "" && policy != "Always" }
	return mayEnd(s.RestartPolicy) || slices.ContainsFunc(s.Containers, func(c containerObject) bool { return mayEnd(c.RestartPolicy) })
}

// containerObject is the part of a container's spec that is read.
type containerObject struct {
	Name               string               `json:"name"`
	RestartPolicy      string               `json:"restartPolicy"`
	Resources          kubelet.Requirements `json:"resources"`
	ResizePolicy       []resizeRule         `json:"resizePolicy"`
	RestartPolicyRules []restartRule
}

type resizeRule struct {
	RestartPolicy string `json:"restartPolicy"`
}

// resizePolicy returns ResizeRestarts if a resize of any resource restarts the container, and otherwise ResizeInPlace.
func (c *containerObject) resizePolicy() ResizePolicy {
	if slices.Contains(c.ResizePolicy, resizeRule{"RestartContainer"}) {
		return ResizeRestarts
	}
	return ResizeInPlace
}

// A MalformedError says that a listed pod has a value that does not decode, such as a number in quotes.
type MalformedError struct{ Err error }

func (e MalformedError) Error() string {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](e.Err); ok {
		found, _, _ := strings.Cut(wrong.Value, " ") // without the digits of a number
		return fmt.Sprintf("%s has the wrong type or size (%s)", lowerInitials(cmp.Or(wrong.Field, "the pod")), found)
	}
	return e.Err.Error()
}

func (e MalformedError) Unwrap() error { return e.Err }

// lowerInitials turns a path of Go fields, such as Spec.NodeName, into the path in a manifest.
func lowerInitials(path string) string {
	fields := strings.Split(path, ".")
	for i, field := range fields {
		initial := min(1, len(field))
		fields[i] = strings.ToLower(field[:initial]) + field[initial:]
	}
	return strings.Join(fields, ".")
}

// ParsePod reads one item of "kubectl get pods -o json", with its status.
func ParsePod(text []byte) (*Spec, error) {
	if bytes.Count(text, []byte(",")) > maxValues { // a cheap estimate, which bounds the memory for decoding
		return nil, limitError{fmt.Errorf("the pod has more than %d values", maxValues)}
	}
	var object podObject
	if err := json.Unmarshal(text, &object); err != nil {
		// The error of encoding/json quotes the keys of maps, which may be secret. The error of oldjson leaves them out.
		return nil, MalformedError{cmp.Or(oldjson.Unmarshal(text, new(podObject)), err)}
	}
	spec, err := object.toSpec()
	if err != nil {
		return nil, err
	}
	meta := object.Metadata
	spec.UID = meta.KubeletUID()
	spec.Node = object.Spec.NodeName
	// Only a mirror pod has this annotation, which holds the UID of its static pod.
	spec.Static = meta.Annotations.Hash != ""
	// These facts of a mirror pod do not apply to its static pod, which outlives it and can run again with the same UID.
	if !spec.Static {
		spec.Controller, spec.ControllerID = meta.controller()
		spec.RunsToCompletion = object.Spec.runsToCompletion()
		spec.setPriority(object.Spec.Priority)
		spec.Created = meta.CreationTimestamp
		spec.Terminating = !meta.DeletionTimestamp.IsZero()
		spec.Finished = object.Status.Phase == "Succeeded" || object.Status.Phase == "Failed"
	}
	object.addStatus(spec)
	object.addClaims(spec)
	return spec, nil
}

func (s *Spec) setPriority(priority int64) {
	s.Critical = priority >= criticalPriority
	s.NodeCritical = priority >= nodeCriticalPriority
}

// ParseRequests parses a text such as "cpu=8,memory=16Gi" into a Guaranteed pod with one container.
func ParseRequests(text string) (*Spec, error) {
	limits := kubelet.ResourceList{}
	for part := range strings.SplitSeq(text, ",") {
		key, value, isPair := strings.Cut(strings.TrimSpace(part), "=")
		if !isPair {
			return nil, fmt.Errorf("%q is not RESOURCE=AMOUNT, such as memory=16Gi", part)
		}
		name := kubelet.ResourceName(key)
		if _, twice := limits[name]; twice {
			return nil, fmt.Errorf("%q is given twice", name)
		}
		amount, err := quantity.ParseTyped(value)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		limits[name] = amount
	}
	object := podObject{Spec: podSpec{Containers: []containerObject{{Name: "app", Resources: kubelet.Requirements{Limits: limits}}}}}
	spec, err := object.toValidSpec()
	if err != nil {
		return nil, err
	}
	if limits["cpu"].Sign() == 0 || limits["memory"].Sign() == 0 {
		return nil, errors.New("a Guaranteed pod needs both cpu and memory, such as cpu=8,memory=16Gi")
	}
	return spec, nil
}

// toSpec converts the object to a Spec, and fills in missing requests as the API server does. It fails if the result
// does not pass [Spec.Check].
func (o *podObject) toSpec() (*Spec, error) {
	spec := &Spec{Namespace: o.Metadata.Namespace, Name: o.Metadata.Name, Overhead: o.Spec.Overhead}
	spec.Containers = make([]ContainerSpec, 0, len(o.Spec.InitContainers)+len(o.Spec.Containers))
	for _, c := range o.Spec.InitContainers {
		spec.Containers = append(spec.Containers, c.toSpec(initRole(c.RestartPolicy)))
	}
	for _, c := range o.Spec.Containers {
		spec.Containers = append(spec.Containers, c.toSpec(App))
	}
	if podLevel := o.Spec.Resources; len(podLevel.Requests)+len(podLevel.Limits) > 0 {
		defaults := spec.podLevelDefaults(podLevel.Limits)
		spec.Resources = new(withDefaultRequests(podLevel, defaults))
	}
	return spec, spec.Check()
}

// toSpec converts the object to the spec of a container with this role. A missing request is taken from its limit.
func (c *containerObject) toSpec(role Role) ContainerSpec {
	var noDefaults kubelet.ResourceList
	return ContainerSpec{Name: c.Name, Role: role, Resources: withDefaultRequests(c.Resources, noDefaults), ResizePolicy: c.resizePolicy()}
}

// Check returns an error unless the spec has an app container, a unique name for each container, and no
// more containers or resources than can be simulated.
func (s *Spec) Check() error {
	switch {
	case !slices.ContainsFunc(s.Containers, func(c ContainerSpec) bool { return c.Role == App }):
		return errors.New("the pod has no containers")
	case len(s.Containers) > MaxContainers:
		return limitError{fmt.Errorf("the pod has more than %d containers", MaxContainers)}
	}
	for i, c := range s.Containers {
		isDuplicate := s.Container(c.Name) != &s.Containers[i] // Container finds the first with that name
		if c.Name == "" || isDuplicate {
			return fmt.Errorf("container %d needs a unique name", i+1)
		}
	}
	for _, r := range s.requirements() {
		if len(r.Requests) > maxResources {
			return limitError{fmt.Errorf("more than %d resources are requested", maxResources)}
		}
	}
	return nil
}

// initRole returns the role of an init container: Sidecar if its restartPolicy is Always, and otherwise Init.
func initRole(restartPolicy string) Role {
	if restartPolicy == "Always" {
		return Sidecar
	}
	return Init
}

// withDefaultRequests returns r with each missing request filled in: from defaults if they have that resource, and
// otherwise from its limit.
func withDefaultRequests(r kubelet.Requirements, defaults kubelet.ResourceList) kubelet.Requirements {
	// Each copy overrides the one before.
	requests := kubelet.ResourceList{}
	maps.Copy(requests, r.Limits)
	maps.DeleteFunc(requests, func(name kubelet.ResourceName, _ quantity.Quantity) bool { return hasOnlyLimit(name) })
	maps.Copy(requests, defaults)
	maps.Copy(requests, r.Requests)
	return kubelet.Requirements{Limits: r.Limits, Requests: requests}
}

// hasOnlyLimit reports whether a resource can have a limit, but no request.
func hasOnlyLimit(name kubelet.ResourceName) bool { return name == "swap" || name == "pids" }

// podLevelDefaults returns the defaults for missing pod-level requests: the containers' peak requests of
// CPU, memory and hugepages. Hugepages cannot be overcommitted, so they are left out where the pod has a
// limit for them, which then becomes the request.
func (s *Spec) podLevelDefaults(limits kubelet.ResourceList) kubelet.ResourceList {
	defaults := kubelet.ResourceList{}
	for name, amount := range s.peakRequests() {
		_, limited := limits[name]
		if name == "cpu" || name == "memory" || (IsHugePages(name) && !limited) {
			defaults[name] = amount
		}
	}
	return defaults
}

// WithPodLevelLimits returns the spec with the pod-level limits that API servers add from 1.37 on. They add a limit if
// the pod has only a request for a resource, and every container has a limit for it. The new limit is the pod's request
// or the peak of the containers' limits, whichever is larger.
func (s *Spec) WithPodLevelLimits() *Spec {
	if s.Resources == nil {
		return s
	}
	peakLimits := s.peak(func(r kubelet.Requirements) kubelet.ResourceList { return r.Limits })
	limits := kubelet.ResourceList{}
	for name, peak := range peakLimits {
		if request, requested := s.Resources.Requests[name]; requested && s.everyContainerHasLimit(name) {
			limits[name] = slices.MaxFunc([]quantity.Quantity{request, peak}, quantity.Quantity.Cmp)
		}
	}
	maps.Copy(limits, s.Resources.Limits) // a limit that the pod has already stays
	spec := *s
	spec.Resources = &kubelet.Requirements{Requests: s.Resources.Requests, Limits: limits}
	return &spec
}

// everyContainerHasLimit reports whether every container of the pod has a limit for a resource.
func (s *Spec) everyContainerHasLimit(name kubelet.ResourceName) bool {
	for _, c := range s.Containers {
		if _, limited := c.Resources.Limits[name]; !limited {
			return false
		}
	}
	return true
}

// peakRequests returns, for each resource, the largest sum of the requests of containers that run at the same time.
func (s *Spec) peakRequests() kubelet.ResourceList {
	return s.peak(func(r kubelet.Requirements) kubelet.ResourceList { return r.Requests })
}

// peak returns, for each resource, the largest sum over the containers that run at the same time. amounts selects their
// requests or their limits. Init containers run one at a time, each beside the sidecars that precede it.
func (s *Spec) peak(amounts func(kubelet.Requirements) kubelet.ResourceList) kubelet.ResourceList {
	peak := kubelet.ResourceList{}
	stillRunning := kubelet.ResourceList{} // the sum of the sidecars and app containers so far
	for _, c := range s.Containers {
		for name, amount := range amounts(c.Resources) {
			sum := amount.Add(stillRunning[name])
			if sum.Cmp(peak[name]) >= 0 { // with >=, an amount of zero gets a key too
				peak[name] = sum
			}
			if c.Role != Init {
				stillRunning[name] = sum
			}
		}
	}
	return peak
}

// requirements returns the requests and limits of each container, followed by the pod-level ones if there are any.
func (s *Spec) requirements() (all []kubelet.Requirements) {
	for _, c := range s.Containers {
		all = append(all, c.Resources)
	}
	if s.Resources != nil {
		all = append(all, *s.Resources)
	}
	return all
}
