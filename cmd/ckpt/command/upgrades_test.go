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
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// reservesTwo has the kubelet choose two CPUs to reserve, on cores of two CPUs each.
func reservesTwo(n *madeNode) {
	delete(n.config, "reservedSystemCPUs")
	n.smt = true
	maps.Copy(n.config, map[string]any{"systemReserved": map[string]any{"cpu": "2"}, "cpuManagerPolicyOptions": map[string]any{"distribute-cpus-across-cores": "true"},
		"featureGates": gatesOn("CPUManagerPolicyAlphaOptions")})
}

// shares has a kubelet 1.35 run a pod with pod-level resources: its containers ask for whole
// CPUs, and share them.
func shares(n *madeNode) {
	n.written("1.36", "1.29/static-3pods")
	n.release = "1.35"
	n.files[memoryFile], n.files[allocatedFile] = n.recorded("memory/1.29/created-at-start-None"), n.allocated()
	n.config["memoryManagerPolicy"] = "None"
	delete(n.config, "reservedMemory")
	n.runs()
	const pool = "0-4,9,11,13-15"
	n.assign(func(st *kubelet.CPUState) {
		delete(st.Entries, cache)
		st.DefaultCPUSet = pool
	})
	for name := range n.others {
		if strings.Contains(name, strings.ReplaceAll(cache, "-", "_")) && strings.HasSuffix(name, "/cpuset.cpus") {
			n.others[name] = pool
		}
	}
}

// upgrades are what 1.38 brings about, and the way back; and an older trap.
var upgrades = []situation{
	{"An upgrade from 1.35 with pod-level resources", shares, "--kubelet 1.36"},
	{"The same after the gate is turned off", func(n *madeNode) {
		shares(n)
		n.config["featureGates"] = map[string]any{"InPlacePodLevelResourcesVerticalScaling": false}
	}, "--kubelet 1.36"},
	{"The same, to 1.38", shares, "--kubelet 1.38"},
	{"An upgrade to 1.38", func(*madeNode) {}, "--kubelet 1.38"},
	{"Feature gates that are gone, or always on", func(n *madeNode) {
		n.config["featureGates"] = map[string]any{"NodeSwap": true, "KubeletTracing": true, "DynamicResourceAllocation": true, "HPAGeneration": false}
	}, "--kubelet 1.38"},
	{"A feature gate that another one needs now", func(n *madeNode) {
		n.config["featureGates"] = map[string]any{"DRAConsumableCapacity": false}
	}, "--kubelet 1.38"},
	{"Feature gates that are planned to go", func(n *madeNode) {
		n.config["featureGates"] = map[string]any{"ImageVolume": true, "NodeLogQuery": true, "DRAFractionalCapacityRange": false}
	}, "--kubelet 1.38"},
	{"Other CPUs are reserved, and a pod has one", reservesTwo, "--kubelet 1.38"},
	{"All at once, in the order in which the kubelet meets it", func(n *madeNode) {
		reservesTwo(n)
		n.config["featureGates"] = map[string]any{"CPUManagerPolicyAlphaOptions": true, "NodeSwap": true, "KubeletTracing": true, "HPAGeneration": false}
	}, "--kubelet 1.38"},
	{"Pod-level CPUs, which only 1.38 keeps at a start", func(n *madeNode) {
		n.written("1.37", "1.37/static-pod-level+PLRM")
		n.config["featureGates"], n.config["topologyManagerPolicy"], n.config["topologyManagerScope"] = gatesOn("PodLevelResourceManagers"), "best-effort", "pod"
	}, "--kubelet current,next"},
	{"A file of 1.37 that says that it is from 1.38", func(n *madeNode) { n.edit(allocatedFile, `{"data"`, `{"version":"v2","data"`) }, "--kubelet 1.38"},
	{"The way back to 1.37", func(n *madeNode) { n.written38() }, "--kubelet 1.37"},
	{"The way back with a feature gate and a field that came with 1.38", func(n *madeNode) {
		n.written38()
		n.config["featureGates"] = gatesOn("DynamicNodeLocalEphemeralVolumes")
		n.config["serverCertificateKeyAlgorithm"] = "RSA-4096"
	}, "--kubelet 1.37"},
}

// written38 gives the node files of kubelet 1.38, which writes all but the allocated pods as
// 1.37 does.
func (n *madeNode) written38() {
	n.release = "1.38"
	n.files[allocatedFile] = n.allocated()
}

// TestUpgrades is TestAnswers for 1.38, which other goldens do not know.
func TestUpgrades(t *testing.T) {
	release.KnowUpTo(38)
	defer release.KnowUpTo(37)
	var all strings.Builder
	for _, s := range upgrades {
		answer := s.answer(t)
		all.WriteString(answer)
	}
	golden(t, "testdata/upgrades.txt", all.String())
}

// TestPasswords: kubelet 1.38 keeps the whole specification of a pod. ckpt says that there is
// a password, and shows it only if it is asked to.
func TestPasswords(t *testing.T) {
	release.KnowUpTo(38)
	defer release.KnowUpTo(37)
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
	for _, test := range []struct{ args, wants, not string }{
		{"verify --root " + root, name + " of default/web-7d9c5b6f4-x2k8p in plain text; only root can read it", password},
		{"verify -o json --root " + root, `"env-in-plain-text"`, password},
		{"debug state --as 1.38 " + dir + "/allocated_pods_state", name, password},
		{"debug state --as 1.38 --show-secrets " + dir + "/allocated_pods_state", password, "****"},
	} {
		_, out, _ := run(0, nil, strings.Fields(test.args)...)
		if !strings.Contains(out, test.wants) || strings.Contains(out, test.not) {
			t.Errorf("ckpt %s: %s", test.args, out)
		}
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

func TestReleaseDetails(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"--kubelet 1.34.1 --gates StatefulSetSemanticRevisionComparison=true", "it came with kubelet 1.34.2"},
		{"--kubelet 1.34.2 --gates StatefulSetSemanticRevisionComparison=true", "will start"},
		{"--set reservedMemory=[{\"numaNode\":0,\"limits\":{\"memory\":\"2Gi\",\"hugepages-2Mi\":\"4Mi\"}}]", "has 4Mi of hugepages-2Mi in total, but must have 0"},
	} {
		root := t.TempDir()
		newMadeNode(t).plant(root)
		if _, out, errs := run(0, nil, append([]string{"verify", "--root", root}, strings.Fields(c.args)...)...); !strings.Contains(out, c.want) {
			t.Errorf("%s: %s%s, want %q", c.args, out, errs, c.want)
		}
	}
}
