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
		text := podWith("resources: {"+c.pod+"}", "resources: {"+c.container+"}")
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
	text := podWith("resources: {limits: {a.io/gpu: 1}}", "")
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

// podWith returns a valid manifest with further members in its spec and in its container.
func podWith(spec, container string) []byte {
	return fmt.Appendf(nil, "apiVersion: v1\nkind: Pod\nmetadata: {name: p}\nspec: {containers: [{name: c, image: i, %s}], %s}", container, spec)
}

func TestMistakesInAStaticPod(t *testing.T) {
	valid := string(podWith("volumes: [{name: v}], initContainers: [{name: init, image: init}]", "volumeMounts: [{name: v}], args: [a]"))
	for _, c := range []struct{ old, replacement, want string }{
		{"volumes: [{name: v}]", "volumes: [{name: w}]", `spec.containers[0].volumeMounts[0] names the volume "v"`},
		{"volumes: [{name: v}]", "volumes: [{name: v}, {name: v}]", "spec.volumes[1] has the same name"},
		{"Mounts: [{name: v}]", "Mounts: [{name: v, mountPath: /a}, {name: v, mountPath: /a}]", "volumeMounts[1] has the same mountPath"},
		{"volumes:", "Volumes:", "not in spec.volumes"},
		{"image: i,", "", "spec.containers[0].image is missing"},
		{"image: init", "image: ''", "spec.initContainers[0].image is missing"},
		{"name: c", "name: App_1", "spec.containers[0].name is not a valid name"},
		{"name: c", "name: a.b", "is not a valid name"},
		{"name: c", "name: " + strings.Repeat("c", 64), "is not a valid name"},
		{"apiVersion: v1", "", "apiVersion is missing"},
		{"v1", "apps/v1", "apiVersion must be v1"},
		{"name: p", "", "metadata.name is missing"},
		{"name: p", "name: p_1", "metadata.name is not"},
		{"name: p", "name: p, namespace: Prod", "metadata.namespace is not"},
		{"name: p", "name: p, labels: {tier: 1}", "metadata.labels.tier must be a string"},
		{"name: p", "name: p, creationTimestamp: today", "must be a date"},
		{"args: [a]", "args: [{'--a': }]", "spec.containers[0].args[0] must be a string"},
		{"args: [a]", "args: a", "must be a list"},
		{"args: [a]", "env: [{name: A, value: yes}]", "must be a string"},
		{"args: [a]", "tty: 'true'", "must be true or false"},
		{"args: [a]", "ports: [{containerPort: '80'}]", "must be a 32-bit integer"},
		{"args: [a]", "ports: [{containerPort: 3000000000}]", "must be a 32-bit integer"},
		{"args: [a]", "livenessProbe: {httpGet: {port: 1.5}}", "httpGet.port must be"},
		{"args: [a]", "securityContext: [a]", "must be a mapping"},
		{"volumes: [{name: v}]", "volumes: [{name: v, emptyDir: {sizeLimit: 1GB}}]", "spec.volumes[0].emptyDir.sizeLimit"},

		{"apiVersion", "APIVERSION", ""},
		{"Mounts: [{name: v}]", "Mounts: [{name: v, mountPath: /a}, {name: v, mountPath: /a/}]", ""}, // the kubelet compares the text
		{"containers: [", "containers: [{name: a, image: i, volumeMounts: [{name: v, mountPath: /a}]}, " +
			"{name: b, image: i, volumeMounts: [{name: v, mountPath: /a}]}, ", ""},
		{"name: p", "name: p.q-, creationTimestamp: null, labels: {a: }", ""},
		{"args: [a]", "args: [null], Tty: 1, unknown: {value: 4}, securityContext: , resources: {limits: {cpu: }}", ""},
		{"args: [a]", "livenessProbe: {httpGet: {port: web}, periodSeconds: 1.0}, startupProbe: {tcpSocket: {port: 80}}", ""},
		{"kind: Pod", "kind: Pod\nstatus: {}", ""},
	} {
		_, err := ParseStaticPod([]byte(strings.Replace(valid, c.old, c.replacement, 1)))
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("with %q: got %v, want %q", c.replacement, err, c.want)
		}
	}
}

func TestReferencesOfAStaticPod(t *testing.T) {
	check := func(text []byte, want string) {
		t.Helper()
		pod, err := ParseStaticPod(text)
		if err != nil || strings.Join(pod.References, " ") != want {
			t.Errorf("%s: got %+v, %v; want %q", text, pod, err, want)
		}
	}
	for spec, want := range map[string]string{
		"serviceAccountName: a, imagePullSecrets: [{name: s}]": "spec.serviceAccountName spec.imagePullSecrets",
		"serviceAccount: a":           "spec.serviceAccount",
		"resourceClaims: [{name: a}]": "spec.resourceClaims",

		"initContainers: [{name: i, image: i, envFrom: [{secretRef: {name: s}}]}]": "spec.initContainers[0].envFrom[0].secretRef",

		"serviceAccountName: '', imagePullSecrets: [{}], priorityClassName: a":                          "",
		"volumes: [{hostPath: {}}, {secret: }, {rbd: {}}, {projected: {sources: [{downwardAPI: {}}]}}]": "",
	} {
		check(podWith(spec, ""), want)
	}
	for _, kind := range []string{"secret", "configMap"} {
		check(podWith("", "envFrom: [{"+kind+"Ref: {name: a}}]"), "spec.containers[0].envFrom[0]."+kind+"Ref")
		check(podWith("", "env: [{valueFrom: {"+kind+"KeyRef: {name: a}}}]"), "spec.containers[0].env[0].valueFrom."+kind+"KeyRef")
	}
	check(podWith("", "env: [{valueFrom: {fieldRef: {fieldPath: metadata.name}}}]"), "")
	for kind := range strings.FieldsSeq("secret configMap persistentVolumeClaim ephemeral csi glusterfs azureFile") {
		check(podWith("volumes: [{"+kind+": {}}]", ""), "spec.volumes[0]."+kind)
	}
	for kind := range strings.FieldsSeq("cephfs cinder flexVolume iscsi rbd scaleIO storageos") {
		check(podWith("volumes: [{"+kind+": {secretRef: {name: s}}}]", ""), "spec.volumes[0]."+kind+".secretRef")
	}
	for kind := range strings.FieldsSeq("secret configMap serviceAccountToken clusterTrustBundle podCertificate") {
		check(podWith("volumes: [{projected: {sources: [{"+kind+": {}}]}}]", ""), "spec.volumes[0].projected.sources[0]."+kind)
	}
}

func TestReferencesThatAreRefusedWithoutTheGate(t *testing.T) {
	for spec, refusedBy := range map[string]string{
		"serviceAccountName: a":                                         "",
		"resourceClaims: [{name: a}]":                                   "1.33 1.35",
		"volumes: [{projected: {sources: [{clusterTrustBundle: {}}]}}]": "1.32 1.33 1.35",
	} {
		pod, err := ParseStaticPod(podWith(spec, ""))
		if err != nil {
			t.Fatal(err)
		}
		for _, release := range []string{"1.32", "1.33", "1.35"} {
			err := pod.RefusalBy(settingsOf(release, map[string]bool{"PreventStaticPodAPIReferences": false}))
			if want := strings.Contains(refusedBy, release); (err != nil) != want {
				t.Errorf("%s: %s: got %v, want a refusal: %t", release, spec, err, want)
			}
		}
	}
}
