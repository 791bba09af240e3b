package config

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

const head = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"

func TestWords(t *testing.T) {
	for line, want := range map[string][]string{
		"":                       nil,
		"a \\\n b\\\nc \\\r\n":   {"a", "bc"},
		"\"a\\\nb\" 'c\\\nd'":    {"ab", "c\\\nd"},
		" a  b\tc\n":             {"a", "b", "c"},
		`a"b c"d 'e f' ""`:       {"ab cd", "e f", ""},
		`a\ b "\"\x\\" '\'`:      {"a b", `"\x\`, `\`},
		`--a=$HOME --b="$(ls)"`:  {"--a=$HOME", "--b=$(ls)"},
		"Zürich --größe='1 Mi' ": {"Zürich", "--größe=1 Mi"},
	} {
		got, err := SplitShellWords(line)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q %v, want %q", line, got, err, want)
		}
	}
	for line, want := range map[string]string{`a "b`: "a quote is not closed", `a\`: "the line ends with a backslash",
		strings.Repeat(" ", maxLine+1): "the command line has 131073 bytes, but the limit is 131072"} {
		if _, err := ParseLine(line); err == nil || err.Error() != want {
			t.Errorf("ParseLine(%.20q): got error %v, want %q", line, err, want)
		}
	}
}

// The paths are those of a kubelet that takes the line; if none does, those before
// the flag that the newest refuses.
func TestPaths(t *testing.T) {
	for line, want := range map[string]Line{
		"":                             {},
		"/usr/bin/kubelet --config=/c": {Config: "/c"},
		`--root_dir /data --config-dir "/d d" -v=2 --pod-infra-container-image x --config /c`: {Config: "/c", DropInDir: "/d d", RootDir: "/data"},
		"--config /a --nope --config /b": {Config: "/b"},
		"--root-dir=":                    {RootDir: "."},
	} {
		got, err := ParseLine(line)
		if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(Line{})); err != nil || diff != "" {
			t.Errorf("ParseLine(%s): error %v; line (-want +got):\n%s", line, err, diff)
		}
	}
}

func TestChange(t *testing.T) {
	line, err := ParseLine("--cpu-manager-policy none --system-reserved cpu=1,memory=1Gi")
	if err != nil {
		t.Fatal(err)
	}
	s := Source{Line: line, Main: &File{"c", []byte(head + "kubeReserved: {cpu: '1'}"), ""}}
	before := s
	for _, setting := range []string{"cpuManagerPolicy=static", "reservedSystemCPUs=0", "systemReserved.cpu=2", "evictionHard.memory.available=1Gi", "featureGates.AllAlpha=false",
		"cpuManagerPolicyOptions.full-pcpus-only=true", `reservedMemory=[{"numaNode":1}]`, "kubeReserved=null", "memory-manager-policy=Static", "failCgroupV1=false",
		"authentication.anonymous.enabled=false", "maxPods=7", "logging.verbosity=3"} {
		if err := s.Change(setting, []string{"1.37"}); err != nil {
			t.Errorf("Change(%s): got %v, want no error", setting, err)
		}
	}
	got, want := s.Config().In("1.37"), before.Config().In("1.37")
	want.CPUManagerPolicy, want.ReservedSystemCPUs, want.MemoryManagerPolicy = "static", "0", "Static"
	want.SystemReserved, want.KubeReserved = map[string]string{"cpu": "2", "memory": "1Gi"}, nil
	want.EvictionHard = map[string]string{"memory.available": "1Gi"} // as in a file, it replaces all defaults
	want.FeatureGates, want.CPUManagerPolicyOptions = map[string]bool{"AllAlpha": false}, map[string]string{"full-pcpus-only": "true"}
	want.MaxPods = 7
	want.ReservedMemory, want.FailCgroupV1 = []MemoryReservation{{NUMANode: 1}}, new(false)
	if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(Config{})); diff != "" {
		t.Error(diff)
	}
	for setting, want := range map[string]string{
		"=1":                             "the field has no name",
		"reservedMemory=[":               `"[" is not JSON`,
		"featureGates.A=x":               `"x" is neither true nor false`,
		"reservedSystemCPU=77":           `the kubelet has no field or flag "reservedSystemCPU"; the closest name is reservedSystemCPUs`,
		"cpu-manager-polcy=none":         `the kubelet has no field or flag "cpu-manager-polcy"; the closest name is cpu-manager-policy`,
		"evictionHrd.memory.available=1": `the kubelet has no field or flag "evictionHrd"; the closest name is evictionHard`,
		"memorySwap.swapBehaviour=x":     `the kubelet has no field or flag "memorySwap.swapBehaviour"; the closest name is memorySwap.swapBehavior`,
		"boot-id-file=x":                 `the kubelet has no field or flag "boot-id-file"`,
		"=":                              "the field has no name",
	} {
		if err := s.Change(setting, []string{"1.37"}); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", setting, err, want)
		}
	}
}

