package kubelet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestMigrateApproximates(t *testing.T) {
	for _, c := range []struct{ file, release, gap, lost, kept string }{
		{"allocated/1.29/1pod", "1.32", "limits", "", "500m"},
		{"allocated/1.29/1pod", "1.35", "limits", "", "500m"},
		{"allocated/1.29/1pod", "1.38", "limits", "", "500m"},
		{"allocated/1.32/1pod", "1.31", "", ".limits", "500m"},
		{"allocated/1.38/1pod", "1.31", "", ".limits", "500m"},
		{"dra/1.30/1claim", "1.31", "Devices", ".ClassName", "gpu="},
		{"dra/1.31/1claim", "1.30", "", ".Devices", "gpu="},
	} {
		blob := kubeletFile(t, c.file)
		m, err := Migrate(blob, Target{Release: c.release}, Options{})
		gaps := ""
		for _, gap := range m.Gaps {
			gaps += gap.Path
		}
		held, _ := json.Marshal(m.Answer.State())
		if err != nil || gaps != c.gap || !strings.Contains(fmt.Sprint(m.Losses), c.lost) || !strings.Contains(string(held), c.kept) {
			t.Errorf("%s for %s: gaps %v, losses %v, holds %s, %v", c.file, c.release, m.Gaps, m.Losses, held, err)
		}
		if _, err := Convert(blob, c.release, nil, Options{}); err == nil || !strings.Contains(err.Error(), "record different facts") {
			t.Errorf("Convert of %s for %s: %v", c.file, c.release, err)
		}
	}
}

func TestMigrateNoClaims(t *testing.T) {
	blob, err := Encode(&DRAState{}, "1.30", nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := Migrate(blob, Target{Release: "1.31"}, Options{})
	if err != nil || len(m.Gaps)+len(m.Losses) > 0 || !bytes.Equal(m.Bytes, kubeletFile(t, "dra/1.31/empty-list")) {
		t.Errorf("got %s, gaps %v, losses %v, %v; want the empty file of 1.31, and nothing lost", m.Bytes, m.Gaps, m.Losses, err)
	}
}

func TestMigrateExplainsLosses(t *testing.T) {
	legacy := func(cpus string) []byte {
		return bytes.Replace(kubeletFile(t, "cpu/1.37/static-3pods"), []byte(`"2-3"`), []byte(cpus), 1)
	}
	podLevel := kubeletFile(t, "cpu/1.37/static-pod-level+PLRM")
	for _, c := range []struct {
		blob          []byte
		release, want string
	}{
		{podLevel, "1.35", "[{podEntries only kubelet 1.36 and later"},
		{podLevel, "1.37", "[{podEntries kubelet 1.37 keeps it only with PodLevelResourceManagers}]"},
		{legacy(`"2-5"`), "1.35", "[{entries.922acc1f-d886-5cc8-b44f-9ca08bae216a.app the copy for kubelets 1.36 and earlier has 2-5"},
		{legacy(`"2,3"`), "1.35", "[]"},
	} {
		if m, err := Migrate(c.blob, Target{Release: c.release}, Options{}); err != nil || !strings.HasPrefix(fmt.Sprint(m.Losses), c.want) {
			t.Errorf("got %v, %v, want %s", m.Losses, err, c.want)
		}
	}
}
