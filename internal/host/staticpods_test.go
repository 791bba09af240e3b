package host

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"
)

const (
	etcdUID      = "0123456789abcdef0123456789abcdef"
	etcdManifest = "apiVersion: v1\nkind: Pod\nmetadata: {name: etcd}\n" +
		"spec: {containers: [{name: c, image: etcd, env: [{name: A, value: hunter2}], resources: {limits: {cpu: 2}}}]}"
)

var withStaticPod = layer{
	"etc/hostname":    "n1\n",
	"etc/k.yaml":      configHead + "staticPodPath: m\n",
	"etc/m/etcd.yaml": etcdManifest,
	"etc/m/.etcd.swp": strings.Replace(etcdManifest, "cpu: 2", "cpu: 3", 1),
	"etc/m/notes.txt": "no manifest",
	"var/log/pods/default_etcd-n1_" + etcdUID + "/c/0.log": "",
}

func TestStaticPodSpecs(t *testing.T) {
	edited := strings.Replace(etcdManifest, "cpu: 2", "cpu: 4", 1)
	withFlag := service("kubelet", "ExecStart=/usr/bin/kubelet --config=/etc/k.yaml --pod-manifest-path=/etc/one.yaml")
	for name, c := range map[string]struct {
		layers []layer
		cpu    string // "": no spec
	}{
		"directory":            {nil, "2"},
		"flag names a file":    {[]layer{withFlag, {"etc/one.yaml": edited}}, "4"},
		"equal copy":           {[]layer{{"etc/m/etcd.bak": etcdManifest}}, "2"},
		"earlier copy":         {[]layer{{"etc/m/etcd.bak": edited}}, "2"},
		"later copy":           {[]layer{{"etc/m/etcd.yaml.bak": edited}}, "4"},
		"two pods of its name": {[]layer{{"var/log/pods/default_etcd-n1_" + strings.Repeat("f", 32) + "/c/0.log": ""}}, ""},
		"second document":      {[]layer{{"etc/m/etcd.yaml": etcdManifest + "\n---\n" + edited}}, "2"},
		"copy with half a GPU": {[]layer{{"etc/m/etcd.yml": strings.Replace(etcdManifest, "cpu: 2", "cpu: 4, a.io/gpu: 0.5", 1)}}, "2"},
		"damaged":              {[]layer{{"etc/m/etcd.yaml": etcdManifest[:40]}}, ""},
	} {
		got := ""
		if spec := readLayers(t, append([]layer{plainUnit, withStaticPod}, c.layers...)...).Specs.ByUID[etcdUID]; spec != nil {
			got = spec.Containers[0].Resources.Requests["cpu"].String()
		}
		if got != c.cpu {
			t.Errorf("%s: the pod requests %q CPUs, want %q", name, got, c.cpu)
		}
	}
}

func TestCollectStoresOnlySpecs(t *testing.T) {
	const item = `{"metadata":{"uid":%q},"spec":{"nodeName":%q,"containers":[{"name":%q,"args":["hunter2"]}]}}`
	list := `{"items":[` + fmt.Sprintf(item, "u1", "n1", "listed-here") + "," + fmt.Sprintf(item, "u2", "n2", "listed-elsewhere") + "]}"
	root := plantLayers(t, plainUnit, withStaticPod, layer{"pods.json": list, "var/log/pods/default_web_u1/c/0.log": ""})
	c, err := Collect(t.Context(), Options{Root: root, Pods: "/pods.json"})
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewReader(bytes.NewReader(c.Archive))
	if err != nil {
		t.Fatal(err)
	}
	content, _ := io.ReadAll(z)
	for text, want := range map[string]bool{`"cpu": "2"`: true, "listed-here": true, "listed-elsewhere": false, "hunter2": false} {
		if bytes.Contains(content, []byte(text)) != want {
			t.Errorf("the archive has %s: %t, want %t", text, !want, want)
		}
	}
}
