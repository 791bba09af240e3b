package kubelet

import (
	"bytes"
	"strings"
	"testing"
)

// TestMigrated: kubelet 1.38 writes files of 1.37 anew when it starts, and 1.37 reads them
// still. Converting does the same.
func TestMigrated(t *testing.T) {
	index, n := goldensByWriter(t), 0
	for name, now := range index {
		old, migrated := strings.CutPrefix(name, "allocated/1.38.0-rc.0/migrated.")
		if !migrated {
			continue
		}
		n++
		was := index["allocated/1.37.2/"+old].read(t)
		if got, err := Convert(was, "1.38", nil, Options{Kind: Allocated}); err != nil || !bytes.Equal(got, now.read(t)) {
			t.Errorf("%s for 1.38: %v\n%.600s\n%.600s", old, err, got, now.read(t))
		}
		got, err := Convert(now.read(t), "1.37", nil, Options{Kind: Allocated})
		if diff := Changes(Judge(got, Options{}).Content, Judge(was, Options{}).Content); err != nil || len(diff) > 0 {
			t.Errorf("%s for 1.37: %v %v", old, err, diff)
		}
	}
	if n < 10 {
		t.Errorf("%d files", n)
	}
}

// TestActuated: from 1.38.0-rc.0 on, what older kubelets read of actuated_pods_state is without
// the resources of pods' cgroups, which they would take for pod-level resources. Nothing is lost.
func TestActuated(t *testing.T) {
	blob := goldenByFile(t, "allocated/1.38/actuated.pod-level-resources-rc.json").read(t)
	for _, release := range []string{"1.35", "1.36", "1.37", "1.38"} {
		v := Judge(blob, Options{Releases: []string{release}})
		if a := v.Kubelets[0]; v.State != StateOK || a.Verdict != Accepted {
			t.Errorf("%s: %s, %s, lost %q", release, v.State, a.Verdict, a.Lost)
		}
	}
	if again, err := Convert(blob, "1.38", nil, Options{Kind: Allocated}); err != nil || !bytes.Equal(again, blob) {
		t.Errorf("written as %s, %v", again, err)
	}
}
