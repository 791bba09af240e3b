package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An error in a user's document names its cause, and quotes no secret.
func TestParseErrorsAreMasked(t *testing.T) {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "document")
	newFakeNode(t).Write(dir)
	const pod = "kind: Pod\nspec:\n  containers:\n  - name: c\n    "
	for _, tt := range []struct {
		flag, document, want string
		isQuoted             bool // with --show-secrets
	}{
		{"--fits", pod + "image: *@", "unknown anchor '********'", true},
		{"--fits", pod + "image: *swordfish", "unknown anchor '********'", false},
		{"--fits", pod + "image: {{ @ }}", "invalid map key", true},
		{"--fits", pod + "image: !!int a`@", "cannot decode", true},
		{"--fits", pod + "image: [@\n", "line 5: did not find expected ',' or ']'", false},
		{"--fits", pod + "@: x", "unknown field spec.containers[0].********", true},
		{"--fits", pod + "resorces: @", "spec.containers[0].resorces: did you mean resources?", false},
		{"--fits", pod + "resources: {limits: {cpu: @}}", `limits.cpu: "********" is not an amount`, true},
		{"--pods", `{"items":[{"metadata":{"creationTimestamp":"@"}}]}`, `parsing time "********" as "2006-01-02T15:04:05Z07:00"`, true},
		{"--machine", `{"@":1}`, "unknown field", true},
		{"--machine", `{"sokets":"@"}`, "sokets", false},
		{"--containers", `{"containers":[{"labels":{"@":["@"]}}]}`, "not the output of crictl", false},
		// These name the field as Go 1.26 does. Go 1.27 would add the path in the document, with the keys of any maps.
		{"--pods", `{"items":[{"metadata":{"ownerReferences":[{"name":["@"]}]}}]}`, "Metadata.OwnerReferences.Name of type", false},
		{"--fits", pod + "restartPolicy: 1", "spec.containers.restartPolicy cannot be a number", false},
	} {
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(tt.document, "@", marker)), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, out, errs := run(0, nil, "explain", dir, tt.flag, file); showsMarker(out+errs) || !strings.Contains(out+errs, tt.want) {
			t.Errorf("%s with %q: got %s%s, want %q and no marker", tt.flag, tt.document, out, errs, tt.want)
		}
		if _, out, errs := run(0, nil, "explain", dir, tt.flag, file, "--show-secrets"); showsMarker(out+errs) != tt.isQuoted {
			t.Errorf("%s with %q and --show-secrets: got %s%s, want the marker: %t", tt.flag, tt.document, out, errs, tt.isQuoted)
		}
	}
}

func TestDriverCheckpointsAreMasked(t *testing.T) {
	const name, uid = "var/lib/kubelet/plugins/gpu.nvidia.com/checkpoint.json", "922acc1f-d886-5cc8-b44f-9ca08bae216a"
	const checkpoint = `{"checksum":1,"v1":{"preparedClaims":{"` + uid + `":{"devices":["gpu-0"]},
		"@":{"checkpointState":"@","name":"@","namespace":"@","d":{"deviceName":"@","poolName":"@","cdiDeviceIDs":["@/gpu=0"]}}}}}`
	n, dir := newFakeNode(t), t.TempDir()
	n.Others = map[string]string{name: strings.ReplaceAll(checkpoint, "@", marker)}
	n.Write(dir)
	checkArchive(t, dir, checkpoint)
	for _, path := range []string{dir, filepath.Join(dir, name)} {
		_, out, errs := run(0, nil, "explain", "-o", "json", path)
		if showsMarker(out+errs) || !strings.Contains(out, uid) || !strings.Contains(out, "gpu-0") {
			t.Errorf("%s: got %s%s, want the valid claim and no marker", path, out, errs)
		}
		if _, out, _ := run(0, nil, "explain", "-o", "json", "--show-secrets", path); !showsMarker(out) {
			t.Errorf("%s with --show-secrets: got %s, want the marker", path, out)
		}
	}
}
