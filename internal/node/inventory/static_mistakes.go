package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"strings"

	kjson "sigs.k8s.io/json"

	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// A MistakeError says that a manifest describes a pod, but has a mistake for which every kubelet refuses it.
type MistakeError struct {
	// Pod is the name in the manifest, or "" if that name is missing or invalid.
	Pod string
	Err error
}

func (e MistakeError) Error() string { return e.Err.Error() }

func (e MistakeError) Unwrap() error { return e.Err }

// staticDetails is the part of a static pod's spec that admission does not need, but that can make a kubelet refuse the pod.
type staticDetails struct {
	ServiceAccountName string            `json:"serviceAccountName"`
	ServiceAccount     string            `json:"serviceAccount"` // a deprecated alias
	ImagePullSecrets   []named           `json:"imagePullSecrets"`
	ResourceClaims     []named           `json:"resourceClaims"`
	InitContainers     []staticContainer `json:"initContainers"`
	Containers         []staticContainer `json:"containers"`
	Volumes            []staticVolume    `json:"volumes"`
}

// named is any object of which only the name is read.
type named struct {
	Name string `json:"name"`
}

type staticContainer struct {
	Name         string `json:"name"`
	Image        string `json:"image"`
	VolumeMounts []struct {
		Name      string `json:"name"`
		MountPath string `json:"mountPath"`
	} `json:"volumeMounts"`
	EnvFrom []struct {
		SecretRef    named `json:"secretRef"`
		ConfigMapRef named `json:"configMapRef"`
	} `json:"envFrom"`
	Env []struct {
		ValueFrom struct {
			SecretKeyRef    named `json:"secretKeyRef"`
			ConfigMapKeyRef named `json:"configMapKeyRef"`
		} `json:"valueFrom"`
	} `json:"env"`
}

// containers yields the init containers and the app containers, each with its path in the manifest.
func (d *staticDetails) containers() iter.Seq2[string, staticContainer] {
	return func(yield func(string, staticContainer) bool) {
		for i, c := range d.InitContainers {
			if !yield(fmt.Sprintf("spec.initContainers[%d]", i), c) {
				return
			}
		}
		for i, c := range d.Containers {
			if !yield(fmt.Sprintf("spec.containers[%d]", i), c) {
				return
			}
		}
	}
}

// checkForMistakes looks for common mistakes in doc, the JSON from which o was decoded. It returns the pod's details, or a
// [MistakeError]. The kubelet validates much more than this.
func (o *staticObject) checkForMistakes(doc []byte) (*staticDetails, error) {
	name := o.Metadata.Name
	if name == "" {
		return nil, MistakeError{Err: errors.New("metadata.name is missing")}
	}
	if !config.IsDNSSubdomain(name + "-n") { // the kubelet appends the node's name first
		return nil, MistakeError{Err: errors.New("metadata.name is not a valid name; use lowercase letters, digits, dots and hyphens")}
	}
	var pod struct {
		Spec staticDetails `json:"spec"`
	}
	err := cmp.Or(o.checkHeader(), kubepod.CheckTypes(doc))
	if err == nil {
		err = cmp.Or(kjson.UnmarshalCaseSensitivePreserveInts(doc, &pod), pod.Spec.checkVolumesAndContainers())
	}
	if err != nil {
		return nil, MistakeError{Pod: name, Err: err}
	}
	return &pod.Spec, nil
}

// checkHeader checks the manifest's apiVersion and namespace.
func (o *staticObject) checkHeader() error {
	switch namespace := o.Metadata.Namespace; {
	case o.apiVersion == "":
		return errors.New("apiVersion is missing")
	case strings.TrimPrefix(o.apiVersion, "/") != "v1": // the group before the slash is empty
		return errors.New("apiVersion must be v1")
	case namespace != "" && !isDNSLabel(namespace):
		return errors.New("metadata.namespace" + isNoLabel)
	}
	return nil
}

// checkVolumesAndContainers returns an error for the first volume that repeats a name. Otherwise it returns one for the first
// container that has an invalid name, no image, a mount without a volume, or two mounts at one path.
func (d *staticDetails) checkVolumesAndContainers() error {
	hasVolume := map[string]bool{}
	for i, v := range d.Volumes {
		if hasVolume[v.Name] && v.Name != "" {
			return fmt.Errorf("spec.volumes[%d] has the same name as an earlier volume", i)
		}
		hasVolume[v.Name] = true
	}
	for at, c := range d.containers() {
		if !isDNSLabel(c.Name) {
			return errors.New(at + ".name" + isNoLabel)
		}
		if c.Image == "" {
			return errors.New(at + ".image is missing")
		}
		isMounted := map[string]bool{}
		for i, mount := range c.VolumeMounts {
			if !hasVolume[mount.Name] {
				return fmt.Errorf("%s.volumeMounts[%d] names the volume %q, which is not in spec.volumes", at, i, mount.Name)
			}
			if isMounted[mount.MountPath] && mount.MountPath != "" {
				return fmt.Errorf("%s.volumeMounts[%d] has the same mountPath as an earlier mount", at, i)
			}
			isMounted[mount.MountPath] = true
		}
	}
	return nil
}

const isNoLabel = " is not a valid name; use up to 63 lowercase letters, digits and hyphens"

func isDNSLabel(name string) bool {
	const maxLabel = 63
	return len(name) <= maxLabel && !strings.Contains(name, ".") && config.IsDNSSubdomain(name)
}
