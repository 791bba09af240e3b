package kubelet

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestDeprecatedRepair(t *testing.T) {
	good := kubeletFile(t, "cpu/1.37/static-3pods")
	repair := func(blob []byte, how Fix) (Repaired, error) {
		o := Options{Kind: CPU}
		how.Explanations = Diagnose(t.Context(), blob, DiagnoseOptions{Options: o})
		return Repair(blob, how, o)
	}
	if r, err := repair(otherCPU(good), Fix{}); err != nil || !bytes.Equal(r.Bytes, good) || !r.LegacyToo || len(r.Changes) != 1 {
		t.Errorf("undo: %s, %v", r.Bytes, err)
	}
	if r, err := repair(otherCPU(good), Fix{Reseal: true}); err != nil || r.After.State != StateOK || len(r.Certified) != 2 || len(r.Faults()) == 0 {
		t.Errorf("reseal: %s, %v", r.Bytes, err)
	}
	half := good[:len(good)-100]
	if r, err := repair(half, Fix{Apply: 1}); err != nil || !r.Half || len(r.Gone) == 0 {
		t.Errorf("one half: %s, %v", r.Bytes, err)
	}
	twice, err := Encode(&CPUState{PolicyName: "static", DefaultCPUSet: "0-3", Entries: map[string]map[string]string{"p": {"c": "2"}}}, "1.35", nil)
	if err != nil {
		t.Fatal(err)
	}
	for reason, c := range map[string]struct {
		blob []byte
		how  Fix
	}{
		RepairNothing:     {good, Fix{}},
		RepairNoSuch:      {half, Fix{Apply: 9}},
		RepairFaulty:      {twice[:len(twice)-1], Fix{}},
		RepairHalf:        {half, Fix{}},
		RepairLost:        {good[:100], Fix{}},
		RepairUndecodable: {half, Fix{Reseal: true}},
	} {
		_, err := repair(c.blob, c.how)
		if no, ok := errors.AsType[*RepairError](err); !ok || no.Reason != reason {
			t.Errorf("got %v, want %s", err, reason)
		}
	}
}

func TestDeprecatedVerifier(t *testing.T) {
	var v Verifier
	good := kubeletFile(t, "cpu/1.37/static-3pods")
	if q, ok := v.Verify("", good); !ok || q.Format.String() != "cpu/v4" || string(q.Policy) != "static" || len(q.Checksums) != 2 {
		t.Errorf("got %+v, %v; want a good cpu/v4 file of policy static with two checksums", q, ok)
	}
	if _, ok := v.Verify(CPU, bytes.Replace(good, []byte("8,10,12"), []byte("8,10,13"), 1)); ok {
		t.Error("a damaged legacy half passes")
	}
}

func TestDeprecatedMatrices(t *testing.T) {
	for _, c := range append(Compatibilities(), Migrations()...) {
		writers := 0
		for _, row := range c.Rows {
			for _, w := range row.Writers {
				writers++
				i := slices.IndexFunc(c.Readers, func(r Kubelet) bool { return r.Release == w.Release && slices.Equal(r.Gates, w.Gates) })
				if a := row.Answers[i]; a.Release != w.Release || a.Verdict != Accepted {
					t.Errorf("%v does not read its own %s: %+v", w, row.Format, a)
				}
			}
		}
		if writers == 0 || writers != len(c.Readers) {
			t.Errorf("%s: %d writers, %d readers: %s", c.Kind, writers, len(c.Readers), c.Remarks)
		}
	}
}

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
