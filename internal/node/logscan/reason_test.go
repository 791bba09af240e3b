package logscan

import (
	"strings"
	"testing"
)

const (
	notPrepared     = "NodePrepareResources failed for ResourceClaim nic: "
	notPreparedSays = "a claim could not be prepared: "
	prepareEvent    = "  Warning  FailedPrepareDynamicResources  8s  kubelet  "
	unitHeading     = "● kubelet.service - Kubernetes node agent\n     Loaded: loaded (/lib/systemd/system/kubelet.service; enabled)\n"
	crashLoop       = "Active: activating (auto-restart) (Result: exit-code)"
	crashLoopStatus = unitHeading + "     " + crashLoop + " since Tue 2026-03-03 09:00:07 UTC; 2s ago\n"
	enforcing       = `Failed to enforce System Reserved Cgroup Limits on "/os.slice": `
)

var reasons = map[string]struct{ text, want string }{
	"an event of several lines":    {prepareEvent + notPrepared + "\n    set up port 2:\nno carrier\n\nWhat is wrong?", notPreparedSays + "set up port 2: no carrier"},
	"a line that ends with a name": {prepareEvent + notPrepared + `port "p2"` + "\n    no carrier", notPreparedSays + `port "p2" no carrier`},
	"a driver with the kubelet's words": {prepareEvent + notPrepared + "not enough cpus available to satisfy request: requested=6, available=1",
		notPreparedSays + "not enough cpus available to satisfy request: requested=6, available=1"},
	"NUMA nodes that cannot be combined": {"Allocate failed due to [memorymanager] preferred hint violates NUMA node allocation, which is unexpected",
		"a container needs several NUMA nodes, and one of them already has memory of a container that uses a different set of nodes"},
	"a field of several lines": {"- message: " + notPrepared + "set up port 2,\n    no carrier\n  reason: Other\n",
		notPreparedSays + "set up port 2, no carrier"},
	"a long value of klog": {klog("E", 0, `"Failed to prepare dynamic resources" err=<`) + "\t" + notPrepared + "two errors:\n\t* one\n\t* two\n > pod=\"lab/a\"",
		"lab/a: " + notPreparedSays + "two errors: * one * two"},
	"a configuration that does not parse": {
		klog("E", 0, `"command failed" err="failed to load kubelet config file, path: /k.yaml, error: failed to load Kubelet config file /k.yaml, `+
			`error failed to decode: yaml: line 4: did not find expected key"`),
		"it cannot load /k.yaml: failed to decode: yaml: line 4: did not find expected key"},
	"nothing to preempt for one resource": {"no set of running pods found to reclaim resources: [(res: cpu, q: 50), ]", "the node is short of cpu"},
	"nothing to preempt for two": {"no set of running pods found to reclaim resources: [(res: cpu, q: 50), (res: example.com/nic, q: 1), ]",
		"the node is short of cpu and example.com/nic"},
	"the scheduler": {"lab  3s  Warning  FailedScheduling  pod/a  0/4 nodes are available: 1 node(s) were unschedulable, 3 Insufficient cpu, " +
		"2 Insufficient hugepages-1Gi. preemption: 0/4 nodes are available: 3 Insufficient cpu.",
		"lab/a: the scheduler found no node for the pod, and some nodes are short of cpu and hugepages-1Gi"},
	"the scheduler, about taints": {"lab  3s  Warning  FailedScheduling  pod/a  0/1 nodes are available: 1 node(s) had untolerated taint.", ""},

	"no reserved cgroup": {failedStart(0, enforcing+`could not read controllers for cgroup ["os"]: `+
		`open /sys/fs/cgroup/os.slice/cgroup.controllers: no such file or directory`), "it cannot find the reserved cgroup /os.slice"},
	"controllers of cgroup v2": {failedStart(0, enforcing+`cgroup ["os"] has some missing controllers: cpuset, hugetlb`),
		"the reserved cgroup /os.slice lacks the controllers cpuset and hugetlb"},
	"controllers of cgroup v1": {failedStart(0, enforcing+`cgroup ["os"] has some missing paths: /sys/fs/cgroup/cpuset/os.slice`),
		"the reserved cgroup /os.slice lacks the controller cpuset"},

	"a crash loop":                  {"$ systemctl status kubelet\n" + crashLoopStatus, "no-reason: " + crashLoop},
	"a crash loop with its reason":  {crashLoopStatus + "\n" + journal + failedStart(0, reservedError), reservedSays},
	"a unit that has given up":      {unitHeading + "     Active: failed (Result: start-limit-hit)\n", "no-reason: Active: failed (Result: start-limit-hit)"},
	"a crash loop of the next unit": {unitHeading + "     Active: active (running)\n\n● agent.service\n     " + crashLoop + "\n", ""},
	"a cut exit": {systemd + "Main process exited, code=ex>\n" + systemd + "Failed with result 'exit-code'.\n",
		"no-reason: kubelet.service: Failed with result 'exit-code'"},
}

