package kubelet

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// editedFiles are those of testdata/edited, with the finding that must say what is wrong.
var editedFiles = map[string]struct {
	state State
	code  string
}{
	"cpu-comment":           {StateDamaged, "not-json"},
	"cpu-default-changed":   {StateCorrupt, "checksum-mismatch"},
	"cpu-draft-format":      {StateOther, "pre-release-format"},
	"cpu-indented":          {StateOK, ""},
	"cpu-no-checksum":       {StateUnsigned, "checksum-missing"},
	"cpu-rewritten":         {StateCorrupt, "checksum-mismatch"},
	"device-assigned-twice": {StateCorrupt, "device-held-twice"},
	"device-mixed-versions": {StateDamaged, "wrong-type"},
	"device-no-checksum":    {StateCorrupt, "checksum-missing"},
	"device-trailing-comma": {StateDamaged, "not-json"},
	"memory-renamed-key":    {StateCorrupt, "unknown-field"},
	"memory-wrong-checksum": {StateCorrupt, "checksum-mismatch"},
}

func editedFile(t testing.TB, name string) []byte {
	t.Helper()
	blob, err := os.ReadFile(filepath.Join(testdata, "edited", name+".json"))
	if err != nil {
		t.Fatal(err)
	}
	return blob
}

func TestEditedFiles(t *testing.T) {
	for name, want := range editedFiles {
		kind, _, _ := strings.Cut(name, "-")
		v := Judge(editedFile(t, name), Options{Kind: Kind(kind)})
		found := want.code == "" || slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Code == want.code })
		if v.State != want.state || !found {
			t.Errorf("%s: %s with %+v, want %+v", name, v.State, v.Findings, want)
		}
		if v := Judge(editedFile(t, name), Options{}); v.Kind != Kind(kind) && want.state != StateDamaged {
			t.Errorf("%s: kind %s from the content alone", name, v.Kind)
		}
	}
}

// A kubelet up to 1.31 hashes "0.5" and writes "500m". Nobody edited such a file.
func TestWrittenUnreadable(t *testing.T) {
	v := Judge(goldenFile(t, "allocated/1.29/1pod-noncanonical-quantity.json"), Options{})
	if v.State != StateCorrupt || len(v.Findings) != 1 || v.Findings[0].Code != "written-unreadable" {
		t.Errorf("%s with %+v", v.State, v.Findings)
	}
}

// Kubelet 1.29 cannot read the file that it writes without claims. That bug does not explain a file that has claims.
func TestWrittenUnreadableOnlyWithoutClaims(t *testing.T) {
	blamesKubelet := func(v Verdict) bool {
		return slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Code == "written-unreadable" })
	}
	empty := Judge(goldenFile(t, "dra/1.29/fresh.json"), Options{})
	if !blamesKubelet(empty) {
		t.Fatalf("without claims: got %+v, want written-unreadable", empty.Findings)
	}
	claimAdded := Judge(otherSum(t, goldenByFile(t, "dra/1.29/1claim.json"), empty.Checksums[0].Stored), Options{})
	if claimAdded.State != StateCorrupt || blamesKubelet(claimAdded) {
		t.Errorf("with a claim added: %s with %+v, want corrupt without written-unreadable", claimAdded.State, claimAdded.Findings)
	}
}
