package command

import (
	"bytes"
	"encoding/base64"
	"errors"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// reservesTwo has the kubelet choose two CPUs to reserve, on cores of two CPUs each.
func reservesTwo(n *fakenode.Node) {
	delete(n.Config, "reservedSystemCPUs")
	n.SMT = true
	maps.Copy(n.Config, map[string]any{"systemReserved": map[string]any{"cpu": "2"}, "cpuManagerPolicyOptions": map[string]any{"distribute-cpus-across-cores": "true"},
		"featureGates": fakenode.GatesOn("CPUManagerPolicyAlphaOptions")})
}

// shares has a kubelet 1.35 run a pod with pod-level resources: its containers ask for whole
// CPUs, and share them.
func shares(n *fakenode.Node) {
	n.UseFilesOf("1.36", "1.29/static-3pods")
	n.Release = "1.35"
	n.Files[fakenode.MemoryFile], n.Files[fakenode.AllocatedFile] = n.Recorded("memory/1.29/created-at-start-None"), n.AllocatedState()
	n.Config["memoryManagerPolicy"] = "None"
	delete(n.Config, "reservedMemory")
	delete(n.Files, fakenode.DeviceFile) // it names a container that these pods do not run
	n.StartContainers()
	const pool = "0-4,9,11,13-15"
	n.EditCPUState(func(st *kubelet.CPUState) {
		delete(st.Entries, fakenode.CachePod)
		st.DefaultCPUSet = pool
	})
	for name := range n.Others {
		if strings.Contains(name, strings.ReplaceAll(fakenode.CachePod, "-", "_")) && strings.HasSuffix(name, "/cpuset.cpus") {
			n.Others[name] = pool
		}
	}
}

// upgrades are what 1.38 brings about, and the way back; and an older trap.
var upgrades = []fakenode.Situation{
	{Title: "An upgrade from 1.35 with pod-level resources", Make: shares, Args: "--kubelet 1.36"},
	{Title: "The same after the gate is turned off", Make: func(n *fakenode.Node) {
		shares(n)
		n.Config["featureGates"] = map[string]any{"InPlacePodLevelResourcesVerticalScaling": false}
	}, Args: "--kubelet 1.36"},
	{Title: "The same, to 1.38", Make: shares, Args: "--kubelet 1.38"},
	{Title: "An upgrade to 1.38", Make: func(*fakenode.Node) {}, Args: "--kubelet 1.38"},
	{Title: "Feature gates that are gone, or always on", Make: func(n *fakenode.Node) {
		n.Config["featureGates"] = map[string]any{"NodeSwap": true, "KubeletTracing": true, "DynamicResourceAllocation": true, "HPAGeneration": false}
	}, Args: "--kubelet 1.38"},
	{Title: "A feature gate that another one needs now", Make: func(n *fakenode.Node) {
		n.Config["featureGates"] = map[string]any{"DRAConsumableCapacity": false}
	}, Args: "--kubelet 1.38"},
	{Title: "Feature gates that are planned to go", Make: func(n *fakenode.Node) {
		n.Config["featureGates"] = map[string]any{"ImageVolume": true, "NodeLogQuery": true, "DRAFractionalCapacityRange": false}
	}, Args: "--kubelet 1.38"},
	{Title: "Other CPUs are reserved, and a pod has one", Make: reservesTwo, Args: "--kubelet 1.38"},
	{Title: "All at once, in the order in which the kubelet meets it", Make: func(n *fakenode.Node) {
		reservesTwo(n)
		n.Config["featureGates"] = map[string]any{"CPUManagerPolicyAlphaOptions": true, "NodeSwap": true, "KubeletTracing": true, "HPAGeneration": false}
	}, Args: "--kubelet 1.38"},
	{Title: "Pod-level CPUs, which only 1.38 keeps at a start", Make: func(n *fakenode.Node) {
		n.UseFilesOf("1.37", "1.37/static-pod-level+PLRM")
		n.Config["featureGates"], n.Config["topologyManagerPolicy"], n.Config["topologyManagerScope"] = fakenode.GatesOn("PodLevelResourceManagers"), "best-effort", "pod"
	}, Args: "--kubelet current,next"},
	{Title: "A file of 1.37 that says that it is from 1.38", Make: func(n *fakenode.Node) { n.ReplaceText(fakenode.AllocatedFile, `{"data"`, `{"version":"v2","data"`) }, Args: "--kubelet 1.38"},
	{Title: "The way back to 1.37", Make: func(n *fakenode.Node) { useFilesOf38(n) }, Args: "--kubelet 1.37"},
	{Title: "The way back with a feature gate and a field that came with 1.38", Make: func(n *fakenode.Node) {
		useFilesOf38(n)
		n.Config["featureGates"] = fakenode.GatesOn("DynamicNodeLocalEphemeralVolumes")
		n.Config["serverCertificateKeyAlgorithm"] = "RSA-4096"
	}, Args: "--kubelet 1.37"},
}

// useFilesOf38 gives the node files of kubelet 1.38, which writes all but the allocated pods as
// 1.37 does.
func useFilesOf38(n *fakenode.Node) {
	n.Release = "1.38"
	n.Files[fakenode.AllocatedFile] = n.AllocatedState()
}

// TestUpgrades is TestAnswers for 1.38, which other goldens do not know.
func TestUpgrades(t *testing.T) {
	knowRelease138(t)
	var all strings.Builder
	for _, s := range upgrades {
		answer := answerTo(t, s)
		all.WriteString(answer)
	}
	golden(t, "testdata/upgrades.txt", all.String())
}

// TestPasswords: kubelet 1.38 keeps the whole specification of a pod. ckpt says that there is
// a password, and shows it only if it is asked to.
func TestPasswords(t *testing.T) {
	knowRelease138(t)
	blob, err := os.ReadFile("../../../testdata/kubelets/allocated/1.38/pod-web.json")
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	dir := root + "/var/lib/kubelet"
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(dir+"/allocated_pods_state", blob, 0o600)); err != nil {
		t.Fatal(err)
	}
	const name, password = "DB_PASSWORD", "s3cr3t-in-plain"
	for _, test := range effort.Few(2, []struct{ args, wants, not string }{
		{"verify --root " + root, name + " of default/web-7d9c5b6f4-x2k8p in plain text; only root can read it", password},
		{"verify -o json --root " + root, `"env-in-plain-text"`, password},
		{"debug state --as 1.38 " + dir + "/allocated_pods_state", name, password},
		{"debug state --as 1.38 --show-secrets " + dir + "/allocated_pods_state", password, "****"},
	}) {
		_, out, _ := run(0, nil, strings.Fields(test.args)...)
		if !strings.Contains(out, test.wants) || strings.Contains(out, test.not) {
			t.Errorf("ckpt %s: %s", test.args, out)
		}
	}
	if err := os.Chmod(dir+"/allocated_pods_state", 0o644); err != nil {
		t.Fatal(err)
	}
	if _, out, _ := runCkpt("verify", "--root", root); !regexp.MustCompile(`sudo sh -c 'chmod 600 \S+/allocated_pods_state\*'`).MatchString(out) {
		t.Errorf("want a chmod whose pattern root expands:\n%s", out)
	}
	// If a byte of the pods is damaged, the password can stand where a name should.
	pods := regexp.MustCompile(`podList\\":\\"([^\\]*)`).FindSubmatch(blob)[1]
	list, err := base64.StdEncoding.DecodeString(string(pods))
	if err != nil {
		t.Fatal(err)
	}
	texts := [][]byte{bytes.Replace(blob, []byte("podList"), []byte("podLisu"), 1)}
	for _, field := range []byte{1, 5} { // of a container: its name, its working directory
		damaged := bytes.Clone(list)
		damaged[bytes.Index(list, []byte(name))-4] = field<<3 | 2
		texts = append(texts, bytes.Replace(blob, pods, []byte(base64.StdEncoding.EncodeToString(damaged)), 1))
	}
	for _, text := range texts {
		file := dir + "/allocated_pods_state"
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		for _, args := range []string{"fix --dry-run", "fix --dry-run -o json", "explain", "explain -o json", "diff ../../../testdata/kubelets/allocated/1.38/pod-web.json", "debug dump"} {
			_, out, errs := run(0, nil, append(strings.Fields(args), file)...)
			if out += errs; strings.Contains(out, password) || strings.Contains(out, string(pods[:40])) || strings.Contains(out, "No differences") {
				t.Errorf("ckpt %s: %s", args, out)
			}
		}
	}
}

