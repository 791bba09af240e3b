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

// staticObject is the part of a static pod's manifest that is read.
type staticObject struct {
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

	apiVersion string
}

// StaticPod is the manifest of a static pod that some kubelets accept.
type StaticPod struct {
	// Spec has a UID only if the file sets one.
	Spec *Spec
	// References are the paths of the first fields that refer to API objects. See [RefusesAPIReferences].
	References []string

	details     *staticDetails
	hasPodLevel bool
	podLevel    kubelet.Requirements // as written
	podLevelErr error                // why they do not decode
}

// ParseStaticPod reads a file of the kubelet's staticPodPath as the kubelet does. It reads only the first document, and
// ignores unknown fields.
//
// An error means that every kubelet refuses the manifest, unless [IsPastLimit] is true for it.
func ParseStaticPod(text []byte) (*StaticPod, error) {
	if len(text) > MaxManifest {
		return nil, errManifestSize
	}
	doc, err := yamldoc.ToJSON(text)
	if err != nil {
		return nil, fmt.Errorf("not a manifest: %w", err)
	}
	static, err := decodeStaticPod(doc)
	if err != nil {
		return nil, err
	}
	pod := &StaticPod{hasPodLevel: static.Spec.Resources != nil}
	if pod.hasPodLevel {
		pod.podLevelErr = kjson.UnmarshalCaseSensitivePreserveInts(static.Spec.Resources, &pod.podLevel)
	}
	if IsPastLimit(pod.podLevelErr) {
		return nil, pod.podLevelErr
	}
	object := podObject{
		Metadata: Metadata{Namespace: cmp.Or(static.Metadata.Namespace, "default"), Name: static.Metadata.Name},
		Spec: podSpec{InitContainers: static.Spec.InitContainers, Containers: static.Spec.Containers, Overhead: static.Spec.Overhead,
			Resources: kubelet.Requirements{Requests: onlyPodLevel(pod.podLevel.Requests), Limits: onlyPodLevel(pod.podLevel.Limits)}},
	}
	pod.Spec, err = object.toSpec()
	if err != nil {
		return nil, err
	}
	if err := pod.Spec.validateContainers(); err != nil {
		return nil, err
	}
	pod.details, err = static.checkForMistakes(doc)
	if err != nil {
		return nil, err
	}
	pod.References = pod.details.apiReferences()
	pod.Spec.UID, pod.Spec.Static = static.Metadata.UID, true
	return pod, nil
}

// MayBeRefused reports whether [StaticPod.RefusalBy] can return an error for any kubelet.
func (p *StaticPod) MayBeRefused() bool { return p.hasPodLevel || p.References != nil }

// RefusalBy returns why the kubelet with these settings refuses the pod, or nil. The caller must also ask [RefusesAPIReferences].
func (p *StaticPod) RefusalBy(settings config.Effective) error {
	if err := p.details.ungatedRefusal(settings.Release); err != nil {
		return err
	}
	if p.podLevelErr != nil && decodesPodLevel.Has(settings.Release) {
		return fmt.Errorf("in the pod-level resources, %w", p.podLevelErr)
	}
	if !validatesPodLevel.Has(settings.Release) || !settings.GateOn("PodLevelResources") {
		return nil
	}
	podLevel := p.podLevel
	// With this feature gate, only the API server applies the pod-level defaults, so a static pod gets none.
	if p.Spec.Resources != nil && !settings.GateOn("PodLevelResourcesFixDefaulting") {
		podLevel = withHugePageLimits(withDefaultRequests(podLevel, p.Spec.podLevelDefaults(podLevel.Limits)), podLevel.Requests)
	}
	return p.Spec.validatePodLevel(podLevel)
}

// decodeStaticPod decodes a manifest in JSON as a kubelet does. A name in the wrong case is an unknown field, except for kind
// and apiVersion.
func decodeStaticPod(doc []byte) (*staticObject, error) {
	var header struct{ Kind, APIVersion string }
	if err := json.Unmarshal(doc, &header); err != nil {
		return nil, fmt.Errorf("not a manifest: %w", err)
	}
	if header.Kind != "Pod" { // the file may be any YAML, so the error quotes nothing from it
		return nil, errors.New(`expected a Pod, but the file does not have "kind: Pod"`)
	}
	object := &staticObject{apiVersion: header.APIVersion}
	if err := kjson.UnmarshalCaseSensitivePreserveInts(doc, object); err != nil {
		return nil, fmt.Errorf("not a manifest: %w", err)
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
