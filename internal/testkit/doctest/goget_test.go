package doctest

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

var goGetLine = regexp.MustCompile("`(go get [^`]+)`")

// In a new module, the README's "go get" line is all that its Go examples need. The checkout stands
// in for a published release, and its dependencies come from the module cache.
func TestReadmeGoGet(t *testing.T) {
	effort.Long(t)
	if testing.Short() {
		t.Skip("builds a new module")
	}
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	must(t, err)
	line := goGetLine.FindSubmatch(readme)
	if line == nil {
		t.Fatal("README.md has no go get line")
	}
	dir := t.TempDir()
	for _, example := range readmeExamples(t) {
		pkg := filepath.Join(dir, path.Base(example.pkg()))
		must(t, os.Mkdir(pkg, 0o700))
		must(t, os.WriteFile(filepath.Join(pkg, "main.go"), []byte(program(example)), 0o600))
	}

	env := proxyEnv(t)
	for _, command := range []string{"go mod init example.com/driver", string(line[1]), "go build ./..."} {
		cmd := exec.Command("go", strings.Fields(command)[1:]...)
		cmd.Dir, cmd.Env = dir, env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
}

// proxyEnv returns an environment in which the go command downloads the checkout as a release.
func proxyEnv(t *testing.T) []string {
	const version = "v0.1.0"
	goMod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	must(t, err)
	proxy := t.TempDir()
	versions := filepath.Join(proxy, module, "@v")
	must(t, os.MkdirAll(versions, 0o700))
	for name, content := range map[string][]byte{
		"list":            []byte(version + "\n"),
		version + ".info": []byte(`{"Version":"` + version + `"}`),
		version + ".mod":  goMod,
		version + ".zip":  moduleZip(t, module+"@"+version),
	} {
		must(t, os.WriteFile(filepath.Join(versions, name), content, 0o600))
	}

	moduleCache, err := exec.Command("go", "env", "GOMODCACHE").Output()
	must(t, err)
	downloads := filepath.Join(strings.TrimSpace(string(moduleCache)), "cache", "download")
	return append(os.Environ(),
		"GOPROXY="+fileURL(proxy)+","+fileURL(downloads),
		"GOMODCACHE="+t.TempDir(), // keeps the made-up release out of the real cache
		"GOFLAGS=-modcacherw -trimpath -buildvcs=false",
		"GONOPROXY=none", "GOSUMDB=off", "GOWORK=off", "GOTOOLCHAIN=local",
	)
}

func fileURL(dir string) string { return "file://" + path.Join("/", filepath.ToSlash(dir)) }

// moduleZip returns go.mod and the Go files of the library, each below prefix.
func moduleZip(t *testing.T, prefix string) []byte {
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	checkout := os.DirFS(root)
	add := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || (name != "go.mod" && path.Ext(name) != ".go") {
			return err
		}
		content, err := fs.ReadFile(checkout, name)
		if err != nil {
			return err
		}
		file, err := w.Create(prefix + "/" + name)
		if err != nil {
			return err
		}
		_, err = file.Write(content)
		return err
	}
	for _, top := range []string{"go.mod", "checkpoint", "checksum", "filestore", "internal", "migrate"} {
		must(t, fs.WalkDir(checkout, top, add))
	}
	must(t, w.Close())
	return archive.Bytes()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
