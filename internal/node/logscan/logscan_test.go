package logscan

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func scan(t testing.TB, text string) *Report {
	t.Helper()
	r, err := Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// summary has a line for the unknown error and for each finding.
func summary(r *Report) string {
	var lines []string
	if r.Unknown != nil {
		kind := r.Unknown.Entry.ID
		if r.Unknown.Unattributed {
			kind += ", of any program"
		}
		if r.Unknown.Cut {
			kind += ", cut"
		}
		lines = append(lines, kind+": "+r.Unknown.Quote)
	}
	for _, f := range r.Findings {
		line := f.Entry.Say(f.Values)
		if f.Pods != nil {
			line = strings.Join(f.Pods, " ") + ": " + line
		}
		if f.Effect == message.MayReject {
			line += " (or a resize)"
		}
		if f.Resolved {
			line += " (resolved)"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

const (
	journal = "Mar 03 09:00:00 node-a kubelet[900]: "
	systemd = "Mar 03 09:00:00 node-a systemd[1]: kubelet.service: "
	exited  = systemd + "Main process exited, code=exited, status=1/FAILURE\n"
)

func klog(level string, second int, text string) string {
	return fmt.Sprintf("%s0303 09:00:%02d.000000     900 kubelet.go:1704] %s\n", level, second, text)
}

func failedStart(second int, err string) string {
	return klog("E", second, `"Failed to start ContainerManager" err=`+strconv.Quote(err))
}

func started(second int) string { return klog("I", second, `"Starting Kubelet Plugin Manager"`) }

func inJournal(lines ...string) string { return journal + strings.Join(lines, "\n"+journal) }

func toJSON(value any) string {
	text, _ := json.Marshal(value)
	return string(text)
}

func wrapAt(width int, text string) string {
	var lines []string
	for piece := range slices.Chunk([]byte(strings.TrimSpace(text)), width) {
		lines = append(lines, string(piece))
	}
	return strings.Join(lines, "\n")
}

// forms are the ways in which the error of a failed start reaches people.
var forms = map[string]func(err string) string{
	"bare":    func(err string) string { return err },
	"klog":    func(err string) string { return failedStart(0, err) },
	"journal": func(err string) string { return journal + failedStart(0, err) + exited },
	"old klog": func(err string) string {
		return klog("F", 0, "failed to run Kubelet: "+err)
	},
	"several lines": func(err string) string {
		return journal + klog("E", 0, `"command failed" err=<`) + journal + "\t" + err + "\n" + journal + " >\n"
	},
	"JSON": func(err string) string {
		return `10.0.0.1: {"ts":1772528400000.1,"caller":"kubelet.go:1","msg":"Failed to start ContainerManager","err":` + toJSON(err) + "}"
	},
	"journal as JSON": func(err string) string { return `{"_PID":"900","MESSAGE":` + toJSON(failedStart(0, err)) + "}" },
	"journal as JSON, from systemd 239": func(err string) string {
		return `{ "__CURSOR" : "s=1;i=2", "_PID" : "900", "MESSAGE" : ` + toJSON(failedStart(0, err)) + " }"
	},
	"logrus": func(err string) string {
		return `time="2026-03-03T09:00:00Z" level=fatal msg=` + strconv.Quote("kubelet exited: "+err)
	},
	"Markdown": func(err string) string { return "It says:\r\n> ```\r\n> " + journal + failedStart(0, err) + "> ```" },
	"colours": func(err string) string {
		return journal + "\x1b[0;1;31m" + strings.TrimSpace(failedStart(0, err)) + "\x1b[0m"
	},
	"curly": func(err string) string { return strings.ReplaceAll(failedStart(0, err), `"`, "”") },
}

// Every text of the catalogue is found in every form, with its values.
func TestEveryTextInEveryForm(t *testing.T) {
	for _, topic := range message.Topics() {
		for _, entry := range topic.Entries {
			for _, text := range entry.Texts {
				values := message.Values{}
				_, names := text.Split()
				for i, name := range names {
					values[name] = fmt.Sprintf("v%d-%d,12", i, i+4)
				}
				for name, form := range effort.FewOf(2, forms) {
					err := text.Fill(values)
					if name != "bare" && isStatus(text) {
						err = "reason: " + err
					} else if name != "bare" && entry.Rank == message.Common && topic.Effect == message.Blocks {
						err = "error preparing devices for claim c: " + err
					}
					log := form(err)
					r := scan(t, log)
					found := slices.Concat(r.Findings, r.Harmless)
					if len(found) != 1 || found[0].Entry.ID != entry.ID {
						t.Errorf("%s: got %q, want only %s in\n%s", name, summary(r), entry.ID, log)
						continue
					}
					checkQuote(t, found[0], log)
					for _, value := range names {
						if got := found[0].Values[value]; value != "" && got != values[value] {
							t.Errorf("%s: %s is %q, want %q in\n%s", name, value, got, values[value], log)
						}
					}
				}
			}
		}
	}
}

const (
	reservedError = `start cpu manager error: not all reserved cpus: "0-1,16-17" are present in defaultCpuSet: "0,8-16,24-31"`
	reservedSays  = "reserved CPUs 1,17 are not in the shared pool"
	corruptError  = `could not restore state from checkpoint: checkpoint is corrupted, please drain this node and delete ` +
		`the memory manager checkpoint file "/var/lib/kubelet/memory_manager_state" before restarting Kubelet`
	corruptSays  = "the checksum of memory_manager_state does not match"
	runtimeError = `"command failed" err="failed to run Kubelet: validate service connection: no runtime answers"`
	noGPU        = "Allocate failed due to requested number of devices unavailable for example.com/gpu. Requested: 4, Available: 3, which is unexpected"
	noGPUSays    = "the pod requests 4 of example.com/gpu, and the node has 3 free"
	nilPointer   = "panic: runtime error: invalid memory address or nil pointer dereference"
	oddCPUs      = "SMT Alignment Error: requested 3 cpus not multiple cpus per core = 2"
	oddCPUsSays  = "the pod's CPU request, 3, is not a whole number of cores with 2 CPUs each"
)

func TestWrappedAnywhere(t *testing.T) {
	for err, want := range map[string]string{
		reservedError: reservedSays,
		corruptError:  corruptSays,
		"failed to parse kubelet flag: unknown flag: --container-runtime": "it does not know the flag --container-runtime",
	} {
		line := journal + failedStart(0, err)
		for width := 60; width < len(line); width++ {
			if got := summary(scan(t, wrapAt(width, line))); got != want {
				t.Errorf("got %q, want %q in\n%s", got, want, wrapAt(width, line))
			}
		}
	}
}

// A line that a pager has cut short gives less, but never other CPUs.
func TestCutAnywhere(t *testing.T) {
	line := journal + failedStart(0, reservedError)
	allowed := []string{reservedSays, "reserved CPUs are not in the shared pool", "it does not accept cpu_manager_state"}
	for end := strings.Index(line, "not all"); end < len(line); end++ {
		if got := summary(scan(t, line[:end]+">")); !slices.Contains(allowed, got) {
			t.Errorf("got %q, want one of %q in\n%s>", got, allowed, line[:end])
		}
	}
}

var texts = map[string]struct{ text, want string }{
	"each once, the newest first": {
		failedStart(1, corruptError) + klog("E", 2, `"Policy start error" err=`+strconv.Quote(reservedError)) + failedStart(3, reservedError),
		reservedSays + "\n" + corruptSays},
	"backwards": {
		failedStart(3, reservedError) + started(2) + failedStart(1, corruptError),
		reservedSays + "\n" + corruptSays + " (resolved)"},
	"Started kubelet is no start": {failedStart(1, reservedError) + klog("I", 2, `"Started kubelet"`), reservedSays},
	"amounts of memory": {
		klog("I", 1, `"Memory states for the NUMA node and resource are different" node=1 resource="memory" field="TotalMemSize" TotalMemSize1=8192 `+
			`TotalMemSize2=4096 memoryState1={"total":8192,"systemReserved":0,"allocatable":8192} memoryState2={"total":4096,"systemReserved":0,"allocatable":4096}`) +
			failedStart(1, "start memory manager error: "+string(message.MemoryDiffers)),
		"NUMA node 1 has 4 KiB less memory than memory_manager_state records"},
	"the file on the next line": {
		journal + klog("F", 0, "failed to run Kubelet: could not restore state from checkpoint: checkpoint is corrupted") +
			journal + `Please drain this node and delete the CPU manager checkpoint file "/var/lib/kubelet/cpu_manager_state" before restarting Kubelet.`,
		"the checksum of cpu_manager_state does not match"},
	"two gates": {
		failedStart(0, "[unrecognized feature gate: Foo, cannot set feature gate Bar to false, feature is locked to true]"),
		"the feature gate Bar is locked to true\nit does not know the feature gate Foo"},

	"another reason":          {journal + klog("E", 0, runtimeError) + exited, "unknown: " + runtimeError},
	"another reason, mended":  {klog("E", 0, runtimeError) + started(1), ""},
	"another reason, earlier": {klog("E", 0, runtimeError) + strings.Repeat(klog("I", 1, "x"), 20) + failedStart(2, reservedError), reservedSays},
	"another reason, later": {failedStart(0, reservedError) + strings.Repeat(klog("I", 1, "x"), 20) + klog("E", 10, runtimeError),
		"unknown: " + runtimeError + "\n" + reservedSays},
	"only systemd knows":        {journal + klog("E", 0, `"No runtime"`) + exited, "no-reason: kubelet.service: Main process exited, code=exited, status=1/FAILURE"},
	"a reason without its host": {failedStart(0, reservedError) + exited, reservedSays},
	"systemd cannot run it": {systemd + "Failed at step EXEC spawning /bin/kubelet: No such file or directory\n" + exited,
		"unknown: kubelet.service: Failed at step EXEC spawning /bin/kubelet: No such file or directory"},
	"only RKE2 knows": {`Mar 03 09:00:00 node-a rke2[7]: time="2026-03-03T09:00:00Z" level=error msg="Kubelet exited: exit status 1"`,
		"no-reason: Kubelet exited: exit status 1"},
	"k3s exits": {"Mar 03 09:00:00 node-a systemd[1]: k3s.service: Main process exited, code=exited, status=1/FAILURE", ""},
	"cut before the reason": {journal + klog("E", 0, `"Failed to start ContainerManager" err="start c>`) + exited,
		`unknown, cut: "Failed to start ContainerManager" err="start c>`},
	"a panic elsewhere": {inJournal(nilPointer, "goroutine 7 [running]:", "k8s.io/kubernetes/pkg/kubelet/stats.(*Provider).List(...)"),
		"unknown: " + nilPointer + " goroutine 7 [running]: k8s.io/kubernetes/pkg/kubelet/stats.(*Provider).List(...)"},
	"a panic of the memory manager": {inJournal(nilPointer, "goroutine 7 [running]:", "k8s.io/kubernetes/pkg/kubelet/cm/memorymanager.(*staticPolicy).Start()"),
		"the memory manager crashed"},
	"a warning of OpenShift": {journal + klog("W", 0, "unrecognized feature gate: NewOLM"), ""},
	"a gate of some program": {klog("E", 0, `"command failed" err="unrecognized feature gate: Foo"`),
		`unknown, of any program: "command failed" err="unrecognized feature gate: Foo"`},
	"a flag of some program":    {"Error: unknown flag: --kubelet-https", "unknown, of any program: Error: unknown flag: --kubelet-https"},
	"a flag with a value":       {"Error: failed to parse kubelet flag: unknown shorthand flag: 't' in -token=abc", "it does not know the flag -token"},
	"a container named manager": {klog("E", 0, `failed to start container "manager": unknown flag: --x`), ""},
	"a container's last words": {"Name:  web\nNamespace:  lab\n    Message:  Error: unknown flag: --x\nEvents:\n" +
		`  Warning  Unhealthy  5s  kubelet  Liveness probe failed: unknown command "check"`, ""},
	"a checkpoint of some program":   {"2026-03-03 09:00:00 ERROR unable to restore from checkpoint: no such file", ""},
	"the state of some program":      {"2026-03-03 09:00:00 ERROR Could not restore state from checkpoint 42: allocate failed due to OOM", ""},
	"a command that the kubelet ran": {journal + klog("E", 0, `"ExecSync failed" err="command failed"`), ""},
	"a kubeconfig without a kind": {klog("F", 0, "failed to run Kubelet: Object 'Kind' is missing in 'a: b'"),
		"unknown: failed to run Kubelet: Object 'Kind' is missing in 'a: b'"},
	"words before a line":       {"my log says: " + klog("E", 0, `"Policy start error" err=`+strconv.Quote(reservedError)), reservedSays},
	"syslog of another program": {"Mar 03 09:00:00 node-a agent: " + klog("E", 0, reservedError), ""},
	"a status as a word":        {klog("I", 0, `Evicting pods with reasons [OutOfcpu UnexpectedAdmissionError]`), ""},
	"the checksum from 1.37":    {failedStart(0, strings.Replace(corruptError, ": ", ": could not load v3 checkpoint: ", 1)), corruptSays},
	"an unknown field of a claim": {klog("E", 0, `"Failed to prepare dynamic resources" err="strict decoding error: unknown field \"x\"" pod="lab/a"`),
		`lab/a: a claim could not be prepared: strict decoding error: unknown field "x`},
	"a client of the pod resources API": {klog("E", 0, `"Unable to get container claim info state" err="unable to get information for ResourceClaim c"`), ""},
	"an empty journal":                  {"-- No entries --\n", ""},
	"pods of all namespaces":            {"NAMESPACE  NAME  READY  STATUS\nlab  web  1/1  Running", ""},

	"a start two days earlier": {failedStart(0, corruptError) + strings.Replace(started(1), "I0303", "I0301", 1), corruptSays},
	"a start in the new year": {strings.Replace(failedStart(5, corruptError), "E0303", "E1231", 1) + strings.Replace(started(1), "I0303", "I0101", 1),
		corruptSays + " (resolved)"},
	"a start of some year": {strings.Replace(started(1), "I0303", "I1003", 1) + failedStart(0, corruptError), corruptSays},
	"a start of last year": {"2025-03-03T09:00:01+0000 node-a kubelet[9]: " + started(1) + "2026-03-03T09:00:00+0000 node-a kubelet[9]: " +
		failedStart(0, corruptError), corruptSays},
	"a start without a time":        {corruptError + "\n" + started(1), corruptSays},
	"a start on another host":       {journal + failedStart(0, corruptError) + strings.Replace(journal, "node-a", "node-b", 1) + started(1), corruptSays},
	"a start behind another prefix": {"10.0.0.1: " + failedStart(0, corruptError) + "10.0.0.2: " + started(1), corruptSays},
	"a start in JSON, backwards": {`{"ts":1772628401000.5,"msg":"Failed to start ContainerManager","err":` + toJSON(corruptError) + "}\n" +
		`{"ts":1772528401000.5,"msg":"Starting Kubelet Plugin Manager","v":0}`, corruptSays},
	"a pod that has started again": {klog("E", 0, `"Failed to prepare dynamic resources" err="DRA driver d is not registered" pod="lab/a"`) +
		klog("I", 2, `"SyncLoop (PLEG): event for pod" pod="lab/a" event={"ID":"1","Type":"ContainerStarted"}`),
		"lab/a: DRA driver d is not registered with the kubelet (resolved)"},
	"a pod with a later event": {"Name:  a\nNamespace:  lab\n      NAME:  x\n      namespace:  y\nEvents:\n" +
		"  Warning  FailedPrepareDynamicResources  9m  kubelet  DRA driver d is not registered\n  Normal  Started  7m  kubelet  Container started",
		"lab/a: DRA driver d is not registered with the kubelet (resolved)"},
	"another program": {"Mar 03 09:00:00 node-a kube-proxy[7]: " + klog("E", 0, `"command failed" err="unknown flag: --x"`), ""},

	"healthy": {
		klog("I", 0, `FLAG: --cpu-manager-policy-options="">`) +
			klog("E", 0, `"Failed to read data from checkpoint" err="checkpoint is not found" checkpoint="kubelet_internal_checkpoint"`) +
			klog("E", 0, `"Error syncing pod, skipping" err="hook failed: unknown flag: --x; out of memory; java.lang.OutOfMemoryError"`) + started(1),
		""},

	"describe": {`Name:             train-0
Namespace:        lab
Status:           Failed
Reason:           UnexpectedAdmissionError
Message:          Pod was rejected: ` + noGPU + `
Volumes:
  data:
    Name:      settings
Events:
  Type     Reason                    Age   From     Message
  Warning  UnexpectedAdmissionError  10s   kubelet  ` + noGPU, "lab/train-0: " + noGPUSays},
	"events by age": {`NAMESPACE  LAST SEEN  TYPE     REASON                    OBJECT    MESSAGE
lab        2m5s       Warning  SMTAlignmentError         pod/db-0  ` + oddCPUs + `
lab        3h         Warning  UnexpectedAdmissionError  pod/a     ` + noGPU + `
prod       59m        Warning  UnexpectedAdmissionError  pod/b     ` + noGPU,
		"lab/db-0: " + oddCPUsSays + "\nlab/a prod/b: " + noGPUSays},
	"events as YAML": {`- involvedObject:
    kind: Pod
    name: db-0
    namespace: lab
  message: 'SMT Alignment Error: requested 3 cpus not multiple cpus
    per core = 2'
  metadata:
    name: db-0.1865c0f2a3b4c5d6
    namespace: lab
  reason: SMTAlignmentError`, "lab/db-0: " + oddCPUsSays},
	"pods": {"NAME   READY   STATUS                    RESTARTS   AGE\nweb    1/1     Running   0   2d\ndb-0   0/1     Topology Affinity Error   0   4s",
		"db-0: the pod's CPUs, memory and devices are not free on the same NUMA nodes"},
	"rejection in the log": {
		klog("I", 0, `"Pod admission denied" pod="lab/db-0" reason="OutOfcpu" message="Node didn't have enough resource: cpu, requested: 500, used: 1900, capacity: 2000" operation="add"`),
		"lab/db-0: the pod requests 500m of cpu, and the node has 100m of 2000m left"},
	"a driver that was late": {
		klog("E", 0, `"Failed to prepare dynamic resources" err="DRA driver a.example.com is not registered" pod="lab/a"`) +
			klog("E", 1, `"Failed to prepare dynamic resources" err="DRA driver b.example.com is not registered" pod="lab/b"`) +
			klog("I", 2, `"Observed pod startup duration" pod="lab/a"`),
		"lab/b: DRA driver b.example.com is not registered with the kubelet\nlab/a: DRA driver a.example.com is not registered with the kubelet (resolved)"},
	"a plugin's error": {"Warning  UnexpectedAdmissionError  10s  kubelet  Allocate failed due to rpc error: code = Unavailable desc = EOF, which is unexpected",
		"a call to the pod's device plugin failed: code = Unavailable desc = EOF"},
	"a driver's error within the kubelet's": {
		klog("E", 0, `"Failed to prepare dynamic resources" err="NodePrepareResources failed for claim lab/gpu: unable to get checkpoint: checkpoint is corrupted" pod="lab/train"`),
		"lab/train: the checksum of the DRA driver's own checkpoint does not match"},
}

func TestTexts(t *testing.T) {
	for name, c := range texts {
		r := scan(t, c.text)
		if got := summary(r); got != c.want || !r.IsLog {
			t.Errorf("%s: a log: %v, with\n%s\nwant a log with\n%s", name, r.IsLog, got, c.want)
		}
	}
}

func TestOtherTextIsNoLog(t *testing.T) {
	for _, text := range []string{"", "hello", `{"a":1}`, "Error: no such file",
		"kind: KubeletConfiguration\ncpuManagerPolicyOptions:\n  full-pcpus-only: \"true\"\n..."} {
		if r := scan(t, text); r.IsLog {
			t.Errorf("%q: got a log with %q, want none", text, summary(r))
		}
	}
}

func TestLimits(t *testing.T) {
	text := failedStart(0, reservedError) + strings.Repeat("x", 3*maxLine) + "\n"
	for i := range 2 * maxFindings {
		text += klog("I", 1, fmt.Sprintf(`pod="a/p%d" DRA driver d%d is not registered`, i, i))
		text += klog("I", 1, fmt.Sprintf(`pod="a/p%d" %s`, i, oddCPUs))
	}
	r := scan(t, text)
	if len(r.Findings) != maxFindings || !r.Dropped || r.Lines != 2+4*maxFindings {
		t.Fatalf("got %d findings in %d lines, dropped %v; want %d in %d, and some dropped", len(r.Findings), r.Lines, r.Dropped, maxFindings, 2+4*maxFindings)
	}
	if newest := r.Findings[0]; len(newest.Pods) != maxPods || newest.Count != 2*maxFindings {
		t.Errorf("got %d pods and %d times, want %d and %d", len(newest.Pods), newest.Count, maxPods, 2*maxFindings)
	}
	if !strings.HasSuffix(summary(r), reservedSays) {
		t.Errorf("want the failed start to be kept, got\n%s", summary(r))
	}
}

func TestReadError(t *testing.T) {
	broken := errors.New("broken")
	if _, err := Read(io.MultiReader(strings.NewReader("a\n"), iotest.ErrReader(broken))); err != broken {
		t.Errorf("got %v, want %v", err, broken)
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range texts {
		f.Add(c.text)
	}
	for _, c := range denials {
		f.Add(c.text)
	}
	for _, c := range pastes {
		f.Add(c.text)
	}
	for _, c := range reasons {
		f.Add(c.text)
	}
	for _, form := range forms {
		f.Add(form(reservedError))
	}
	f.Fuzz(func(t *testing.T, text string) {
		r := scan(t, text)
		bytewise, _ := Read(iotest.OneByteReader(strings.NewReader(text)))
		if got, want := summary(bytewise), summary(r); got != want {
			t.Errorf("read by bytes: %q, want %q", got, want)
		}
		for _, found := range r.Findings {
			if found.Count < 1 || found.Newest.Line < 1 || found.Newest.Line > r.Lines || !r.IsLog {
				t.Errorf("%+v, want it to be in the %d lines of a log", found, r.Lines)
			}
		}
	})
}

// A repeater is an endless log. It notes the largest heap while it is read.
type repeater struct {
	bytes.Reader
	text    []byte
	maxHeap uint64
}

func (r *repeater) Read(p []byte) (int, error) {
	if r.Len() == 0 {
		r.Reset(r.text)
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		r.maxHeap = max(r.maxHeap, stats.HeapInuse)
	}
	return r.Reader.Read(p)
}

// Speed and heap should be the same for both sizes.
func BenchmarkRead(b *testing.B) {
	ordinary := journal + klog("I", 1, `"SyncLoop (PLEG): event for pod" pod="lab/web-0" event={"ID":"0849ff46-e4b9-5f36","Type":"ContainerStarted"}`)
	for name, text := range map[string]string{
		"journal":  strings.Repeat(ordinary, 500) + journal + failedStart(2, reservedError),
		"failures": journal + failedStart(2, reservedError),
		"one line": "not all reserved cpus ",
	} {
		for _, megabytes := range []int64{10, 100} {
			b.Run(fmt.Sprintf("%s/%dMB", name, megabytes), func(b *testing.B) {
				log := &repeater{text: bytes.Repeat([]byte(text), 1<<20/len(text))}
				b.SetBytes(megabytes * 1e6)
				for b.Loop() {
					if _, err := Read(io.LimitReader(log, megabytes*1e6)); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(log.maxHeap)/1e6, "heap-MB")
			})
		}
	}
}
