package secret

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func TestFilter(t *testing.T) {
	const uid = "922acc1f-d886-5cc8-b44f-9ca08bae216a"
	const hex = "e3e2fbb325be6f4f56a7ed9fc0dc7fdf" // as a static pod's UID
	for _, tt := range []struct{ file, text, want string }{
		// Each place has its kind.
		{`{"defaultCpuSet":"swordfish"}`, `shared CPUs swordfish`, `shared CPUs xxxxxxxxx`},
		{`{"defaultCpuSet":"0-3,swordfish"}`, `"0-3,swordfish": parsing "swordfish"`, `"0-3,xxxxxxxxx": parsing "xxxxxxxxx"`},
		{`{"policyName":"hunter2"}`, `policy hunter2`, `policy xxxxxxx`},
		{`{"entries":{"` + uid + ` PIN=80085123":{}}}`, uid + ` PIN=80085123`, uid + ` xxx=11111111`},
		{`{"entries":{"u":{"OpenSesame":"2"}}}`, `container OpenSesame`, `container xxxxxxxxxx`},
		{`{"entries":{"u":{"app":"hunter2"}}}`, `app has hunter2`, `app has xxxxxxx`},
		{`{"Data":{"RegisteredDevices":{"a/b":["TOKEN=hunter2"]}}}`, `TOKEN=hunter2`, `TOKEN=xxxxxxx`},
		{`{"AKIA7Q2W9":1}`, `unknown field AKIA7Q2W9`, `unknown field xxxxxxxxx`},
		{`{"data":"{\"policyName\":\"пароль\"}"}`, `policy пароль`, `policy xxxxxx`},
		{`{"policyName":"swordfish","policyName":"static"}`, `swordfish`, `xxxxxxxxx`},
		{`{"xKfTqWzPbLmRvNcD":1}`, `field xKfTqWzPbLmRvNcD`, `field xxxxxxxxxxxxxxxx`},
		{`{"entries":{"` + hex + `00b06995":{}}}`, hex + `00b06995`, strings.Repeat("x", 40)},
		// However it is printed.
		{`{"policyName":"a\nhunter2\u001bswordfish"}`, `"a\\nhunter2\x1bswordfish"`, `"a\\nxxxxxxx\x1bxxxxxxxxx"`},
		{`{"policyName":"hunter2"}`, "\x1b[31mhunter2\x1b[0m hunte…", "\x1b[31mxxxxxxx\x1b[0m xxxxx…"},
		{`{"defaultCpuSet":"0,1,2,3,4,5,6,7,8,9,swordfish"}`, `9,sword"`, `9,xxxxx"`},
		// The words of ckpt's own output stay, and so do kept ones.
		{`{"defaultCpuSet":"0-3 sudo bob"}`, `"0-3 sudo bob": run sudo ckpt fix`, `"0-3 sudo xxx": run sudo ckpt fix`},
		{`{"defaultCpuSet":"outcome,fileVerdicts,ckpt_outcome"}`, `"outcome":"bad","fileVerdicts":[] ckpt_outcome`, ""},
		{`{"defaultCpuSet":"rack42,hunter2"}`, `kubectl drain rack42-a: hunter2`, `kubectl drain rack42-a: xxxxxxx`},
		{`{"defaultCpuSet":"error"}`, `"severity":"error"`, ""},
		{`{"comment":"edited by hand"}`, `it was edited by hand`, ""},
		// Ordinary damage is shown.
		{`{"entries":{"` + hex + `":{},"` + hex + `ff":{}}}`, hex + " " + hex + "ff", ""},
		{`{"defaultCpuSet":"0-#","policyName":"statyc"}`, `0-# statyc`, ""},
		{`{"entries":{"922Acc1f-d886":{"wo#ker":"1s"}},"defaultCp5Set":""}`, `922Acc1f-d886 wo#ker 1s defaultCp5Set`, ""},
	} {
		var f Filter
		f.Learn([]byte(tt.file))
		f.Keep("rack42-a")
		if tt.want == "" {
			tt.want = tt.text
		}
		if got := f.Mask(tt.text); got != tt.want {
			t.Errorf("after %s: got %q, want %q", tt.file, got, tt.want)
		}
	}
}

func TestChecksumVouchesForDeviceIDs(t *testing.T) {
	const id = "vGpu7aQ2z"
	intact, err := kubelet.Encode(&kubelet.DeviceState{RegisteredDevices: map[string][]string{"a/b": {id}}}, "1.37", nil)
	if err != nil {
		t.Fatal(err)
	}
	for blob, want := range map[string]string{string(intact): id, strings.Replace(string(intact), "a/b", "a/c", 1): "xxxxxxxxx"} {
		var f Filter
		f.Learn([]byte(blob))
		if got := f.Mask(id); got != want {
			t.Errorf("after %s: got %s, want %s", blob, got, want)
		}
	}
}

// recordedFiles returns a sample of the files that kubelets have written, by their paths.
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
		contents[file] = blob
	}
	return contents
}

func TestKubeletsWriteNoMisfits(t *testing.T) {
	for file, blob := range recordedFiles(t) {
		if len(blob) < 1<<14 && !strings.Contains(file, "odd") {
			eachMisfit(blob, func(text string, k kind) { t.Errorf("%s: %q is not of the kind %d", file, text, k) })
		}
	}
}

// Whatever stands around a secret in a key or a value, it is masked in Go's quotes and in JSON, which stays valid.
func FuzzFilter(f *testing.F) {
	f.Add("0-3,", "\n", []byte(`{"data":"{\"entries\":{\"a`))
	f.Add(`\`, "é", []byte(`$ cat x {"policyName":"a b","checksum":1}`))
	f.Fuzz(func(t *testing.T, before, after string, other []byte) {
		const marker = "k9Xw2mQv7LpZ"
		text := strings.ToValidUTF8(before+marker+after, "?")
		quoted, _ := json.Marshal(text)
		for _, file := range []string{`{"defaultCpuSet":%s}`, `{"entries":{%s:{}}}`, `{%s:1}`} {
			var filter Filter
			filter.Learn(other)
			filter.Learn(fmt.Appendf(nil, file, quoted))
			inJSON := filter.Mask(string(quoted))
			if got := filter.Mask(fmt.Sprintf("%q", text)) + inJSON; strings.Contains(got, marker) || !json.Valid([]byte(inJSON)) {
				t.Errorf("%s with %q: got %s, want valid JSON without %s", file, text, got, marker)
			}
		}
	})
}

func TestLine(t *testing.T) {
	for line, want := range map[string]string{
		`/usr/bin/kubelet --root-dir "/my dir"  --v=2`: `/usr/bin/kubelet --root-dir "/my dir"  --v=2`,
		`--root-dir=a/kubelet --token hunter2`:         `--root-dir=a/kubelet --token '********'`,
		`--config="/a --token=hunter2"`:                `'--config=/a ********'`,
		`--config='hunter2`:                            `--config='xxxxxxx`,
	} {
		if got := Line(line); got != want {
			t.Errorf("Line(%s) = %s, want %s", line, got, want)
		}
	}
}
