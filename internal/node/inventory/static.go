package inventory

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	kjson "sigs.k8s.io/json"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

var (
	// decodesPodLevel are the releases that know spec.resources. To older ones, it is an unknown field.
	decodesPodLevel = kubelet.Span{From: "1.32"}
	// validatesPodLevel are the releases that validate spec.resources of a static pod, if feature gate PodLevelResources
	// is on. Older ones validate static pods as if every feature gate were off.
	validatesPodLevel = kubelet.Span{From: "1.35"}
)

// staticPod is the part of a static pod's manifest that is read.
type staticPod struct {
	Metadata struct {
		Namespace string `json:"namespace"`
		Name      string `json:"name"`
		UID       string `json:"uid"`
	} `json:"metadata"`
	Spec struct {
		InitContainers []containerObject    `json:"initContainers"`
		Containers     []containerObject    `json:"containers"`
		Overhead       kubelet.ResourceList `json:"overhead"`
		Resources      json.RawMessage      `json:"resources"`
	} `json:"spec"`
}

// ParseStaticPod reads a file of the kubelet's staticPodPath as the kubelet with these settings does. It reads only the
// first document, and ignores unknown fields. The Spec has a UID only if the file sets one.
//
// An error means that this kubelet refuses the manifest, unless [IsPastLimit] is true for it.
func ParseStaticPod(text []byte, settings config.Effective) (*Spec, error) {
	if len(text) > MaxManifest {
		return nil, errManifestSize
	}
	object, err := decodeStaticPod(text, settings.Release)
	if err != nil {
		return nil, err
	}
	written := object.Spec.Resources
	object.Spec.Resources = kubelet.Requirements{Requests: onlyPodLevel(written.Requests), Limits: onlyPodLevel(written.Limits)}
	spec, err := object.toSpec()
	if err != nil {
		return nil, err
	}
	if err := spec.validateContainers(); err != nil {
		return nil, err
	}
	if validatesPodLevel.Has(settings.Release) && settings.GateOn("PodLevelResources") {
		podLevel := written
		// With this feature gate, only the API server applies the pod-level defaults, so a static pod gets none.
		if spec.Resources != nil && !settings.GateOn("PodLevelResourcesFixDefaulting") {
			podLevel = object.withHugePageLimits(withDefaultRequests(written, spec.podLevelDefaults(written.Limits)))
		}
		if err := spec.validatePodLevel(podLevel); err != nil {
			return nil, err
		}
	}
	spec.UID = object.Metadata.UID
	spec.Static = true
	spec.Namespace = cmp.Or(spec.Namespace, "default")
	return spec, nil
}

// decodeStaticPod decodes a manifest as a kubelet of this release does. A name in the wrong case is an unknown field, except
// for the kind.
func decodeStaticPod(text []byte, release string) (*podObject, error) {
	doc, err := yamldoc.ToJSON(text)
	if err != nil {
		return nil, fmt.Errorf("not a manifest: %w", err)
	}
	var header struct{ Kind string }
	if err := json.Unmarshal(doc, &header); err != nil {
		return nil, fmt.Errorf("not a manifest: %w", err)
	}
	if header.Kind != "Pod" {
		return nil, fmt.Errorf("expected a Pod, found kind %q", header.Kind)
	}
	var pod staticPod
	if err := kjson.UnmarshalCaseSensitivePreserveInts(doc, &pod); err != nil {
		return nil, fmt.Errorf("not a manifest: %w", err)
	}
	object := &podObject{
		Metadata: Metadata{Namespace: pod.Metadata.Namespace, Name: pod.Metadata.Name, UID: pod.Metadata.UID},
		Spec:     podSpec{InitContainers: pod.Spec.InitContainers, Containers: pod.Spec.Containers, Overhead: pod.Spec.Overhead},
	}
	if pod.Spec.Resources != nil {
		err := kjson.UnmarshalCaseSensitivePreserveInts(pod.Spec.Resources, &object.Spec.Resources)
		if err != nil && decodesPodLevel.Has(release) {
			return nil, fmt.Errorf("not a manifest: %w", err)
		}
	}
	return object, nil
}

// onlyPodLevel returns a copy of list without the resources that a kubelet ignores at pod level, such as devices.
func onlyPodLevel(list kubelet.ResourceList) kubelet.ResourceList {
	list = maps.Clone(list)
	for name := range list {
		if !isPodLevelResource(name) && !hasOnlyLimit(name) {
			delete(list, name)
		}
	}
	return list
}

// A limitError says that a pod is past one of ckpt's own limits.
type limitError struct{ error }

// IsPastLimit reports whether a pod could not be read because it is past one of ckpt's own limits. A kubelet may accept it.
func IsPastLimit(err error) bool {
	_, isLimit := errors.AsType[limitError](err)
	return isLimit || errors.Is(err, yamldoc.ErrTooLarge) || errors.Is(err, quantity.ErrTooLarge)
}
