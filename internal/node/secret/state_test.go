package secret

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

const (
	password                  = "hunter2hunter2"
	deviceFile, allocatedFile = "kubelet_internal_checkpoint", "allocated_pods_state"
)

var encoded = regexp.MustCompile(`[A-Za-z0-9+/]{8,}`)

// reveals looks for text in blob, also in base64 at any alignment.
func reveals(blob []byte, text string) bool {
	blob = bytes.ReplaceAll(blob, []byte{0}, nil)
	for _, run := range encoded.FindAll(blob, -1) {
		for skip := range 4 {
			if plain, _ := base64.RawStdEncoding.AppendDecode(nil, run[skip:]); bytes.Contains(plain, []byte(text)) {
				return true
			}
		}
	}
	return bytes.Contains(blob, []byte(text))
}

// verdicts is what each kubelet makes of a file.
func verdicts(name string, blob []byte) string {
	v := kubelet.Judge(blob, kubelet.Options{FileName: name})
	text := fmt.Sprint(v.State, v.Format)
	for _, k := range v.Kubelets {
		text += fmt.Sprint(k.Verdict, k.Lost)
	}
	for _, f := range v.Findings {
		text += " " + f.Code
	}
	return text
}

func TestRecordedFilesKeepTheirVerdicts(t *testing.T) {
	for pattern, name := range map[string]string{"device/*/*": deviceFile, "allocated/1.38/p*": allocatedFile, "allocated/1.38/act*": "actuated_pods_state"} {
		files, _ := filepath.Glob("../../../testdata/kubelets/" + pattern)
		if len(files) == 0 {
			t.Fatal("no files match", pattern)
		}
		for _, file := range effort.Few(2, files) {
			blob, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			masked := StateFile(t.Context(), name, blob, new(Addresses))
			if got, want := verdicts(name, masked), verdicts(name, blob); got != want {
				t.Errorf("%s: %s, want %s", file, got, want)
			}
			if state, _, _ := kubelet.ReadAllocated(masked); state != nil {
				for _, pod := range state.Pods {
					for variable, value := range pod.Env {
						if strings.Trim(value, "*") != "" {
							t.Errorf("%s: got %s=%s, want only asterisks", file, variable, value)
						}
					}
				}
			}
		}
	}
}

// planted returns valid files with the secret in them.
func planted(t testing.TB) map[string][]byte {
	devices, err := kubelet.Encode(&kubelet.DeviceState{PodDeviceEntries: []kubelet.DeviceEntry{{PodUID: "pod-1", ContainerName: "app", ResourceName: "a/b",
		DeviceIDs: map[int64][]string{0: {"gpu-7"}}, AllocResp: []byte("\x0a\x13\x0a\x01K\x12\x0e" + password + "\x0a\x0c\x0a\x03IDS\x12\x05gpu-7")}}}, "1.37", nil)
	if err != nil {
		t.Fatal(err)
	}
	pod := kubepod.NewPod()
	pod.Add("ObjectMeta").SetText("UID", "pod-1")
	container := pod.Add("Spec").Append("Containers")
	container.SetText("Name", "app")
	container.SetText("Args", password)
	container.Append("Env").SetText("Value", password)
	list := base64.StdEncoding.EncodeToString(kubepod.Encode([]*kubepod.Object{pod}))
	unsigned := fmt.Appendf(nil, `{"version":"v2","data":"{\"podList\":\"%s\",\"entries\":{\"pod-1\":{}}}","checksum":1}`, list)
	sum := kubelet.Judge(unsigned, kubelet.Options{FileName: allocatedFile}).Checksums[0].Computed
	pods := bytes.Replace(unsigned, []byte(":1}"), fmt.Appendf(nil, ":%d}", sum), 1)
	return map[string][]byte{deviceFile: devices, allocatedFile: pods}
}

func TestEditKeepsItsDiagnosis(t *testing.T) {
	for name, blob := range planted(t) {
		edit := func(b []byte) []byte { return bytes.Replace(b, []byte("pod-1"), []byte("pod-2"), 1) }
		masked := StateFile(t.Context(), name, blob, new(Addresses))
		if !reveals(blob, password) || reveals(masked, password) || name == deviceFile && !reveals(masked, "\x05gpu-7") {
			t.Errorf("%s became %s", blob, masked)
		}
		if got := StateFile(t.Context(), name, edit(blob), new(Addresses)); !bytes.Equal(got, edit(masked)) {
			t.Errorf("got %s, want %s", got, edit(masked))
		}
	}
}

