package command

import (
	"os"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// The unit runs a command line that ckpt takes, before the kubelet, which does not depend on it.
func TestSystemdUnit(t *testing.T) {
	text, err := os.ReadFile("../../../deploy/systemd/ckpt-boot.service")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"\nBefore=kubelet.service\n", "\nWantedBy=kubelet.service\n", "\nType=oneshot\n"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the unit has no line %q", strings.TrimSpace(want))
		}
	}
	_, rest, _ := strings.Cut(string(text), "\nExecStart=/usr/bin/ckpt ")
	line, _, _ := strings.Cut(rest, "\n")
	if code, out, errs := run(0, nil, append(strings.Fields(line), "--root", t.TempDir())...); code != exitGood || !strings.Contains(errs, "there is no kubelet") {
		t.Errorf("%q ends with %d: %s%s", line, code, out, errs)
	}
}

// What runs in a cluster has flags that ckpt takes.
func TestClusterFlags(t *testing.T) {
	var set struct {
		Spec struct {
			Template struct {
				Spec struct{ Containers []struct{ Args []string } }
			}
		}
	}
	var plugin struct{ Rules []struct{ Args []string } }
	for name, into := range map[string]any{"daemonset.yaml": &set, "node-problem-detector.json": &plugin} {
		text, err := os.ReadFile("../../../deploy/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if err := yaml.Unmarshal(text, into); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{set.Spec.Template.Spec.Containers[0].Args, plugin.Rules[0].Args} {
		cmd, flags, err := New(Env{}).Find(args)
		if err == nil {
			err = cmd.ParseFlags(flags)
		}
		if err != nil || cmd.Name() != "verify" {
			t.Errorf("ckpt %s: %v", strings.Join(args, " "), err)
		}
	}
}
