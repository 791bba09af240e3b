package kubelet

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// withOtherSum changes the checksum that decides, as a field that it covers would.
func withOtherSum(blob []byte) []byte {
	return regexp.MustCompile(`([cC]hecksum":)[0-9]+}\s*$`).ReplaceAll(blob, []byte("${1}12345}"))
}

func TestReadWithANewField(t *testing.T) {
	const devices = "device/1.29/2resources-numa.json"
	for name, c := range map[string]struct {
		kind           Kind
		file, old, new string
		want           State
	}{
		"in a device entry":        {Device, devices, `{"PodUID"`, `{"Health":"ok","PodUID"`, StateUnverifiable},
		"in a memory file":         {Memory, "memory/1.29/static-1numa-1pod.json", `{"policyName"`, `{"generation":7,"policyName"`, StateUnverifiable},
		"outside the checksum":     {Device, devices, `{"Data"`, `{"Health":"ok","Data"`, StateCorrupt},
		"a damaged name":           {Device, devices, `{"PodUID"`, `{"PodUIE"`, StateCorrupt},
		"beside a damaged name":    {Device, devices, `{"PodUID"`, `{"Health":"ok","PodUIE"`, StateCorrupt},
		"where the sum is of text": {DRA, "dra/1.37/skip-node-ops.json", `{\"`, `{\"later\":1,\"`, StateCorrupt},
	} {
		blob := withOtherSum(bytes.Replace(goldenFile(t, c.file), []byte(c.old), []byte(c.new), 1))
		state, reading, err := readAny(c.kind, blob)
		readErr, ok := errors.AsType[*ReadError](err)
		if !ok || state == nil || reading.State != c.want || readErr.State != c.want {
			t.Errorf("%s: state %q, error %v; want %q, a ReadError and the content", name, reading.State, err, c.want)
			continue
		}
		if !slices.ContainsFunc(reading.Findings, func(f Finding) bool { return f.Code == "unknown-field" }) {
			t.Errorf("%s: findings %v, want unknown-field", name, reading.Findings)
		}
		if got, want := errors.Is(err, checksum.ErrCorruptCheckpoint), c.want == StateCorrupt; got != want {
			t.Errorf("%s: %v is a corruption error: %v, want %v", name, err, got, want)
		}
		if c.want == StateUnverifiable && !strings.Contains(err.Error(), "cannot be verified") {
			t.Errorf("%s: %v, want it to say that the file cannot be verified", name, err)
		}
		v := Judge(blob, Options{Kind: c.kind, Releases: []string{"1.36"}})
		if v.State != StateCorrupt || v.Kubelets[0].Verdict != Refused {
			t.Errorf("%s: Judge says %s and %s, want corrupt and refused", name, v.State, v.Kubelets[0].Verdict)
		}
	}
}

// Damage to one byte of a file is never mistaken for a new field.
func TestDamagedByteIsNotANewField(t *testing.T) {
	for file, kind := range map[string]Kind{"device/1.29/2resources-numa.json": Device, "memory/1.29/static-1numa-1pod.json": Memory} {
		golden := goldenFile(t, file)
		for i := 0; i < len(golden); i += effort.Every(4) {
			for _, damaged := range []byte{golden[i] ^ 1, 0xff} {
				blob := bytes.Clone(golden)
				blob[i] = damaged
				if _, reading, _ := readAny(kind, blob); reading.State == StateUnverifiable {
					t.Errorf("%s with byte %d = %#x is unverifiable, want corrupt", file, i, damaged)
				}
			}
		}
	}
}