// ckpt does not show the Pod objects of a corrupt allocated_pods_state. It must still notice that two such files differ.
func TestDiffOfCorruptFilesWithHiddenPods(t *testing.T) {
	knowRelease138(t)
	blob, err := os.ReadFile("../../../testdata/kubelets/allocated/1.38/pod-web.json")
	if err != nil {
		t.Fatal(err)
	}
	encodedPods := regexp.MustCompile(`podList\\":\\"([^\\]*)`).FindSubmatch(blob)[1]
	pods, err := base64.StdEncoding.DecodeString(string(encodedPods))
	if err != nil {
		t.Fatal(err)
	}
	fileWithImage := func(image string) string {
		edited := base64.StdEncoding.EncodeToString(bytes.Replace(pods, []byte("app:1.2"), []byte(image), 1))
		file := t.TempDir() + "/allocated_pods_state"
		if err := os.WriteFile(file, bytes.Replace(blob, encodedPods, []byte(edited), 1), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	for _, tt := range []struct {
		otherImage string
		wantCode   int
		want       string
	}{
		{"app:1.3", exitGood, "No differences"},
		{"app:1.4", exitBad, "corrupt, and with other content"},
	} {
		code, out, errs := run(0, nil, "diff", fileWithImage("app:1.3"), fileWithImage(tt.otherImage))
		if code != tt.wantCode || !strings.Contains(out, tt.want) {
			t.Errorf("app:1.3 and %s: got exit code %d, want %d and %q:\n%s%s", tt.otherImage, code, tt.wantCode, tt.want, out, errs)
		}
	}
}

func TestReleaseDetails(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"--kubelet 1.34.1 --gates StatefulSetSemanticRevisionComparison=true", "the gate was added in kubelet 1.34.2"},
		{"--kubelet 1.34.2 --gates StatefulSetSemanticRevisionComparison=true", "will start"},
		{"--set reservedMemory=[{\"numaNode\":0,\"limits\":{\"memory\":\"2Gi\",\"hugepages-2Mi\":\"4Mi\"}}]", "has 4Mi of hugepages-2Mi in total, but must have 0"},
	} {
		root := t.TempDir()
		newFakeNode(t).Write(root)
		if _, out, errs := run(0, nil, append([]string{"verify", "--root", root}, strings.Fields(c.args)...)...); !strings.Contains(out, c.want) {
			t.Errorf("%s: %s%s, want %q", c.args, out, errs, c.want)
		}
	}
}
