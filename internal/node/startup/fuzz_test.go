package startup_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// FuzzParseConfig: any text is decided on, and what is refused starts nowhere.
func FuzzParseConfig(f *testing.F) {
	for _, r := range effort.Some(readRecorded(f, filepath.Join(recordings, "cases.jsonl.gz"))[:100]) {
		f.Add([]byte(r.Config))
	}
	for _, s := range []string{"", "null", "[]", "{", `{"evictionHard":null}`, `{"evictionHard":{}} x`, `{"featureGates":{"MemoryManager":false}}`,
		`{"reservedMemory":[null,{"numaNode":1e9,"limits":{"memory":"1Gi"}}]}`, `{"reservedSystemCPUs":"0-999999999999"}`, `{"cpuManagerPolicy":1}`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, doc []byte) {
		c := configOfFile(doc)
		answers, fault := startup.Start(startup.Input{Config: c, Machine: machine.Machine{CPUs: 2, Sockets: 1,
			Nodes: []machine.Node{{Memory: 1 << 30, Cores: []machine.Core{{Threads: []int{0}}, {Threads: []int{1}}}}}}})
		if fault != nil {
			t.Fatal(fault)
		}
		for _, a := range answers {
			sound(t, a)
			loaded := c.In(a.Release)
			if !loaded.Unreadable {
				continue
			}
			refusal := loaded.Refusals[0].Lines[0]
			if a.Starts || a.Stage != startup.StageConfig {
				t.Errorf("refused (%s), and yet %s goes on to %s", refusal, a.Release, a.Stage)
			}
			if strings.Contains(refusal, "\n") {
				t.Errorf("%q is not one line", refusal)
			}
		}
	})
}

// FuzzStart: any machine, configuration and files are decided on.
func FuzzStart(f *testing.F) {
	for i, r := range readRecorded(f, filepath.Join(recordings, "cases.jsonl.gz")) {
		if i%(5*effort.Every(1)) == 0 {
			f.Add([]byte(r.Machine), []byte(r.Config), []byte(r.Content["*"]), r.Kind == kubelet.CPU, r.Gates != "")
		}
	}
	f.Fuzz(func(t *testing.T, description, configuration, file []byte, cpu, gates bool) {
		m, err := machine.Parse(description)
		if err != nil || len(file) > 1<<16 {
			return
		}
		q := startup.Input{Machine: m, Files: startup.Files{}, Gates: map[string]bool{}}
		q.Config = configOfFile(configuration)
		if q.Only = kubelet.Memory; cpu {
			q.Only = kubelet.CPU
		}
		for _, name := range []string{startup.CPUManagerState, startup.MemoryManagerState, startup.AllocatedPods} {
			if len(file) > 0 {
				q.Files[name] = file
			}
		}
		for _, gate := range []string{"CPUManagerPolicyAlphaOptions", "PodLevelResourceManagers"} {
			q.Gates[gate] = gates
		}
		answers, err := startup.Start(q)
		if err != nil {
			t.Fatal(err) // what machine.Parse takes is not too large
		}
		for _, a := range answers {
			sound(t, a)
		}
		q.Only = ""
		all, err := startup.Start(q)
		if err != nil || len(all) != len(answers) {
			t.Fatalf("%d answers, %v", len(all), err)
		}
		for i, a := range all {
			if sound(t, a); a.Starts && !answers[i].Starts && answers[i].Stage != startup.StageDisabled {
				t.Errorf("%s starts as a whole, but not %s alone", a.Release, q.Only)
			}
		}
	})
}

// sound holds an answer against itself.
func sound(t *testing.T, a startup.Result) {
	t.Helper()
	fails := slices.ContainsFunc(a.Steps, func(s startup.Step) bool { return !s.OK })
	switch {
	case a.Undecided != "":
		if a.Starts || a.Error != "" {
			t.Errorf("undecided (%s), yet %+v", a.Undecided, a)
		}
	case a.Starts == (a.Error != ""), a.Starts == fails, a.Stage == "":
		t.Errorf("starts %t at %q with %q, steps fail %t", a.Starts, a.Stage, a.Error, fails)
	case a.Random != (len(a.Possible) > 1), a.Random && !slices.Contains(a.Possible, a.Error):
		t.Errorf("random %t, %q of %q", a.Random, a.Error, a.Possible)
	}
	if strings.HasPrefix(a.Prefix+a.Error, "panic: ") != a.Panics {
		t.Errorf("panics %t with %q", a.Panics, a.Error)
	}
}