// Damage neither lets a secret out nor disappears.
func TestDamagedFiles(t *testing.T) {
	for name, blob := range planted(t) {
		random := rand.New(rand.NewPCG(1, 2))
		cases := [][]byte{bytes.Join(bytes.Split(blob, nil), []byte{0}), slices.Concat(blob, blob)}
		for range effort.Times(100) {
			at := random.IntN(len(blob))
			flipped := slices.Clone(blob)
			flipped[at] ^= 1 << random.IntN(8)
			cases = append(cases, flipped, blob[:at], blob[at:], slices.Concat(blob[:at], blob[at+1:]))
		}
		state := func(b []byte) kubelet.State { return kubelet.Judge(b, kubelet.Options{FileName: name}).State }
		for _, damaged := range cases {
			if masked := StateFile(ended(t), name, damaged, new(Addresses)); reveals(masked, password) || state(masked) != state(damaged) {
				t.Fatalf("%q (%s) became\n%q (%s)", damaged, state(damaged), masked, state(masked))
			}
			for _, x := range kubelet.Diagnose(ended(t), damaged, kubelet.DiagnoseOptions{Options: kubelet.Options{FileName: name}}) {
				x = Explanation(x)
				if said := fmt.Append(nil, x.Text, x.Path, x.Old, x.New, x.Also, x.Evidence); reveals(said, password) {
					t.Fatalf("%q is explained as %s", damaged, said)
				}
			}
		}
	}
}

// Nothing that kubelets write with real names is foreign, whole or truncated. What pods and plugins add to it is.
func TestKubeletsWriteNothingForeign(t *testing.T) {
	hasOpaque := regexp.MustCompile(`"ResourceHandles":\[|podList`)
	for file, blob := range recordedFiles(t) {
		if hasOpaque.Match(blob) || strings.Contains(file, "odd") {
			continue
		}
		for _, part := range [][]byte{blob, blob[:bytes.LastIndexByte(blob[:len(blob)/2], '"')+1]} {
			got := bytes.Clone(part)
			newStateMask(part, kubelet.Judge(part, kubelet.Options{})).maskPieces(got)
			if !bytes.Equal(response.ReplaceAll(got, nil), response.ReplaceAll(part, nil)) {
				t.Errorf("%s: got %s, want it unchanged", file, got)
			}
		}
	}
}

var response = regexp.MustCompile(`"AllocResp":"[^"]*`)

// recordedFiles returns a sample of the small files that kubelets have written, by their paths.
func recordedFiles(t *testing.T) map[string][]byte {
	contents := map[string][]byte{}
	files, _ := filepath.Glob("../../../testdata/kubelets/*/*/*.json")
	if len(files) == 0 {
		t.Fatal("no recorded files")
	}
	for _, file := range effort.Sample(files) {
		blob, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if len(blob) < 1<<14 {
			contents[file] = blob
		}
	}
	return contents
}

func TestRetypedQuotesAreNoSecret(t *testing.T) {
	const file = `{“policyName”:“static”,“entries”:{“pod-1”:{“app”:“2-3”}},“checksum”:123456}`
	if got := StateFile(ended(t), "cpu_manager_state", []byte(file), new(Addresses)); string(got) != file {
		t.Errorf("got %s, want %s", got, file)
	}
}

