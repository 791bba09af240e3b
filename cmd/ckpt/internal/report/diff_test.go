package report

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// A pod that was recreated keeps its name, so only its UID shows the difference.
func TestDiffOfNodesGroupsChangesByFile(t *testing.T) {
	cpuFile := func(uids ...string) kubelet.Verdict {
		state := &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-1", Entries: map[string]map[string]string{}}
		for _, uid := range uids {
			state.Entries[uid] = map[string]string{"main": "2-3"}
		}
		return kubelet.Verdict{Kind: kubelet.CPU, Content: state}
	}
	gains := func(uid string) string { return "pod prod/db-0 (UID " + uid + "), container main: CPUs none → 2-3\n" }
	const firstLoses = "pod prod/db-0 (UID uid-1), container main: CPUs 2-3 → none\n"
	for _, tt := range []struct {
		old, now []string
		want     string
	}{
		{[]string{"uid-1"}, []string{"uid-2"}, "pod prod/db-0 was recreated (old UID uid-1; new UID uid-2)"},
		{[]string{"uid-1"}, []string{"uid-2", "uid-3"}, firstLoses + gains("uid-2") + gains("uid-3") +
			"pod prod/db-0 was recreated more than once (old UID uid-1; new UIDs uid-2 and uid-3)"},
		{[]string{"uid-1", "uid-2"}, []string{"uid-2"}, firstLoses +
			"pod prod/db-0 had entries under more than one UID, and now has fewer (removed UID uid-1)"},
		{[]string{"uid-1"}, []string{"uid-1", "uid-2"}, gains("uid-2") +
			"pod prod/db-0 was recreated (new UID uid-2); the file still has the old pod's entry too"},
	} {
		diffs := []Diff{
			DiffOf("a/cpu_manager_state", "b/cpu_manager_state", cpuFile(tt.old...), cpuFile(tt.now...), false),
			DiffOfMissing("a/dra_manager_state", "b/dra_manager_state", false),
		}
		var out strings.Builder
		if err := WriteDiffs(&out, diffs, Options{Pod: func(string) string { return "prod/db-0" }}); err != nil {
			t.Fatal(err)
		}
		want := []string{
			"The nodes differ in 2 of the 2 state files that were compared.",
			"  differs  cpu_manager_state (CPU assignments)",
			"  differs  dra_manager_state (resource claims)",
			"",
			"Changes in cpu_manager_state:",
			tt.want,
			"",
			"Changes in dra_manager_state:",
			"only the first node has this file: b/dra_manager_state does not exist",
		}
		if diff := cmp.Diff(strings.Join(want, "\n"), strings.TrimSpace(out.String())); diff != "" {
			t.Errorf("from %v to %v (-want +got):\n%s", tt.old, tt.now, diff)
		}
	}
}

func TestDiffOfNodesListsEqualChangesOnce(t *testing.T) {
	cpus := kubelet.Verdict{Kind: kubelet.CPU, Content: &kubelet.CPUState{PolicyName: "none"}}
	old := kubelet.Verdict{Kind: kubelet.Memory, Content: &kubelet.MemoryState{PolicyName: "None"}}
	now := kubelet.Verdict{Kind: kubelet.Memory, Content: &kubelet.MemoryState{PolicyName: "Static"}}
	diffs := []Diff{
		DiffOf("a/first", "b/first", old, now, false),
		DiffOf("a/cpu_manager_state", "b/cpu_manager_state", cpus, cpus, false),
		DiffOf("a/second", "b/second", old, now, false),
	}
	var out strings.Builder
	if err := WriteDiffs(&out, diffs, Options{}); err != nil {
		t.Fatal(err)
	}
	want := []string{
		"The nodes differ in 2 of the 3 state files that were compared.",
		"  same     cpu_manager_state (CPU assignments)",
		"  differs  first (memory assignments)",
		"  differs  second (memory assignments)",
		"",
		"Changes in first and second:",
		"policyName None → Static",
	}
	if diff := cmp.Diff(want, strings.Split(strings.TrimSpace(out.String()), "\n")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDiffShowsAReplacedDeviceBesideOtherChanges(t *testing.T) {
	deviceFile := func(assigned string, gpus []string, nics ...string) kubelet.Verdict {
		entry := kubelet.DeviceEntry{PodUID: "uid", ContainerName: "app", ResourceName: "a.io/gpu", DeviceIDs: kubelet.DevicesPerNUMA{-1: {assigned}}}
		return kubelet.Verdict{Kind: kubelet.Device, Content: &kubelet.DeviceState{PodDeviceEntries: []kubelet.DeviceEntry{entry},
			RegisteredDevices: map[string][]string{"a.io/gpu": gpus, "a.io/nic": nics}}}
	}
	const (
		reassigned = "pod db, container app: devices a.io/gpu a → a.io/gpu b"
		replaced   = `RegisteredDevices["a.io/gpu"] ["a","b","c"] → ["a","b","d"]`
	)
	old := deviceFile("a", []string{"a", "b", "c"}, "eth0")
	for title, c := range map[string]struct {
		now  kubelet.Verdict
		want []string
	}{
		"alone":                {deviceFile("a", []string{"a", "b", "d"}, "eth0"), []string{replaced}},
		"beside an assignment": {deviceFile("b", []string{"a", "b", "d"}, "eth0"), []string{reassigned, replaced}},
		"beside an added one":  {deviceFile("a", []string{"a", "b", "d"}, "eth0", "eth1"), []string{"a.io/nic: registered devices 1 → 2", replaced}},
		"only another order":   {deviceFile("b", []string{"c", "b", "a"}, "eth0"), []string{reassigned}},
		"only a removed one":   {deviceFile("b", []string{"a", "b"}, "eth0"), []string{reassigned, "a.io/gpu: registered devices 3 → 2"}},
		"replaced by two": {deviceFile("a", []string{"a", "b", "d", "e"}, "eth0"),
			[]string{"a.io/gpu: registered devices 3 → 4", strings.Replace(replaced, `"d"`, `"d","e"`, 1)}},
		"masked": {deviceFile("b", []string{"a", "b", strings.Repeat("aB3dE5fG7hJ9", 3)}, "eth0"),
			[]string{reassigned, strings.Replace(replaced, `"d"`, `"********"`, 1)}},
		"too long": {deviceFile("b", []string{"a", "b", strings.Repeat("d-", maxFieldValue)}, "eth0"),
			[]string{reassigned, `RegisteredDevices["a.io/gpu"] has changed; -o json shows both values`}},
	} {
		got := DiffOf("a", "b", old, c.now, false).describeChanges(func(string) string { return "db" }, false)
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", title, diff)
		}
	}
}
