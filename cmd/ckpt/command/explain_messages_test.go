package command

import (
	"strings"
	"testing"
)

// wantFirstLine checks the exit code and the first line that ckpt explain gives for a log without its node. It returns the whole answer.
func wantFirstLine(t *testing.T, log string, code int, want string) string {
	t.Helper()
	got, said := runWithInput(log, "explain", "-", "--root", t.TempDir())
	if first, _, _ := strings.Cut(said, "\n"); got != code || !strings.Contains(first, want) {
		t.Errorf("for\n%s\nexplain exits with %d and says\n%swant %d and %q", log, got, said, code, want)
	}
	return said
}

func TestExitOfADriverIsExplained(t *testing.T) {
	const (
		earlierLine = "I0303 09:00:00.000000       1 main.go:20] listening\n"
		cannotRead  = "the DRA driver cannot read its own checkpoint"
		file        = "/var/lib/kubelet/plugins/nic.example.com/checkpoint.json"
	)
	for line, want := range map[string]string{
		"Error: unable to load checkpoint: checkpoint is corrupted":                                 "the checksum of the DRA driver's own checkpoint",
		"Error: unable to load checkpoint: unexpected end of JSON input":                            cannotRead,
		"Error: unable to load checkpoint: open " + file + ": permission denied":                    cannotRead,
		"Error: unable to sync from checkpoint: invalid character 'x' after top-level value":        cannotRead,
		"Error: unable to restore from checkpoint: unmarshal JSON from " + file + ": EOF":           cannotRead,
		"Error: error creating driver: unable to get checkpoint: error acquiring cplock: timeout":   cannotRead,
		"Error: error creating driver: unable to update checkpoint: write: no space left on device": "the DRA driver cannot create or update",
	} {
		wantFirstLine(t, earlierLine+line, exitBad, want)
	}
	for _, line := range []string{
		"Error: unable to load checkpoint: the tensor has another shape",
		"Error: unable to get checkpoint: no such shard",
		"Error: error creating driver: the database is locked",
		"Error: unable to sync to checkpoint: the bucket does not answer",
	} {
		wantFirstLine(t, earlierLine+line, exitUndecided, "may not come from the kubelet")
	}
}

func TestDifferentMemoryStatesAreExplained(t *testing.T) {
	const (
		differ   = `"Memory states for the NUMA node and resource are different"`
		totals   = ` field="TotalMemSize" TotalMemSize1=17179869184 TotalMemSize2=17179865088`
		before   = `{"total":8192,"systemReserved":1024,"allocatable":7168,"reserved":0,"free":7168}`
		now      = `{"total":8192,"systemReserved":2048,"allocatable":6144,"reserved":0,"free":6144}`
		failure  = `"start memory manager error: [memorymanager] the expected machine state is different from the real one"`
		inJSON   = `{"ts":1772528400000.1,"caller":"kubelet.go:1","msg":`
		smaller  = "a NUMA node has 4 KiB less memory or hugepages than memory_manager_state records"
		reserved = "NUMA node 1 has 2 KiB of memory reserved, but had 1 KiB before"
	)
	for _, test := range []struct{ line, want string }{
		{differ + totals, smaller},
		{differ + ` logger="memory"` + totals, smaller},
		{differ + strings.TrimSuffix(totals, "088") + ">", "a NUMA node has a different amount of memory or hugepages"},
		{differ + ` node=1 resource="memory" memoryState1=` + before + ` memoryState2=` + now + ` field="SystemReserved"`, reserved},
		{inJSON + differ + `,"v":0,"field":"TotalMemSize","TotalMemSize1":8192,"TotalMemSize2":4096}`, smaller},
	} {
		wantFirstLine(t, test.line, exitBad, test.want)
		log := logHeader + test.line + "\n" + logHeader + `"Failed to start ContainerManager" err=` + failure
		if strings.HasPrefix(test.line, inJSON) {
			log = test.line + "\n" + inJSON + `"Failed to start ContainerManager","err":` + failure + "}"
		}
		if said := wantFirstLine(t, log, exitBad, test.want); strings.Count(said, "  cause ") != 1 {
			t.Errorf("want one cause for one failed start:\n%s", said)
		}
	}
}

func TestMissingActuatedRecordIsExplained(t *testing.T) {
	const (
		missing    = logHeader + `"Missing actuated resource record" pod="lab/web" container="app"` + "\n"
		prefix     = "Mar 03 09:00:01 node-07 kubelet[900]: "
		nilPointer = prefix + "panic: runtime error: invalid memory address or nil pointer dereference\n"
		stack      = prefix + "goroutine 7 [running]:\n" + prefix + "k8s.io/kubernetes/pkg/kubelet/"
	)
	wantFirstLine(t, strings.Repeat(missing, 60), exitUndecided, "actuated_pods_state has no record of a running container or pod, which is usually harmless")
	wantFirstLine(t, emptyState+missing, exitBad, "cpu_manager_state is empty")
	wantFirstLine(t, missing+nilPointer+stack+"stats.(*Provider).List(...)", exitUndecided, "an error that ckpt does not know")
	const observed = logHeader + `"Observed a panic" panic="runtime error: invalid memory address or nil pointer dereference"`
	wantFirstLine(t, observed, exitUndecided, "no known error")
	inLibrary := prefix + "goroutine 7 [running]:\n" + prefix + "github.com/google/cadvisor/manager.(*containerData).housekeepingTick(...)"
	wantFirstLine(t, missing+nilPointer+inLibrary, exitUndecided, "an error that ckpt does not know")
	wantFirstLine(t, missing+observed+"\n"+missing, exitUndecided, "usually harmless")
	for _, crash := range []string{observed, nilPointer, nilPointer + stack + "kuberuntime.(*kubeGenericRuntimeManager).doPodResizeAction(...)"} {
		if said := wantFirstLine(t, missing+crash, exitBad, "crashed, possibly because actuated_pods_state"); strings.Contains(said, "harmless") {
			t.Errorf("explain calls the line before a crash harmless:\n%s", said)
		}
	}
}
