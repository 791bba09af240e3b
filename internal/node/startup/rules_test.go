package startup_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// refusal returns the start of a release with a configuration, and the fields for which it refuses that.
func refusal(t *testing.T, source config.Source, release string) (start startup.Result, fields []string) {
	t.Helper()
	all, err := startup.Start(startup.Input{Config: source.Config(), Releases: []string{release}, Lenient: true,
		Machine: machine.Machine{CPUs: 1, MemoryCapacity: 1 << 30}})
	if err != nil {
		t.Fatal(err)
	}
	for _, st := range all[0].Steps {
		if st.Error != "" && (st.Stage == startup.StageConfig || st.Stage == startup.StageValidation) {
			fields = append(fields, st.Path)
		}
	}
	return all[0], fields
}

// TestRules holds the rules of the configuration against live kubelets, on both sides of each bound. The same fields are
// refused if the configuration is masked, or if the value comes from --set.
func TestRules(t *testing.T) {
	n := 0
	for r := range recordedConfigs(t, "rules.jsonl.gz", func(line int, _ []byte) bool { return line%effort.Every(1) == 0 }) {
		for _, k := range r.Kubelets {
			for _, release := range k.Releases {
				start, want := refusal(t, r.source(), release)
				if start.Panics { // which is not recorded
					start.Prefix, start.Error = "", strings.TrimPrefix(start.Error, "panic: ")
				}
				if diff := differs(start, k.Error); diff != "" {
					t.Errorf("%s on %s: %s", r.ID, release, diff)
				}
				n++
				if n%effort.Every(3) != 0 {
					continue
				}
				maskHidesFault := strings.Contains(k.Error, "pod logs path") || strings.Contains(k.Error, "invalid taint") // within free text
				if _, got := refusal(t, r.masked().source(), release); !slices.Equal(got, want) && !maskHidesFault {
					t.Errorf("%s on %s, masked: refuses %v, want %v", r.ID, release, got, want)
				}
				if source, ok := r.asSetting(release); ok {
					if _, got := refusal(t, source, release); !slices.Equal(got, want) {
						t.Errorf("%s on %s, as a setting: refuses %v, want %v", r.ID, release, got, want)
					}
				}
			}
		}
	}
	if n < 250/effort.Every(1) {
		t.Errorf("%d answers", n)
	}
}

// masked returns the configuration as it reaches a snapshot.
func (r recordedConfig) masked() *recordedConfig {
	r.Args = secret.Args(r.Args, func(string) bool { return false })
	r.Main, r.DropIns = new(string(secret.Config([]byte(*r.Main)))), maps.Clone(r.DropIns)
	for name, text := range r.DropIns {
		r.DropIns[name] = string(secret.Config([]byte(text)))
	}
	return &r
}

// asSetting moves the field that a case is about from the main file to a --set. ok is false if that file lacks it, or
// the release does.
func (r recordedConfig) asSetting(release string) (source config.Source, ok bool) {
	field, _, _ := strings.Cut(r.ID, "=")
	fields, _ := config.Fields([]byte(*r.Main))
	value := fields[field]
	delete(fields, field)
	main, _ := json.Marshal(fields)
	r.Main = new(string(main))
	source = r.source()
	err := source.Change(field+"="+string(value), []string{release})
	return source, value != nil && err == nil && field != "port" // which --set takes for the flag
}

// Archives of earlier releases have valid values masked that no answer depended on.
func TestRulesPassMaskedValues(t *testing.T) {
	main := `{"hairpinMode": "xxxxxxx-xxxx", "memorySwap": {"swapBehavior": "xxxxxxxxxxx"}, "containerLogMaxSize": "11Mi",
		"enforceNodeAllocatable": ["pods"], "tlsCipherSuites": ["TLS_xxxxx_xxx_xxxa_xxa_111_xxb_xxxxxx"], "logging": {"format": "json"}}`
	if _, fields := refusal(t, config.Source{Main: &config.File{Bytes: []byte(main)}, Part: true}, "1.34"); fields != nil {
		t.Errorf("refuses %v", fields)
	}
	if _, fields := refusal(t, config.Source{Main: &config.File{Bytes: []byte("hairpinMode: xone")}, Part: true}, "1.34"); fields == nil {
		t.Error("takes a mistyped value for a masked one")
	}
}

func TestPodLimit(t *testing.T) {
	for setting, want := range map[string]int32{"maxPods=0": 110, "max-pods=0": 0, "maxPods=null": 110, "maxPods=7": 7, "podsPerCore=null": 50} {
		source := config.Source{Main: &config.File{Bytes: []byte("maxPods: 50")}, Part: true}
		if err := source.Change(setting, nil); err != nil {
			t.Fatal(err)
		}
		if c := source.Config().In(config.NewestRelease()); c.PodLimit() != want {
			t.Errorf("%s: got %d, want %d", setting, c.PodLimit(), want)
		}
	}
}
