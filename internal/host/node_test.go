package host

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// plant writes files below a new directory.
func plant(t *testing.T, files map[string]string) (root string) {
	t.Helper()
	root = t.TempDir()
	for name, text := range files {
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// The files of kubeadm, as its packages for Debian install them.
var kubeadm = map[string]string{
	"usr/lib/systemd/system/kubelet.service": "[Service]\nExecStart=/usr/bin/kubelet\nRestart=always\n",
	"usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf": `# Note: This dropin only works with kubeadm and kubelet v1.11+
[Service]
Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf"
Environment="KUBELET_CONFIG_ARGS=--config=/etc/kubelet.yaml"
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
EnvironmentFile=-/etc/default/kubelet
ExecStart=
ExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
`,
	"var/lib/kubelet/kubeadm-flags.env": `KUBELET_KUBEADM_ARGS="--hostname-override=Node-07 --reserved-cpus=0-1"` + "\n",
	"etc/kubelet.yaml":                  "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\ncpuManagerPolicy: static\n",
	"usr/bin/kubelet":                   "\x7fELF v1.20.0 \x00v1.x\x00 \x00v1.36.3\x00",
	"etc/hostname":                      "other\n",
	"var/log/pods/prod_cache-0_922acc1f-d886-5cc8-b44f-9ca08bae216a/app/0.log": "",
}

// TestUnit: the kubelet is the one that systemd would start next, with its flags.
func TestUnit(t *testing.T) {
	n, err := Read(t.Context(), Options{Root: plant(t, kubeadm)})
	if err != nil {
		t.Fatal(err)
	}
	if want := (node.Kubelet{Release: "1.36", Version: "v1.36.3", Binary: "/usr/bin/kubelet"}); n.Kubelet != want {
		t.Errorf("the kubelet is %+v, want %+v", n.Kubelet, want)
	}
	if c := n.Input.Config.In("1.36"); c.CPUManagerPolicy != "static" || c.ReservedSystemCPUs != "0-1" {
		t.Errorf("the configuration is %+v", c)
	}
	if n.Name != "node-07" {
		t.Errorf("the node is called %q", n.Name)
	}
	if want := map[string]node.Pod{"922acc1f-d886-5cc8-b44f-9ca08bae216a": {Namespace: "prod", Name: "cache-0"}}; !maps.Equal(n.Pods, want) {
		t.Errorf("pods are %v", n.Pods)
	}
	if !n.Gaps.Has(gap.Machine) {
		t.Error("a node without /sys has got a machine")
	}
}

// TestPodNames: kubelet 1.38 keeps names, and passwords, in its own file.
func TestPodNames(t *testing.T) {
	blob, err := os.ReadFile("../../testdata/kubelets/allocated/1.38/pod-web.json")
	if err != nil {
		t.Fatal(err)
	}
	files := maps.Clone(kubeadm)
	files["var/lib/kubelet/allocated_pods_state"] = string(blob)
	for _, only := range []kubelet.Kind{"", kubelet.CPU} {
		root := plant(t, files)
		file := filepath.Join(root, "var/lib/kubelet/allocated_pods_state")
		for _, mode := range []os.FileMode{0o600, 0o644} {
			if err := os.Chmod(file, mode); err != nil {
				t.Fatal(err)
			}
			n, err := Read(t.Context(), Options{Root: root, Only: only})
			if err != nil {
				t.Fatal(err)
			}
			if p := n.Pods["922acc1f-d886-5cc8-b44f-9ca08bae216a"]; p.String() != "default/web-7d9c5b6f4-x2k8p" {
				t.Errorf("the pod is called %s", p)
			}
			if exposed := n.Exposed != ""; exposed != (mode == 0o644) {
				t.Errorf("with mode %o exposed: %v", mode, exposed)
			}
		}
	}
}

// TestUnitOverrides: what is in /etc comes before what a package installs.
func TestUnitOverrides(t *testing.T) {
	files := maps.Clone(kubeadm)
	files["etc/systemd/system/kubelet.service"] = "[Service]\nExecStart=/opt/kubelet \\\n  --hostname-override \"${NAME}\" $MORE\nEnvironment=NAME=x MORE=\nEnvironment='MORE=--v=2 --root-dir=/data'"
	files["etc/systemd/system/kubelet.service.d/10-kubeadm.conf"] = ""
	files["opt/kubelet"] = "\x00v1.9.0\x00"
	n, err := Read(t.Context(), Options{Root: plant(t, files)})
	if err != nil {
		t.Fatal(err)
	}
	if want := (node.Kubelet{Version: "v1.9.0", Binary: "/opt/kubelet"}); n.Kubelet != want || n.Name != "x" || n.Dir != "/data" {
		t.Errorf("the kubelet is %+v, the node %q, the directory %q", n.Kubelet, n.Name, n.Dir)
	}
}

// TestBare: of a copy of the kubelet's directory nothing is looked for elsewhere.
func TestRelativeReleases(t *testing.T) {
	tests := []struct {
		own  string
		ask  []string
		want string // "": an error
	}{
		{"1.36", []string{Current, Next}, "1.36 1.37"},
		{"1.36", []string{"1.36", Current}, "1.36"},
		{newest, []string{Current, Next}, newest},
		{newest, []string{Next}, ""},
		{"", []string{Current}, ""},
		{"", []string{"1.30"}, "1.30"},
	}
	for _, tt := range tests {
		got, _, err := resolveReleases(tt.ask, tt.own)
		if strings.Join(got, " ") != tt.want || (err != nil) != (tt.want == "") {
			t.Errorf("relative(%v, %q) = %v, %v, want %s", tt.ask, tt.own, got, err, tt.want)
		}
	}
}

var newest = startup.Releases()[len(startup.Releases())-1]

func TestBare(t *testing.T) {
	root := plant(t, map[string]string{"config.yaml": "{", "cpu_manager_state": "{}", "kubelet_internal_checkpoint": "{}"})
	n, err := Read(t.Context(), Options{Root: root, Bare: true})
	if err != nil {
		t.Fatal(err)
	}
	if len(n.Input.Files) != 2 || n.Source.Main == nil || !n.Gaps.Has(gap.Machine) || n.Name != "" || n.Kubelet != (node.Kubelet{}) {
		t.Errorf("read %+v", n)
	}
}

// A copy of only the kubelet's directory has no files of a directory whose name merely begins alike.
func TestBareLacksSiblingDirectories(t *testing.T) {
	root := plant(t, map[string]string{"-old/config.yaml": "{}"})
	files := nodeFiles{root: NewFileReader(root, nil), bare: true}
	if _, err := files.readFile("/var/lib/kubelet/-old/config.yaml"); err != nil {
		t.Errorf("a file in the kubelet's directory: %v", err)
	}
	if _, err := files.readFile("/var/lib/kubelet-old/config.yaml"); !IsMissing(err) {
		t.Errorf("a file beside the kubelet's directory gives %v; want it to be missing", err)
	}
}

func TestParseContainers(t *testing.T) {
	const list = `{"containers":[{"id":"abc","podSandboxId":"x","metadata":{"name":"app"},
		"labels":{"io.kubernetes.pod.uid":"u1","io.kubernetes.container.name":"app","io.kubernetes.pod.name":"p","io.kubernetes.pod.namespace":"n"}},{"id":"def"}]}`
	pods := map[string]node.Pod{}
	got, err := ParseContainers([]byte(list), pods)
	if err != nil {
		t.Fatal(err)
	}
	if want := (map[string]kubelet.ContainerRef{"abc": {PodUID: "u1", Name: "app"}, "def": {}}); !maps.Equal(got, want) {
		t.Errorf("parsed %v, want %v", got, want)
	}
	if want := (map[string]node.Pod{"u1": {Namespace: "n", Name: "p"}}); !maps.Equal(pods, want) {
		t.Errorf("pods are %v, want %v", pods, want)
	}
	for _, bad := range []string{"", "[]", "{}", `{"containers":{}}`, `{"containers":null}`, "null"} {
		if got, err := ParseContainers([]byte(bad), nil); err == nil {
			t.Errorf("ParseContainers(%q) = %v, want an error", bad, got)
		}
	}
}

// A pod of a file on the node is known to its kubelet by the hash of the file.
func TestParsePods(t *testing.T) {
	const list = `{"kind":"List","items":[
		{"metadata":{"namespace":"kube-system","name":"proxy-x","uid":"u1"}},
		{"metadata":{"namespace":"kube-system","name":"etcd-n","uid":"u2","annotations":{"kubernetes.io/config.hash":"h2"}}}]}`
	got, err := parsePods(strings.NewReader(list), maxPodSpecs)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]node.Pod{"u1": {Namespace: "kube-system", Name: "proxy-x"}, "h2": {Namespace: "kube-system", Name: "etcd-n"}}
	if d := cmp.Diff(want, got.names); d != "" {
		t.Error(d)
	}
	if _, err := parsePods(strings.NewReader("x"), maxPodSpecs); err == nil {
		t.Error("took x for pods")
	}
}
