package config

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestEveryRowHasAClass(t *testing.T) {
	tables := map[string]string{"flags.txt": flagText, "fields.txt": fieldText, "feature_gates.txt": gateText, "rejections.txt": rejectionText}
	for file, text := range tables {
		for words := range tableRows(text) {
			if class := Class(words[1]); class != Modelled && class != Unrelated && class.Risk() == "" {
				t.Errorf("%s: %s has the class %q, want one of those in classes.go", file, words[0], class)
			}
		}
	}
}

func TestClassesAgree(t *testing.T) {
	plain := strings.NewReplacer("-", "", ".", "")
	var decoded []string
	for f := range reflect.TypeFor[Config]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		decoded = append(decoded, name)
	}
	for _, f := range fieldTable() {
		top, _, _ := strings.Cut(f.name, ".")
		if f.class == Modelled && !slices.Contains(decoded, top) {
			t.Errorf("%s is called modelled, want Config to have it", f.name)
		}
		for _, parent := range fieldTable() {
			if strings.HasPrefix(f.name, parent.name+".") && f.class.Risk() != "" && parent.class.Risk() == "" {
				t.Errorf("%s is %s, want a risk like %s, which it can set", parent.name, parent.class, f.name)
			}
		}
		for _, flag := range flagTable() {
			sameName := strings.EqualFold(plain.Replace(flag.name), plain.Replace(f.name))
			if (flag.field == f.name || sameName) && flag.class != f.class {
				t.Errorf("--%s is %s, want %s like its field", flag.name, flag.class, f.class)
			}
			if sameName && f.class == Modelled && flag.field != f.name {
				t.Errorf("--%s is called modelled, want it to set %s", flag.name, f.name)
			}
		}
	}
}

func TestUncheckedRejectionsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../docs/admission.md")
	if err != nil {
		t.Fatal(err)
	}
	_, limits, _ := strings.Cut(string(page), "## Limits")
	for words := range tableRows(rejectionText) {
		if Class(words[1]).Risk() != "" && !strings.Contains(limits, "`"+words[0]+"`") {
			t.Errorf("%s is not simulated, want it under Limits in docs/admission.md", words[0])
		}
	}
}

func TestUncheckedChanges(t *testing.T) {
	const release = "1.34"
	file := `{"kubeReserved": {"ephemeral-storage": "2Gi"}, "featureGates": {"MemoryQoS": true}, "evictionHard": {"memory.available": "1Gi", "pid.available": "5%"}}`
	for setting, want := range map[string][]Unchecked{
		"cpuManagerPolicy=static":              nil,
		"systemReserved.cpu=2":                 nil,
		"reserved-cpus=0":                      nil,
		"staticPodPath=/nope":                  {{"staticPodPath", "risk:static-pods"}},
		"staticPodPath=null":                   {{"staticPodPath", "risk:static-pods"}},
		"pod-manifest-path=/nope":              {{"pod-manifest-path", "risk:static-pods"}},
		"evictionSoft.memory.available=1Gi":    {{"evictionSoft.memory.available", RiskEviction}},
		"logging.verbosity=4":                  nil,
		"evictionHard.memory.available=2Gi":    nil,
		"evictionHard.pid.available=4":         {{"evictionHard.pid.available", RiskEviction}},
		"evictionHard.pid.available=4.5%":      nil,
		"evictionHard.nodefs.available=100%":   nil,
		"systemReserved.ephemeral-storage=1Gi": {{"systemReserved.ephemeral-storage", RiskStorage}},
		"kubeReserved.ephemeral-storage=1Gi":   nil,
		"imageMaximumGCAge=12h":                nil,
		"evictionHard.pid.available=null":      nil,
		"evictionHard.pid.available=99%":       {{"evictionHard.pid.available", RiskEviction}},
		"eviction-hard=imagefs.available<99%":  {{"evictionHard.imagefs.available", RiskEviction}},
		"featureGates.PodLevelResources=false": nil,
		"featureGates.MemoryQoS=true":          nil,
		"featureGates.MemoryQoS=null":          {{"featureGates.MemoryQoS", "risk:pods"}},
		"featureGates={}":                      {{"featureGates.MemoryQoS", "risk:pods"}},
		"featureGates.NodeSwap=true":           nil, // it is locked
		"featureGates.HPAScaleToZero=true":     nil,
		"feature-gates=AllAlpha=true":          {{"featureGates.AllAlpha", "risk:pods"}},
	} {
		source := Source{Main: &File{Bytes: []byte(file)}, Part: true}
		before := Resolve(source.Config(), release, nil)
		if err := source.Change(setting, nil); err != nil {
			t.Fatal(err)
		}
		after := Resolve(source.Config(), release, nil)
		if got := UncheckedChanges([]string{setting}, before, after); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", setting, got, want)
		}
	}
}

// The kubelet evicts pods by its hard thresholds even while it leaves them out of the allocatable resources.
func TestThresholdsCountForAllocatableAgain(t *testing.T) {
	const flag = "experimental-allocatable-ignore-eviction"
	for threshold, want := range map[string][]Unchecked{
		"10%": {{flag, RiskStorage}},
		"0%":  nil,
	} {
		after := Effective{Config: Config{EvictionHard: map[string]string{"nodefs.available": threshold, "pid.available": "5%"}}}
		before := after
		before.IgnoreEvictionThreshold = true
		if got := UncheckedChanges([]string{flag + "=false"}, before, after); !slices.Equal(got, want) {
			t.Errorf("nodefs.available %s: got %v, want %v", threshold, got, want)
		}
	}
}
