package preflight

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestLibraryAgrees in cmd/ckpt/command compares the answers with the command's.

const sampleNode = "../../../testdata/preflight/node"

func copyNode(t *testing.T, dir string, files map[string]string) string {
	t.Helper()
	err := os.CopyFS(dir, os.DirFS(sampleNode))
	for name, text := range files {
		name = filepath.Join(dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o700))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestErrorsAreUnknown(t *testing.T) {
	several := t.TempDir()
	copyNode(t, filepath.Join(several, "a"), nil)
	copyNode(t, filepath.Join(several, "b"), nil)
	for _, c := range []struct {
		path string
		o    Options
		want string
	}{
		{"", Options{}, "empty"},
		{"-", Options{}, "does not exist"},
		{t.TempDir(), Options{Release: "1.37"}, "no readable kubelet directory"},
		{sampleNode + "/var/lib/kubelet/cpu_manager_state", Options{}, "not a readable archive"},
		{several, Options{}, "several nodes"},
		{sampleNode, Options{Release: "1.99"}, `"1.99" is not known`},
		{sampleNode, Options{Release: "next"}, "not known"},
		{sampleNode, Options{Settings: []string{"cpuManagerPolicy"}}, "FIELD=VALUE"},
		{sampleNode, Options{Settings: []string{"noSuchField=1"}}, "noSuchField"},
	} {
		if r, err := Verify(t.Context(), c.path, c.o); err == nil || !strings.Contains(err.Error(), c.want) || r.Outcome.String() != "unknown" {
			t.Errorf("%q, %v: %s, %v; want %q", c.path, c.o, r.Outcome, err, c.want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if r, err := Verify(ctx, sampleNode, Options{}); !errors.Is(err, context.Canceled) || r.Outcome != OutcomeUnknown {
		t.Errorf("canceled: %s, %v", r.Outcome, err)
	}
}

func TestUnknownKubelet(t *testing.T) {
	files := map[string]string{"usr/bin/kubelet": "\x7fELF\x00v1.99.0\x00"}
	r, err := Verify(t.Context(), copyNode(t, t.TempDir(), files), Options{})
	if err != nil || r.Outcome != OutcomeUnknown || r.Release != "1.99" || r.Gaps[0].Part != "model" {
		t.Errorf("intact files: %+v, %v", r, err)
	}
	files["var/lib/kubelet/cpu_manager_state"] = "{"
	r, err = Verify(t.Context(), copyNode(t, t.TempDir(), files), Options{})
	if err != nil || r.Outcome != OutcomeNo || !r.Causes[0].Stops {
		t.Errorf("a truncated file: %+v, %v", r, err)
	}
}

func TestPodsAndWarnings(t *testing.T) {
	pod := Pod{"34d71b70-25aa-5fc4-b806-a44c2e0ddc49", "prod", "upf-0"}
	dir := copyNode(t, t.TempDir(), map[string]string{
		"var/log/pods/prod_upf-0_" + pod.UID + "/main/0.log": "",
		"var/lib/kubelet/config.yaml":                        "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\ncpuManagerPolicy: none\nmaxPods: 1\nmaxPods: 2\n",
	})
	r, err := Verify(t.Context(), dir, Options{Release: "v1.37.2"})
	if err != nil || r.Outcome != OutcomeNo || r.Causes[0].Pods[0] != pod || len(r.Warnings) != 1 || r.Warnings[0].Code != "config-field-twice" {
		t.Errorf("got %+v, %v; want no, caused by pod %v, and the one warning config-field-twice", r, err, pod)
	}
}
