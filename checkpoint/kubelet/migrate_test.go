package kubelet

import (
	"bytes"
	"errors"
	"os"
	"testing"
)

func kubeletFile(t *testing.T, name string) []byte {
	t.Helper()
	blob, err := os.ReadFile("../../testdata/kubelets/" + name + ".json")
	if err != nil {
		t.Fatal(err)
	}
	return blob
}

func otherCPU(blob []byte) []byte {
	return bytes.ReplaceAll(blob, []byte("8,10,12"), []byte("8,10,13"))
}

func TestMigrate(t *testing.T) {
	old, newer := kubeletFile(t, "cpu/1.29/static-3pods"), kubeletFile(t, "cpu/1.37/static-3pods")
	for _, to := range []Target{{Release: "v1.29.3"}, {Format: "cpu/v2"}} {
		m, err := Migrate(newer, to, Options{})
		if err != nil || !bytes.Equal(m.Bytes, old) || m.From != "cpu/v4" || m.To != "cpu/v2" || len(m.Losses)+len(m.Changes()) > 0 {
			t.Errorf("%s: %+v, %v; want the kubelet's cpu/v2 file, without losses or changes", to, m, err)
		}
	}
	podLevel, err := Encode(&CPUState{PolicyName: "static", DefaultCPUSet: "0", PodEntries: map[string]string{"p": "1-2"}}, "1.37", map[string]bool{GatePodLevelResourceManagers: true})
	if err != nil {
		t.Fatal(err)
	}
	if m, err := Migrate(podLevel, Target{Release: "1.35"}, Options{}); err != nil || len(m.Losses) != 1 || len(m.Changes()) == 0 {
		t.Errorf("a rollback loses %v, %v", m.Losses, err)
	}
	if m, err := Migrate(podLevel, Target{Format: "cpu/v4"}, Options{}); err != nil || !m.Same {
		t.Errorf("its own format loses %v, %v", m.Losses, err)
	}
	fails := func(blob []byte, release, format, policy string) error {
		_, err := Migrate(blob, Target{Release: release, Format: format}, Options{Policy: policy})
		return err
	}
	wantErrorAs[*BrokenError](t, fails(otherCPU(old), "1.37", "", ""))
	wantErrorAs[*BrokenError](t, fails(nil, "1.37", "", ""))
	wantErrorAs[*LayoutError](t, fails([]byte(`{"a":1}`), "1.37", "", ""))
	wantErrorAs[*TargetError](t, fails(old, "", "", ""))
	wantErrorAs[*TargetError](t, fails(old, "1.37", "cpu/v2", ""))
	wantErrorAs[*ContainersError](t, fails(old, "", "cpu/v1", ""))
	wantErrorAs[*RefusedError](t, fails(old, "1.37", "", "none"))
}

func wantErrorAs[E error](t *testing.T, err error) {
	t.Helper()
	if want, ok := errors.AsType[E](err); !ok || want.Error() == "" {
		t.Errorf("got %T (%v), want %T", err, err, want)
	}
}
