package inventory

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// GateAPIReferences is the feature gate that forbids references to API objects in static pods.
const GateAPIReferences = "PreventStaticPodAPIReferences"

// RefusesAPIReferences reports whether the kubelet with these settings refuses every static pod that refers to an API object.
func RefusesAPIReferences(settings config.Effective) bool { return settings.GateOn(GateAPIReferences) }

// refusesStaticClaims are the releases that refuse a static pod with a resource claim, whatever their feature gates.
var refusesStaticClaims = kubelet.Span{From: "1.33"}

// present is not nil if a manifest has the object, whatever it contains.
type present *struct{}

type staticVolume struct {
	Name string `json:"name"`

	// These kinds of volumes always need an API object.
	Secret                present `json:"secret"`
	ConfigMap             present `json:"configMap"`
	PersistentVolumeClaim present `json:"persistentVolumeClaim"`
	Ephemeral             present `json:"ephemeral"`
	CSI                   present `json:"csi"`
	Glusterfs             present `json:"glusterfs"`
	AzureFile             present `json:"azureFile"`

	CephFS     storageVolume `json:"cephfs"`
	Cinder     storageVolume `json:"cinder"`
	FlexVolume storageVolume `json:"flexVolume"`
	ISCSI      storageVolume `json:"iscsi"`
	RBD        storageVolume `json:"rbd"`
	ScaleIO    storageVolume `json:"scaleIO"`
	StorageOS  storageVolume `json:"storageos"`

	Projected struct {
		Sources []projectedSource `json:"sources"`
	} `json:"projected"`
}

// storageVolume is a kind of volume that may take its credentials from a Secret.
type storageVolume struct {
	SecretRef named `json:"secretRef"`
}

type projectedSource struct {
	Secret              present `json:"secret"`
	ConfigMap           present `json:"configMap"`
	ServiceAccountToken present `json:"serviceAccountToken"`
	ClusterTrustBundle  present `json:"clusterTrustBundle"`
	PodCertificate      present `json:"podCertificate"`
}

// maxReferences bounds the references that are listed for one pod.
const maxReferences = 10

// apiReferences returns the paths of the fields that refer to API objects. The paths contain no text of the manifest.
// The list of fields is that of HasAPIObjectReference in Kubernetes, which is the same from 1.34 on.
func (d *staticDetails) apiReferences() (paths []string) {
	var at string
	addIf := func(refers bool, field string) {
		if refers && len(paths) < maxReferences {
			paths = append(paths, at+"."+field)
		}
	}
	at = "spec"
	addIf(d.ServiceAccountName != "", "serviceAccountName")
	addIf(d.ServiceAccount != "", "serviceAccount")
	addIf(slices.ContainsFunc(d.ImagePullSecrets, func(secret named) bool { return secret.Name != "" }), "imagePullSecrets")
	addIf(len(d.ResourceClaims) > 0, "resourceClaims")
	for container, c := range d.containers() {
		for i, source := range c.EnvFrom {
			at = fmt.Sprintf("%s.envFrom[%d]", container, i)
			addIf(source.SecretRef.Name != "", "secretRef")
			addIf(source.ConfigMapRef.Name != "", "configMapRef")
		}
		for i, variable := range c.Env {
			at = fmt.Sprintf("%s.env[%d].valueFrom", container, i)
			addIf(variable.ValueFrom.SecretKeyRef.Name != "", "secretKeyRef")
			addIf(variable.ValueFrom.ConfigMapKeyRef.Name != "", "configMapKeyRef")
		}
	}
	for i, v := range d.Volumes {
		at = fmt.Sprintf("spec.volumes[%d]", i)
		addIf(v.Secret != nil, "secret")
		addIf(v.ConfigMap != nil, "configMap")
		addIf(v.PersistentVolumeClaim != nil, "persistentVolumeClaim")
		addIf(v.Ephemeral != nil, "ephemeral")
		addIf(v.CSI != nil, "csi")
		addIf(v.Glusterfs != nil, "glusterfs")
		addIf(v.AzureFile != nil, "azureFile")
		addIf(v.CephFS.SecretRef.Name != "", "cephfs.secretRef")
		addIf(v.Cinder.SecretRef.Name != "", "cinder.secretRef")
		addIf(v.FlexVolume.SecretRef.Name != "", "flexVolume.secretRef")
		addIf(v.ISCSI.SecretRef.Name != "", "iscsi.secretRef")
		addIf(v.RBD.SecretRef.Name != "", "rbd.secretRef")
		addIf(v.ScaleIO.SecretRef.Name != "", "scaleIO.secretRef")
		addIf(v.StorageOS.SecretRef.Name != "", "storageos.secretRef")
		for j, source := range v.Projected.Sources {
			at = fmt.Sprintf("spec.volumes[%d].projected.sources[%d]", i, j)
			addIf(source.Secret != nil, "secret")
			addIf(source.ConfigMap != nil, "configMap")
			addIf(source.ServiceAccountToken != nil, "serviceAccountToken")
			addIf(source.ClusterTrustBundle != nil, "clusterTrustBundle")
			addIf(source.PodCertificate != nil, "podCertificate")
		}
	}
	return paths
}

// ungatedRefusal returns an error for the two references that a release refuses even without [RefusesAPIReferences].
func (d *staticDetails) ungatedRefusal(release string) error {
	if len(d.ResourceClaims) > 0 && refusesStaticClaims.Has(release) {
		return errors.New("a static pod cannot have spec.resourceClaims")
	}
	for _, v := range d.Volumes {
		if slices.ContainsFunc(v.Projected.Sources, func(s projectedSource) bool { return s.ClusterTrustBundle != nil }) {
			return errors.New("a static pod cannot have a clusterTrustBundle in a projected volume")
		}
	}
	return nil
}
