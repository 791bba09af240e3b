package doctest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// packages that a fragment may use without importing them.
var packages = []string{
	"context", "encoding/json", "errors", "fmt", "io", "log", "maps", "os", "strings", "time",
	module + "/checksum", module + "/filestore", module + "/migrate",
	module + "/checkpoint", module + "/checkpoint/kubelet",
	"github.com/spf13/afero",
}

const module = "github.com/kubeckpt/ckpt"

// program returns the block as a Go file. A fragment that declares a function stays at the top level. Any other becomes a function
// whose errors go to the caller, so that "return err" compiles.
func program(b block) string {
	text := b.text()
	if regexp.MustCompile(`(?m)^package `).MatchString(text) {
		return text
	}
	var out strings.Builder
	out.WriteString("package main\n\nimport (\n")
	for _, path := range packages {
		if regexp.MustCompile(`\b` + filepath.Base(path) + `\.`).MatchString(text) {
			fmt.Fprintf(&out, "\t%q\n", path)
		}
	}
	if regexp.MustCompile(`(?m)^func `).MatchString(text) {
		fmt.Fprintf(&out, ")\n\n%s\nfunc main() {}\n", text)
		return out.String()
	}
	fmt.Fprintf(&out, ")\n\nfunc fragment() error {\n%s\nreturn nil\n}\n\nfunc main() { _ = fragment() }\n", text)
	return out.String()
}

// wantOutput returns the lines of a closing "// Output:" comment.
func wantOutput(b block) ([]string, bool) {
	for i, line := range b.lines {
		if strings.TrimSpace(line) != "// Output:" {
			continue
		}
		var want []string
		for _, line := range b.lines[i+1:] {
			text, ok := strings.CutPrefix(strings.TrimSpace(line), "//")
			if !ok {
				break
			}
			want = append(want, strings.TrimSpace(text))
		}
		return want, true
	}
	return nil, false
}

// build compiles programs inside the module, all at once since that is much faster,
// and returns where they are. texts has their main files by the path of the package.
// An overlay shows them to the go tool, so that nothing is written to the module.
func build(t *testing.T, texts map[string]string) string {
	t.Helper()
	bin, sources := t.TempDir(), t.TempDir()
	replace := make(map[string]string)
	args := []string{"build", "-buildvcs=false", "-ldflags=-s -w", "-overlay", filepath.Join(sources, "overlay.json"), "-o", bin + string(filepath.Separator)}
	for pkg, text := range texts {
		file, err := filepath.Abs(filepath.Join(root, filepath.FromSlash(pkg), "main.go"))
		if err != nil {
			t.Fatal(err)
		}
		replace[file] = filepath.Join(sources, path.Base(pkg))
		if err := os.WriteFile(replace[file], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, "./"+pkg)
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(sources, "overlay.json"), list, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", args...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("the Go blocks must build, but got %v\n%s", err, out)
	}
	return bin
}

// pkg is the package that a Go block is built as; errors of the compiler name it.
func (b block) pkg() string {
	return fmt.Sprintf("internal/testkit/doctest/testdata/%s-%d", filepath.Base(b.file), b.line)
}

// runGo runs the program that was built from a block, and compares its output.
func runGo(t *testing.T, bin string, b block) {
	want, ok := wantOutput(b)
	if !ok {
		return
	}
	cmd := exec.Command(filepath.Join(bin, path.Base(b.pkg())))
	cmd.Dir = root
	out, err := cmd.Output()
	if err != nil {
		t.Errorf("%s: got %v, want exit code 0\n%s", b, err, out)
	}
	if got := splitLines(string(out)); !slices.Equal(got, want) {
		t.Errorf("%s prints\n%s\nthe document says\n%s", b, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