func TestRemovedThresholdGetsItsDefault(t *testing.T) {
	const (
		whole, key = "evictionHard=null", "evictionHard.memory.available=null"
		memory     = "evictionHard: {memory.available: 1Gi}"
		both       = "evictionHard: {memory.available: 1Gi, nodefs.available: 5%}"
	)
	for _, tt := range []struct{ flags, main, dropIn, setting, want string }{
		{"", memory, "", whole, "100Mi"},
		{"", memory, "", key, "100Mi"},
		{"", both, "", key, ""},
		{"", memory, both, whole, "100Mi"},
		{"", "", both, key, "100Mi"},
		{"", both, memory, key, ""},
		{"--eviction-hard=memory.available<1Gi", both, "", whole, "100Mi"},
		{"--eviction-hard=memory.available<1Gi", "", "", key, "100Mi"},
		{"--eviction-hard=memory.available<1Gi,nodefs.available<5%", "", "", key, ""},
	} {
		line, err := ParseLine(tt.flags)
		s := Source{Line: line, Main: &File{Name: "c", Bytes: []byte(head + tt.main)},
			Dir: &File{Name: "d"}, DropIns: []File{{Name: "d/1.conf", Bytes: []byte(head + tt.dropIn)}}}
		if err := errors.Join(err, s.Change(tt.setting, nil)); err != nil {
			t.Fatal(err)
		}
		for _, release := range []string{"1.31", "1.37"} {
			if got := s.Config().In(release).EvictionHard["memory.available"]; got != tt.want {
				t.Errorf("%+v: kubelet %s has the threshold %q", tt, release, got)
			}
		}
	}
}

// A kubelet refuses these too. Its words are used unless they would be very long.
func TestBounds(t *testing.T) {
	bomb := "a: &a [x,x,x,x,x,x,x,x,x,x]\n"
	for c := 'b'; c < 'k'; c++ {
		p := string(c - 1)
		bomb += string(c) + ": &" + string(c) + " [*" + strings.TrimSuffix(strings.Repeat(p+",*", 10), ",*") + "]\n"
	}
	for text, want := range map[string]string{
		bomb:                               "yaml: document contains excessive aliasing",
		"a: " + strings.Repeat("x", 99999): "Object 'Kind' is missing in 'a: " + strings.Repeat("x", 16<<10-3) + "…'",
	} {
		c := Source{Main: &File{"c", []byte(text), ""}}.Config().In(NewestRelease())
		if r := c.Refusals; !c.Unreadable || len(r) != 1 || !strings.HasSuffix(r[0].Lines[0], want) || r[0].Own == strings.HasPrefix(want, "yaml") {
			t.Errorf("%.20q: got %+v, want one refusal that ends in %q", text, r, want)
		}
	}
}

// FuzzConfig: whatever is given, there is a configuration or a reason.
func FuzzConfig(f *testing.F) {
	f.Add(head+"cpuManagerPolicy: static", head+"systemReserved: {cpu: null}", "--reserved-memory 0:memory=1Gi --x")
	f.Add("a: &a [1]\nb: [*a, *a]", "", "--feature-gates=A=true '")
	f.Add(`{"a":1,"a":2}`, "{}", "--eviction-hard memory.available<5%")
	f.Add(head+"reservedMemory: [{limits: {memory: 1e999999999}}]", head+"ReservedMemory: [null, {limits: []}]", "--config-dir /d -v=4 --kube-reserved=a=b")
	f.Fuzz(func(t *testing.T, main, dropIn, text string) {
		line, err := ParseLine(text)
		if err != nil {
			return
		}
		c := Source{Line: line, Main: &File{"c", []byte(main), ""}, Dir: &File{Name: "d"}, DropIns: []File{{"d/x.conf", []byte(dropIn), ""}}}.Config()
		for _, release := range []string{"1.29", "1.32", "1.37"} {
			c := c.In(release)
			for _, r := range c.Refusals {
				if len(r.Lines) == 0 || len(r.Faults) == 0 || r.Lines[0] == "" {
					t.Errorf("%s: got %+v, want a refusal with a line and a fault", release, r)
				}
			}
			if (c.Unreadable && len(c.Refusals) == 0) || (!c.Unreadable && c.EvictionHard == nil) {
				t.Errorf("%s: got %+v, want a refusal if it is unreadable, and else eviction thresholds", release, c)
			}
		}
	})
}