func TestNamesThatKubernetesAcceptsStay(t *testing.T) {
	for _, resource := range []string{"nvidia.com/GA102GL_A10", "huawei.com/Ascend910B3", "intel.com/sriov_netdevice_A"} {
		blob, err := kubelet.Encode(&kubelet.DeviceState{RegisteredDevices: map[string][]string{resource: {"0000:3b:02.1"}},
			PodDeviceEntries: []kubelet.DeviceEntry{{PodUID: "pod-1", ContainerName: "app", ResourceName: resource}}}, "1.37", nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range [][]byte{blob, blob[:len(blob)-1]} {
			if got := StateFile(t.Context(), deviceFile, file, new(Addresses)); !bytes.Equal(got, file) {
				t.Errorf("got %s, want %s", got, file)
			}
		}
	}
}

func TestChecksumVouchesForDeviceIDs(t *testing.T) {
	const id = "vGpu7aQ2z"
	intact, err := kubelet.Encode(&kubelet.DeviceState{RegisteredDevices: map[string][]string{"a/b": {id}}}, "1.37", nil)
	if err != nil {
		t.Fatal(err)
	}
	for blob, want := range map[string]bool{string(intact): true, string(intact[:len(intact)-1]): false} {
		if got := StateFile(t.Context(), deviceFile, []byte(blob), new(Addresses)); reveals(got, id) != want {
			t.Errorf("%s became %s, want the ID: %t", blob, got, want)
		}
	}
}

func TestMisnamedFiles(t *testing.T) {
	pods := planted(t)[allocatedFile]
	for _, tt := range []struct {
		blob           string
		maskEverything bool
	}{
		{`{"name":"pod-1","pin":739201846655,"key":["` + password + `"]}`, true},
		{`{"name":"pod-1","pin":739201846655`, true},
		{strings.Replace(string(pods), "pod-1", "pod-1.renamed-by-hand", 1), true},
		{string(pods), false},
	} {
		for _, name := range []string{"cpu_manager_state", "memory_manager_state", "dra_manager_state", deviceFile} {
			masked := StateFile(ended(t), name, []byte(tt.blob), new(Addresses))
			if reveals(masked, password) || (tt.maskEverything && (reveals(masked, "pod-1") || reveals(masked, "739201846655"))) {
				t.Errorf("%s as %s became %s", tt.blob, name, masked)
			}
			if got, want := verdicts(name, masked), verdicts(name, []byte(tt.blob)); got != want {
				t.Errorf("%s as %s: got %s, want %s", tt.blob, name, got, want)
			}
		}
	}
}

// ended returns a context that leaves no time to search for damage.
func ended(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

func TestForeignTextInStateFile(t *testing.T) {
	blob, err := kubelet.Encode(&kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-3"}, "1.34", nil)
	if err != nil {
		t.Fatal(err)
	}
	const name = "cpu_manager_state"
	file := string(blob)
	for _, text := range []string{
		"$ export TOKEN=" + password + "\n" + file,
		file + "\nTOKEN=\"" + password + `"`,
		strings.Replace(file, "{", `{"token":"`+password+`","args":["a","`+password+`"],`, 1),
		strings.Replace(file, "0-3", "0-3 "+password, 1),
		`{"auths":{"example.com":{"auth":"` + password + `"}}}`,
		password,
	} {
		masked := StateFile(t.Context(), name, []byte(text), new(Addresses))
		if reveals(masked, password) || verdicts(name, masked) != verdicts(name, []byte(text)) {
			t.Errorf("%s became %s, want the same verdict without %s", text, masked, password)
		}
	}
}

func FuzzStateFile(f *testing.F) {
	for _, blob := range planted(f) {
		f.Add(blob, uint(30))
	}
	f.Fuzz(func(t *testing.T, blob []byte, at uint) {
		const marker = "k9Xw2mQv7LpZ"
		if bytes.Contains(withoutNULs(blob), []byte(marker[:4])) {
			return
		}
		at %= uint(len(blob) + 1)
		marked := slices.Concat(blob[:at], []byte(" "+marker+" "), blob[at:])
		intact := kubelet.Judge(marked, kubelet.Options{FileName: deviceFile}).State == kubelet.StateOK
		if masked := StateFile(ended(t), deviceFile, marked, new(Addresses)); !intact && bytes.Contains(masked, []byte(marker)) {
			t.Errorf("%q became %q, want it without the marker", marked, masked)
		}
	})
}

// Some JSON encoders escape every letter that is not ASCII.
func TestWordWithEscapedLettersIsMasked(t *testing.T) {
	for _, word := range []string{
		`\u0441` + password,
		`\u0441` + password + `\u00e9`,
		`\u043f\u0430\u003c` + password,
		`\\u0441` + password + `\\u0026`,
		`\u003c` + password,
	} {
		for _, file := range []string{`{"policyName":"static","token":"` + word + `","checksum":1}`, `{"token":"` + word + `"}`} {
			masked := StateFile(ended(t), "cpu_manager_state", []byte(file), new(Addresses))
			if reveals(masked, password) || verdicts("cpu_manager_state", masked) != verdicts("cpu_manager_state", []byte(file)) {
				t.Errorf("%s became %s, want the same verdict without %s", file, masked, password)
			}
		}
	}
}