func TestReasons(t *testing.T) {
	for name, c := range reasons {
		r := scan(t, c.text)
		if got := summary(r); got != c.want || (c.want != "" && !r.IsLog) {
			t.Errorf("%s: got %q, a log: %v; want %q in\n%s", name, got, r.IsLog, c.want, c.text)
		}
	}
}

// A known failure hides a vaguer one only if both were logged at the same moment, whatever the time zones of the lines.
func TestSameFailureAcrossTimeZones(t *testing.T) {
	const notFound = "Failed at step EXEC spawning /bin/kubelet: No such file or directory"
	at := func(clock, line string) string { return strings.ReplaceAll(line, " 09:00:00", " "+clock) }
	known, other, cannotRun := failedStart(0, reservedError), klog("E", 0, runtimeError), systemd+notFound
	both := func(unknown string) string { return "unknown: " + unknown + "\n" + reservedSays }
	for name, c := range map[string]struct{ text, want string }{
		"two errors at once":         {known + other, reservedSays},
		"an error 15 minutes later":  {known + at("09:15:00", other), both(runtimeError)},
		"an error one day later":     {known + strings.Replace(other, "E0303", "E0304", 1), both(runtimeError)},
		"systemd one hour later":     {journal + known + at("10:00:00", cannotRun), both("kubelet.service: " + notFound)},
		"klog in another time zone":  {journal + at("03:30:00", known) + exited, reservedSays},
		"the same without a journal": {at("03:30:00", known) + exited, reservedSays},
	} {
		if got := summary(scan(t, c.text)); got != c.want {
			t.Errorf("%s: got %q, want %q in\n%s", name, got, c.want, c.text)
		}
	}
}

// A cause names only what can be at fault for the values in the message.
func TestCauseFitsTheValues(t *testing.T) {
	for _, c := range []struct{ text, want, never string }{
		{"Node didn't have enough resource: pods, requested: 1, used: 30, capacity: 30", "maxPods", "reservation"},
		{"Node didn't have enough resource: hugepages-2Mi, requested: 2097152, used: 0, capacity: 0", "restart", "plugin"},
		{`Warning  UnexpectedAdmissionError  20s  kubelet  Allocate failed due to no carrier, which is unexpected`, "the error can come", "events"},
		{`Allocate failed due to failed to write checkpoint file "kubelet_internal_checkpoint": no space left on device`, "disk", "plugin"},
		{"0/2 nodes are available: 2 Insufficient example.com/nic.", "device plugin", "restart"},
		{`unprepare dynamic resources: pod "lab/a": ResourceClaim not created yet`, "kubelet's own", "returned"},
		{"unprepare dynamic resources: checkpoint ResourceClaim state: no space left on device", "may be the kubelet's own", "returned"},
		{"Failed to prepare dynamic resources: " + notPrepared + "no carrier", "driver returned", "kubelet's own"},
	} {
		found := scan(t, c.text).Findings
		if len(found) != 1 {
			t.Fatalf("got %d messages in %q, want one", len(found), c.text)
		}
		if cause := found[0].Entry.CauseFor(found[0].Values); !strings.Contains(cause, c.want) || strings.Contains(cause, c.never) {
			t.Errorf("the cause of %q is %q, want it with %q and without %q", c.text, cause, c.want, c.never)
		}
	}
}

func TestFallingBackToAnOlderFormatIsHarmless(t *testing.T) {
	for text, want := range map[string]int{
		"V2 checkpoint for memory manager is corrupt, falling back to V1":     1,
		"V3 checkpoint is corrupt, falling back to V2":                        1,
		"could not load v4 checkpoint, falling back to v3":                    1,
		"could not load V2 checkpoint for memory manager, falling back to V1": 1,
		"not falling back to previous versions":                               0,
	} {
		report := scan(t, klog("E", 0, `"`+text+`" err="checkpoint is corrupted"`))
		if len(report.Harmless) != want || len(report.Findings) != 0 {
			t.Errorf("%q has %d harmless messages and %d failures, want %d and 0", text, len(report.Harmless), len(report.Findings), want)
		}
	}
}
