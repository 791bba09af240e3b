package redact

import (
	"bytes"
	"cmp"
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
	secret                    = "hunter2hunter2"
	deviceFile, allocatedFile = "kubelet_internal_checkpoint", "allocated_pods_state"
)

var base64Run = regexp.MustCompile(`[A-Za-z0-9+/]{8,}`)

// reveals looks for text in blob, also in base64 at any alignment.
func reveals(blob []byte, text string) bool {
	blob = bytes.ReplaceAll(blob, []byte{0}, nil)
	for _, run := range base64Run.FindAll(blob, -1) {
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
		for _, file := range files {
			blob, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			masked := StateFile(t.Context(), name, blob)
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
		DeviceIDs: map[int64][]string{0: {"gpu-7"}}, AllocResp: []byte("\x0a\x13\x0a\x01K\x12\x0e" + secret + "\x0a\x0c\x0a\x03IDS\x12\x05gpu-7")}}}, "1.37", nil)
	if err != nil {
		t.Fatal(err)
	}
	pod := kubepod.NewPod()
	pod.Add("ObjectMeta").SetText("UID", "pod-1")
	container := pod.Add("Spec").Append("Containers")
	container.SetText("Name", "app")
	container.SetText("Args", secret)
	container.Append("Env").SetText("Value", secret)
	list := base64.StdEncoding.EncodeToString(kubepod.Encode([]*kubepod.Object{pod}))
	unsigned := fmt.Appendf(nil, `{"version":"v2","data":"{\"podList\":\"%s\",\"entries\":{\"pod-1\":{}}}","checksum":1}`, list)
	sum := kubelet.Judge(unsigned, kubelet.Options{FileName: allocatedFile}).Checksums[0].Computed
	pods := bytes.Replace(unsigned, []byte(":1}"), fmt.Appendf(nil, ":%d}", sum), 1)
	return map[string][]byte{deviceFile: devices, allocatedFile: pods}
}

func TestEditKeepsItsDiagnosis(t *testing.T) {
	for name, blob := range planted(t) {
		edit := func(b []byte) []byte { return bytes.Replace(b, []byte("pod-1"), []byte("pod-2"), 1) }
		masked := StateFile(t.Context(), name, blob)
		if !reveals(blob, secret) || reveals(masked, secret) || name == deviceFile && !reveals(masked, "\x05gpu-7") {
			t.Errorf("%s became %s", blob, masked)
		}
		if got := StateFile(t.Context(), name, edit(blob)); !bytes.Equal(got, edit(masked)) {
			t.Errorf("got %s, want %s", got, edit(masked))
		}
	}
}

// Damage neither lets a secret out nor disappears.
func TestDamagedFiles(t *testing.T) {
	noSearch, cancel := context.WithCancel(t.Context())
	cancel()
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
			if masked := StateFile(noSearch, name, damaged); reveals(masked, secret) || state(masked) != state(damaged) {
				t.Fatalf("%q (%s) became\n%q (%s)", damaged, state(damaged), masked, state(masked))
			}
		}
	}
}

func TestConfig(t *testing.T) {
	for text, want := range map[string]string{
		"maxPods: 110\nauthentication: {x509: {clientCAFile: /ca}}\n": "",
		"maxPods: 110 # key 42\n":                                     "maxPods: 110 # rrr 11\n",
		"staticPodURL: https://me:pw@host\n":                          "staticPodURL: rrrrr://rr:rr@rrrr\n",
		"staticPodURLHeader:\n  Auth:\n  - |\n    abc\n":              "staticPodURLHeader:\n  Auth:\n  - |\n    rrr\n",
		`{"users":[{"token":"a\nb"}]}`:                                `{"users":[{"token":"r\rr"}]}`,
		"failSwapOn: no\nstaticPodURL: abc\n":                         `{"failSwapOn":false,"staticPodURL":"********"}`,
		"authentication: {token: abc}\n":                              "authentication: {token: rrr}\n",
		"reservedMemory: [{limits: {memory: 1Gi}, x: abc}]":           "reservedMemory: [{limits: {memory: 1Gi}, x: rrr}]",
		"kind: [\ntoken: abc\n":                                       "rrrr: [\nrrrrr: rrr\n",
	} {
		if got := string(Config([]byte(text))); got != cmp.Or(want, text) {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestArgs(t *testing.T) {
	got := Args(strings.Fields("--manifest-url-header=Auth:Bearer abc --reserved-cpus 0-3 --vendor-token abc -v 2 --storage_driver_password -x"))
	if want := "--manifest-url-header=rrrr:rrrrrr rrr --reserved-cpus 0-3 --vendor-token rrr -v 2 --storage_driver_password -r"; strings.Join(got, " ") != want {
		t.Error(got)
	}
}

// Masking keeps every offset of a state file, and every public value of a configuration.
func FuzzMask(f *testing.F) {
	for _, blob := range planted(f) {
		f.Add(blob)
	}
	f.Add([]byte("maxPods: 0x10 # c\nother: &a [b]\n"))
	f.Fuzz(func(t *testing.T, blob []byte) {
		if len(maskEmbedded(blob, nil, false)) != len(blob) {
			t.Error("the size has changed")
		}
		if want, got := publicConfig(blob), Config(blob); want != nil && !bytes.Equal(got, want) && !bytes.Equal(publicConfig(got), want) {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
