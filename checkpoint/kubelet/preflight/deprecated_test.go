package preflight

import (
	"encoding/json"
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// question has a file that was written on 16 CPUs.
func question(t *testing.T, cpus string) Question {
	t.Helper()
	machine, err1 := ParseMachine([]byte(`{"coresPerNuma": ` + cpus + `, "memoryPerNuma": [33554432000]}`))
	c, err2 := ParseConfig([]byte(`{"cpuManagerPolicy": "static", "reservedSystemCPUs": "0"}`))
	file, err3 := os.ReadFile(sampleNode + "/var/lib/kubelet/cpu_manager_state")
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	return Question{Releases: []string{"1.37"}, Machine: machine, Config: c, Files: Files{CPUManagerState: file}}
}

func start(t *testing.T, q Question) []Answer {
	t.Helper()
	answers, err := Start(q)
	if err != nil {
		t.Fatal(err)
	}
	return answers
}

// copyFields would skip a field that the engine has renamed.
func TestEveryFieldIsForwarded(t *testing.T) {
	for ours, theirs := range map[reflect.Type]reflect.Type{
		reflect.TypeFor[Config]():   reflect.TypeFor[config.Config](),
		reflect.TypeFor[Question](): reflect.TypeFor[startup.Input](),
		reflect.TypeFor[Answer]():   reflect.TypeFor[startup.Result](),
	} {
		for f := range ours.Fields() {
			if to, _ := theirs.FieldByName(f.Name); f.IsExported() && f.Name != "Config" && to.Type != f.Type {
				t.Errorf("%s has no %s %s", theirs, f.Name, f.Type)
			}
		}
	}
}

func TestStartAndExplain(t *testing.T) {
	q := question(t, "16")
	good := start(t, q)
	if !good[0].Starts {
		t.Fatal(good[0].Error)
	}
	for _, u := range []Unknown{{Config: "/config.yaml"}, {Files: map[string]string{MemoryManagerState: "denied"}}} {
		for _, a := range u.Limit(append(good, Answer{Starts: true})) {
			if a.Starts || a.Undecided == "" {
				t.Errorf("with %v: %+v", u, a)
			}
		}
	}
	q.Config.CPUManagerPolicy = "none"
	if r := Explain(q, start(t, q), Circumstances{}); len(r.Advice) != 1 || r.Findings[0].Code != "policy-changed" || len(r.Advice[0].Lost) != 3 {
		t.Errorf("after an edit of the parsed configuration: %+v", r)
	}
	q.Config = Broken("no configuration", true)
	if a := start(t, q)[0]; a.Starts || a.Error != "no configuration" {
		t.Errorf("broken: %+v", a)
	}
	if cause := start(t, question(t, "18"))[0].Cause(); !strings.Contains(cause, "0-17") {
		t.Errorf("the cause of new CPUs is %q", cause)
	}
}

func TestAdopt(t *testing.T) {
	file := func(q *Question, name string, content any) {
		var err error
		if q.Files[name], err = kubelet.Encode(content, "1.37", nil); err != nil {
			t.Fatal(err)
		}
	}
	strict := func(q *Question) {
		q.Config.CPUManagerPolicyOptions = map[string]string{"strict-cpu-reservation": "true"}
	}
	reserve := func(q *Question, memory string) {
		q.Config.MemoryManagerPolicy, q.Config.EvictionHard, q.Config.SystemReserved = "Static", map[string]string{}, map[string]string{"memory": memory}
		q.Config.ReservedMemory = []MemoryReservation{{Limits: map[string]string{"memory": memory}}}
	}
	memory := func(q *Question) { reserve(q, "1Gi"); file(q, MemoryManagerState, start(t, *q)[0].Memory) }
	same := func(*Question) {}
	for name, c := range map[string]struct {
		cpus, file string
		change     func(*Question)
		want       string // "": refused
	}{
		"unchanged":          {"16", CPUManagerState, same, ""},
		"new CPUs":           {"18", CPUManagerState, same, AdoptCPUs},
		"shared CPUs gone":   {"14", CPUManagerState, same, ""},
		"assigned CPUs gone": {"12", CPUManagerState, same, ""},
		"strict turned on":   {"16", CPUManagerState, strict, ""},
		"policy turned on":   {"16", CPUManagerState, func(q *Question) { file(q, CPUManagerState, &kubelet.CPUState{PolicyName: "none"}) }, AdoptPolicy},
		"policy turned off":  {"16", CPUManagerState, func(q *Question) { q.Config.CPUManagerPolicy = "none" }, ""},
		"reserved moved": {"16", CPUManagerState, func(q *Question) {
			strict(q)
			file(q, CPUManagerState, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0,2-15"})
		}, AdoptReserved},
		"reserved grown": {"16", CPUManagerState, func(q *Question) {
			strict(q)
			q.Config.ReservedSystemCPUs = "0-1"
			file(q, CPUManagerState, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "1-15"})
		}, AdoptReserved},
		"a pod that only the memory file names": {"18", CPUManagerState, func(q *Question) {
			file(q, MemoryManagerState, &kubelet.MemoryState{PolicyName: "Static", Entries: kubelet.ContainerMemory{"p": {"c": {{NUMAAffinity: []int{0}, Type: "memory", Size: 1}}}}})
		}, ""},
		"less memory":       {"16", MemoryManagerState, func(q *Question) { memory(q); q.Machine.Nodes[0].Memory -= 4096 }, AdoptMemory},
		"other reservation": {"16", MemoryManagerState, func(q *Question) { memory(q); reserve(q, "2Gi") }, ""},
	} {
		q := question(t, c.cpus)
		c.change(&q)
		a, err := Adopt(q, c.file)
		if _, refused := errors.AsType[*NotAdoptedError](err); a.Change != c.want || refused != (c.want == "") {
			t.Errorf("%s: got change %q and error %v; want change %q, and a refusal only if that is empty", name, a.Change, err, c.want)
		}
		if q.Files[c.file] = a.Bytes; err == nil && !start(t, q)[0].Starts {
			t.Errorf("%s: the kubelet refuses %s", name, a.Bytes)
		}
	}
}

func TestExplainIsCareful(t *testing.T) {
	advice := func(q Question, c Circumstances) Advice {
		t.Helper()
		r := Explain(q, start(t, q), c)
		if len(r.Advice) == 0 || len(r.Advice[0].Instead) == 0 {
			t.Fatalf("no alternative: %+v", r)
		}
		return r.Advice[0]
	}
	put := func(q Question, name string, content any) {
		var err error
		if q.Files[name], err = kubelet.Encode(content, "1.37", nil); err != nil {
			t.Fatal(err)
		}
	}
	q := question(t, "18")
	put(q, CPUManagerState, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0-15"})
	if a := advice(q, Circumstances{Dir: "/host/var/lib/kubelet"}); a.Drain || !strings.Contains(a.Tool, " --root /host ") {
		t.Errorf("an idle node: %+v", a)
	}
	var whole kubelet.ResourceList
	if err := json.Unmarshal([]byte(`{"cpu": "4", "memory": "1Gi"}`), &whole); err != nil {
		t.Fatal(err)
	}
	put(q, AllocatedPods, &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{
		"p": {ContainerResources: map[string]kubelet.Requirements{"c": {Requests: whole, Limits: whole}}}}})
	if a := advice(q, Circumstances{}); !a.Drain || !strings.HasPrefix(a.Instead[len(a.Instead)-1], "drain") {
		t.Errorf("a pod that only another file names: %+v", a)
	}

	q = question(t, "16")
	put(q, MemoryManagerState, &kubelet.MemoryState{PolicyName: "Static"})
	if a := advice(q, Circumstances{}); !a.Drain || a.File != MemoryManagerState {
		t.Errorf("pods with CPUs, but without memory: %+v", a)
	}

	q = question(t, "16")
	put(q, CPUManagerState, &kubelet.CPUState{PolicyName: "static", DefaultCPUSet: "0,2-6,8-15", Entries: map[string]map[string]string{"p": {"c": "1"}}})
	if a := advice(q, Circumstances{}); a.Tool != "" || !strings.Contains(a.Do, "--allow-loss") {
		t.Errorf("a CPU that a pod may have: %+v", a)
	}
}

func TestWithoutConfig(t *testing.T) {
	q := question(t, "16")
	if r := Explain(q, start(t, q), Circumstances{Unknown: Unknown{Config: "/c.yaml"}}); len(r.Findings) != 1 || r.Findings[0].Hint == "" {
		t.Errorf("no hint: %+v", r)
	}
	var err error
	if q.Config, err = ParseConfig([]byte("null")); err == nil || start(t, q)[0].Stage != StageConfig {
		t.Errorf("null is a configuration: %v", err)
	}
}

func TestKnowsGate(t *testing.T) {
	const gate = "PodLevelResourceManagers"
	if KnowsGate("1.35", gate) || !KnowsGate("1.36", gate) || KnowsGate("1.36", "NoSuchGate") {
		t.Errorf("want %s known from 1.36 on, and no gate that does not exist", gate)
	}
}

func TestRanges(t *testing.T) {
	if got, want := Ranges([]string{"1.32", "1.33", "1.34", "1.36"}), []string{"1.32–1.34", "1.36"}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShellWord(t *testing.T) {
	for text, want := range map[string]string{"/var/lib/kubelet": "/var/lib/kubelet", "a b": "'a b'", "$HOME": "'$HOME'"} {
		if got := ShellWord(text); got != want {
			t.Errorf("%q becomes %s, want %s", text, got, want)
		}
	}
}

func TestParseConfigNeedsOnlyOneReleaseThatDecodes(t *testing.T) {
	q := question(t, "8")
	var err error
	q.Config, err = ParseConfig([]byte(`{"cpuManagerPolicy": "static", "reservedSystemCPUs": "0", "serverCertificateKeyAlgorithm": 1}`))
	if err != nil || q.Config.CPUManagerPolicy != "static" {
		t.Errorf("got %+v and %v, want the settings that 1.37 reads", q.Config, err)
	}
	q.Releases, q.Files, q.Lenient = []string{"1.37", "1.38"}, nil, true
	if answers := start(t, q); !answers[0].Starts || answers[1].Starts {
		t.Errorf("got %+v, want that only 1.37 starts, which ignores the new field", answers)
	}
	const want = "kubelet configuration: json: cannot unmarshal number into Go struct field KubeletConfiguration.cpuManagerPolicy of type string"
	if _, err := ParseConfig([]byte(`{"cpuManagerPolicy": 1}`)); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
