package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestAnswerSaysWhatWasNotSimulated(t *testing.T) {
	root := fakenode.Situation{Make: func(*fakenode.Node) {}}.Tree(t, runCkpt)
	for _, c := range effort.Few(2, []struct {
		args string
		code int
		says string
	}{
		{"--set staticPodPath=/nope", exitUndecided, "does not simulate staticPodPath, which can stop static pods\n"},
		{"--set container-runtime-endpoint=unix:///nope", exitUndecided, "container runtime"},
		{"--gates EventedPLEG=true", exitUndecided, "featureGates.EventedPLEG"},
		{"--set eventBurst=7", exitGood, "will start with eventBurst=7"},
		{"--set evictionHard.nodefs.available=95%", exitUndecided, "/nodes/node-07/proxy/stats/summary"},
		{"--set kubeReserved.ephemeral-storage=1Gi", exitUndecided, "kubectl describe node node-07"},
		{"--set cgroupDriver=other --only cpu", exitGood, "the value of cgroupDriver was not checked"},
		{"--set cgroupDriver=other --set cpuManagerPolicy=none", exitBad, "does not simulate cgroupDriver"},
		{"--set failSwapOn=true -o jsonl", exitUndecided, `"uncheckedSettings":["failSwapOn"]`},
		{"-o jsonl", exitGood, `"SysctlForbidden"`},
	}) {
		code, out, errs := run(0, nil, append([]string{"verify", "--root", root}, strings.Fields(c.args)...)...)
		if code != c.code || !strings.Contains(out, c.says) {
			t.Errorf("%s: code %d, want %d and %q: %s%s", c.args, code, c.code, c.says, out, errs)
		}
	}
}

func TestMemoryThresholdIsJudgedByUnusedMemory(t *testing.T) {
	root := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.Config["memoryManagerPolicy"] = "None"
		n.Config["systemReserved"] = map[string]string{"memory": "1Gi"}
		n.Hugepages = []int{0, 0}
		delete(n.Config, "kubeReserved")
		delete(n.Files, fakenode.MemoryFile)
	}}.Tree(t, runCkpt)
	meminfo := filepath.Join(root, "proc/meminfo")
	total, err := os.ReadFile(meminfo)
	if err != nil {
		t.Fatal(err)
	}
	for lines, want := range map[string]int{
		"":                      exitUndecided,
		"MemFree: 3200000 kB\n": exitGood,
		"MemFree: 3100000 kB\n": exitUndecided, // enough for the threshold, but not for the reservation too
		"MemFree: 200000 kB\nInactive(file): 3000000 kB\n":                         exitGood,
		"MemFree: 200000 kB\nMemAvailable: 9000000 kB\nActive(file): 8800000 kB\n": exitUndecided,
	} {
		if err := os.WriteFile(meminfo, append(total, lines...), 0o644); err != nil {
			t.Fatal(err)
		}
		if code, out, errs := run(0, nil, "verify", "--root", root, "--set", "evictionHard.memory.available=2Gi"); code != want {
			t.Errorf("with %q: code %d, want %d: %s%s", lines, code, want, out, errs)
		}
	}
}

func TestUnknownNextReleaseIsNamed(t *testing.T) {
	known := startup.Releases()
	root := fakenode.Situation{Make: func(n *fakenode.Node) { n.Release = known[len(known)-1] }}.Tree(t, runCkpt)
	const older, note = examplesDir + "healthy-node.tar.gz", "was not checked; that needs a newer version of ckpt"
	for _, paths := range []string{root, root + " " + older, root + "/var/lib/kubelet/cpu_manager_state"} {
		for _, format := range []string{"text", "json", "tsv"} {
			says(t, "verify --strict --kubelet current,next -o "+format+" "+paths, exitGood, note)
		}
	}
	if _, out, _ := runCkpt("verify", "--kubelet", "current,next", older); strings.Contains(out, note) {
		t.Errorf("the next release is known, but the answer is:\n%s", out)
	}
}
