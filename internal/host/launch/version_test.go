package launch

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func TestScanVersion(t *testing.T) {
	for tail, want := range map[string]string{
		"\x00v1.34.1-gke.14\x00v1.2.3\x00":    "v1.34.1-gke.14",
		"\x00v1.7.1-k3s1\x00v1.33.4+k3s1\x00": "v1.33.4+k3s1",
		" v1.20.0\x00v1.x\x00v1.34.1":         "",
	} {
		for offset := 1<<14 - 100; offset <= 1<<14; offset++ { // across the end of the buffer
			if got := ScanVersion(strings.NewReader(strings.Repeat("x", offset) + tail)); got != want {
				t.Fatalf("%q at %d has version %q, want %q", tail, offset, got, want)
			}
		}
	}
}

func TestVersionWithoutAZeroBeforeIt(t *testing.T) {
	const float = "\xff\xff\xff\xff\xff\xff?\xc3" // as in kubelet 1.38.0
	for tail, want := range map[string]string{
		float + "v1.38.0\x00":                                 "v1.38.0",
		float + "v1.38.0\x00" + float + "v1.2.30\x00":         "v1.38.0",
		float + "v1.2.30\x00" + float + "v1.38.0+k3s1\x00":    "v1.38.0+k3s1",
		float + "v1.38.0+k3s1\x00 \x00v1.37.2\x00":            "v1.37.2",
		float + "\xc3v1.38.0\x00":                             "",
		float + "legacy_/v1.20.0.go\x00":                      "",
		"\x00\x00\x00\x00run v1.30.2\x00":                     "",
		"\x00\x00\x00\x00api/v1.20.0.go\x00":                  "",
		float + "module2@v1.36.2\x00":                         "",
		"legacy_/v1.20.0.go\x00     " + float + "v1.38.0\x00": "v1.38.0",
	} {
		for offset := 1<<14 - 2*maxVersionSize; offset <= 1<<15; offset += versionAlignment {
			if got := ScanVersion(strings.NewReader(strings.Repeat("x", offset) + tail)); got != want {
				t.Fatalf("%q at %d has version %q, want %q", tail, offset, got, want)
			}
		}
	}
}

// stampedProgram makes the linker load package math after package runtime. A floating-point constant then comes just before a
// version of eight bytes, as in kubelet 1.38.0.
const stampedProgram = `package main

import (
	"math/cmplx"
	_ "runtime"
)

var version, sameVersion = "v0.0.0-master", "v0.0.0-master"

func main() { println(version, sameVersion, cmplx.Phase(complex(float64(len(version)), 1))) }
`

func TestVersionThatTheLinkerHasSet(t *testing.T) {
	effort.Long(t)
	source := filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(source, []byte(stampedProgram), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags, want  string
		followsFloat bool
	}{
		{"", "", false},
		{"-X main.version=v1.38.0", "v1.38.0", true},
		{"-X main.version=v1.38.10", "v1.38.10", false},
		{"-X main.version=v1.38.0-eks-1a2b3c4", "v1.38.0-eks-1a2b3c4", false},
		{"-X main.version=v1.38.0 -X main.sameVersion=v1.38.0", "v1.38.0", false},
	} {
		binary := filepath.Join(t.TempDir(), "kubelet")
		build := exec.Command("go", "build", "-ldflags=-s -w "+c.flags, "-o", binary, source)
		build.Env = append(os.Environ(), "GOOS=linux", "GOARCH=amd64", "CGO_ENABLED=0")
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		content, err := os.ReadFile(binary)
		if err != nil {
			t.Fatal(err)
		}
		if c.followsFloat && bytes.Contains(content, []byte("\x00"+c.want+"\x00")) {
			t.Errorf("with %q, a zero byte comes before the version; change stampedProgram so that a constant does", c.flags)
		}
		if got := ScanVersion(bytes.NewReader(content)); got != c.want {
			t.Errorf("with %q, the version is %q, want %q", c.flags, got, c.want)
		}
	}
}
