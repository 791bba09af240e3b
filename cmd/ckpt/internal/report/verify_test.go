package report

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// node is a kubelet's root directory on a bad day.
func filesOfNode(t testing.TB) []File {
	files := []File{
		judged(t, "kubelets/dra/1.37/skip-node-ops.json"),
		judged(t, "kubelets/cpu/1.36/static-pod-level+PLRM.json"),
		judged(t, "kubelets/memory/1.29/static-2numa-hugepages.json"),
		judged(t, "kubelets/device/1.29/2resources-numa.json"),
		judged(t, "kubelets/allocated/1.35/claims.json"),
		judged(t, "edited/cpu-default-changed.json"),
		judged(t, "edited/cpu-no-checksum.json"),
		{Name: "/var/lib/kubelet/actuated_pods_state", Verdict: kubelet.Verdict{Kind: kubelet.Allocated, State: kubelet.StateMissing},
			Failure: &Failure{"not-exist", "no such file"}},
		{Name: "/var/lib/kubelet/pod_status_manager_state", Verdict: kubelet.Verdict{State: kubelet.StateUnreadable},
			Failure: &Failure{"permission", "cannot be read: permission denied"}},
		{Name: "/var/lib/kubelet/memory_manager_state.old", Verdict: kubelet.Judge([]byte(`{"policyName":"Sta`), kubelet.Options{Kind: kubelet.Memory})},
		{Name: "-", Verdict: kubelet.Judge(nil, kubelet.Options{})},
	}
	files[5].Name += ".1core"
	files[6].Name += ".bak"
	return files
}

func TestVerify(t *testing.T) {
	files := filesOfNode(t)
	// What standard input is called has no directory, and so is not below one.
	dir := files[:len(files)-1]
	golden(t, "verify/text.txt", verified(t, Text, files, Options{}))
	golden(t, "verify/text.60.color.txt", verified(t, Text, files, Options{Width: 60, Color: true}))
	golden(t, "verify/npd.txt", verified(t, NPD, files, Options{}))
	golden(t, "verify/prom.txt", verified(t, Prom, dir, Options{}))
	golden(t, "verify/jsonl.txt", verified(t, JSONL, files, Options{}))
	golden(t, "verify/json.txt", verified(t, JSON, files[2:4], Options{Content: true}))
}

func TestVerifyNothing(t *testing.T) {
	for format, want := range map[Format]string{
		Text: "", JSONL: "", JSON: "[]\n", NPD: "no kubelet checkpoint file was given\n",
	} {
		if got := verified(t, format, nil, Options{}); got != want {
			t.Errorf("%s: got %q, want %q", format, got, want)
		}
	}
	if err := verify(nil, "yaml", nil, Options{}); err == nil || !strings.Contains(err.Error(), `"yaml"`) {
		t.Errorf("got %v for an unknown format", err)
	}
}

// The worst comes first, whatever the order of the files.
func TestNPD(t *testing.T) {
	good := judged(t, "kubelets/cpu/1.29/created-at-start-none.json")
	corrupt := judged(t, "edited/cpu-default-changed.json")
	files := filesOfNode(t)
	unreadable, other := files[8], judged(t, "edited/cpu-draft-format.json")
	tests := []struct {
		files []File
		want  string
	}{
		{[]File{good}, "1 kubelet checkpoint file is good"},
		{[]File{good, good}, "2 kubelet checkpoint files are good"},
		{[]File{good, files[7], good}, "actuated_pods_state does not exist"},
		{[]File{good, unreadable, other, corrupt},
			"cpu_manager_state is corrupt: the checksum does not match, so no kubelet starts with it (+2 more)"},
		{[]File{good, files[6], unreadable}, "pod_status_manager_state cannot be read: permission denied (+1 more)"},
		{[]File{good, other}, "cpu_manager_state is intact, but no kubelet can read it"},
		{[]File{{Name: "漢字_state", Verdict: kubelet.Verdict{State: kubelet.StateDamaged}}}, "??_state is not a state file of the kubelet"},
	}
	for _, tt := range tests {
		if got := verified(t, NPD, tt.files, Options{}); got != tt.want+"\n" {
			t.Errorf("got  %swant %s", got, tt.want)
		}
	}
}

func TestJSONIsNeverNull(t *testing.T) {
	f := File{Name: "x", Verdict: kubelet.Verdict{Kind: kubelet.Unknown, State: kubelet.StateMissing, Kubelets: []kubelet.Answer{{Release: "1.37"}}}}
	want := `{"schemaVersion":1,"file":"x","outcome":"unknown","kind":"unknown","format":"","state":"missing","policy":"","checksums":[],` +
		`"kubelets":[{"release":"1.37","gates":{},"verdict":"","error":"","lost":[],"measured":false}],"findings":[],"written":[],` +
		`"answer":"x does not exist.","causes":[],"fix":[],"actions":[],"next":`
	if got := verified(t, JSONL, []File{f}, Options{}); !strings.HasPrefix(got, want) {
		t.Errorf("got  %swant %s", got, want)
	}
}

func TestSecretsAreHidden(t *testing.T) {
	f := File{Name: "x", Verdict: kubelet.Verdict{State: kubelet.StateOK, Content: &kubelet.DeviceState{
		PodDeviceEntries: []kubelet.DeviceEntry{{ResourceName: "r", AllocResp: secretResponse}}}}}
	raw, _ := json.Marshal(secretResponse) // base64
	for _, secret := range []string{"hunter2", strings.Trim(string(raw), `"`)} {
		if page := explained(t, f, Options{}) + verified(t, JSONL, []File{f}, Options{Content: true}); strings.Contains(page, secret) {
			t.Errorf("%q is shown", secret)
		}
	}
	shown := Options{Content: true, ShowSecrets: true}
	if line := verified(t, JSONL, []File{f}, shown); strings.Count(line, "hunter2") != 3 || !strings.Contains(line, strings.Trim(string(raw), `"`)) {
		t.Errorf("secrets that were asked for are not in JSON: %s", line)
	}
}

// secretResponse is a ContainerAllocateResponse with a password among its envs
// and annotations.
var secretResponse = func() []byte {
	pair := func(field byte, key, value string) []byte {
		entry := append([]byte{0x0a, byte(len(key))}, key...)
		entry = append(append(entry, 0x12, byte(len(value))), value...)
		return append([]byte{field, byte(len(entry))}, entry...)
	}
	b := pair(0x0a, "DB_PASSWORD", "hunter2")
	b = append(b, pair(0x0a, "ENDPOINT", "https://user:hunter2@db.example.com/x")...)
	b = append(b, pair(0x0a, "NVIDIA_VISIBLE_DEVICES", "GPU-0")...)
	return append(b, pair(0x22, "example.com/token", "hunter2")...)
}()
