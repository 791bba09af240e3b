// Package upstream builds containerd and the programs of Kubernetes releases from the module proxy.
package upstream

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/mod/modfile"
)

// row is one of the table of releases.
var row = regexp.MustCompile(`(?m)^\t\{(\d+), "(1\..*)"\},`)

// Releases returns the versions that ckpt knows and that can be built, oldest first. Some
// modules of 1.29 to 1.31 are not served any more.
func Releases() (versions []string, err error) {
	table, err := os.ReadFile("../internal/kubelet/release/release.go")
	for _, r := range row.FindAllStringSubmatch(string(table), -1) {
		if r[1] >= "32" {
			versions = append(versions, r[2])
		}
	}
	return versions, err
}

// Version finds the version of "1.37" in a list. What is not there, such as "1.39.0-alpha.1",
// stands for itself.
func Version(release string, among []string) string {
	for _, v := range among {
		if strings.HasPrefix(v, release+".") {
			return v
		}
	}
	return release
}

// Minor is "1.37" of "1.37.2".
func Minor(version string) string {
	parts := strings.SplitN(version, ".", 3)
	return strings.Join(parts[:2], ".")
}

// Cache is where programs are built and found; dir, or else ckpt-live in the user's cache.
func Cache(dir string) (string, error) {
	if dir != "" {
		return dir, nil
	}
	user, err := os.UserCacheDir()
	return filepath.Join(user, "ckpt-live"), err
}

// Kubelet returns the path of a kubelet in cache, and builds it if it is not there.
func Kubelet(cache, version string) (string, error) {
	bin := filepath.Join(cache, "kubelet-"+Minor(version))
	if out, err := exec.Command(bin, "--version").Output(); err == nil && strings.TrimSpace(string(out)) == "Kubernetes v"+version {
		return bin, nil
	}
	fmt.Fprintf(os.Stderr, "building kubelet %s, which takes minutes the first time\n", version)
	_, err := Go(cache, version, "build", "-trimpath", "-o", bin, stamp(version), "k8s.io/kubernetes/cmd/kubelet")
	return bin, err
}

// stamp tells programs which release they are.
func stamp(version string) string {
	const set = " -X k8s.io/component-base/version."
	return "-ldflags=-s -w" + set + "gitVersion=v" + version + set + "gitMajor=1" + set + "gitMinor=" + strings.TrimPrefix(Minor(version), "1.")
}

// Program returns the path of a program that is linked with the packages of a release,
// and builds it if its text has changed.
func Program(cache, version, name, text string) (string, error) {
	src, err := source(cache, version)
	if err != nil {
		return "", err
	}
	bin, main := filepath.Join(src, name, name), filepath.Join(src, name, "main.go")
	old, _ := os.ReadFile(main)
	if _, err := os.Stat(bin); err == nil && string(old) == text {
		return bin, nil
	}
	fmt.Fprintf(os.Stderr, "building %s %s, which takes minutes the first time\n", name, version)
	if err := errors.Join(os.MkdirAll(filepath.Dir(main), 0o755), os.WriteFile(main, []byte(text), 0o644)); err != nil {
		return "", err
	}
	os.Remove(bin) // or an old one would stay if this fails
	_, err = Go(cache, version, "build", "-trimpath", "-o", bin, stamp(version), "./"+name)
	return bin, err
}

// Go runs the go command in a module that requires a release, and builds nothing.
func Go(cache, version, command string, args ...string) ([]byte, error) {
	src, err := source(cache, version)
	if err != nil {
		return nil, err
	}
	return Run(src, "go", append([]string{command, "-mod=mod"}, args...)...)
}

// source makes the directory of such a module.
func source(cache, version string) (string, error) {
	src := filepath.Join(cache, "src", version)
	mod, err := module(version)
	if err != nil {
		return "", err
	}
	return src, errors.Join(os.MkdirAll(src, 0o755), os.WriteFile(filepath.Join(src, "go.mod"), mod, 0o644))
}

// module makes a go.mod of the one of k8s.io/kubernetes. That one takes
// k8s.io/api and others from its own directories, which a module does not
// contain; here they are the published modules of the same release.
func module(version string) ([]byte, error) {
	out, err := Run("/", "go", "mod", "download", "-json", "k8s.io/kubernetes@v"+version)
	if err != nil {
		return nil, err
	}
	var download struct{ GoMod string }
	if err := json.Unmarshal(out, &download); err != nil {
		return nil, err
	}
	text, err := os.ReadFile(download.GoMod)
	if err != nil {
		return nil, err
	}
	mod, err := modfile.Parse(download.GoMod, text, nil)
	if err != nil {
		return nil, err
	}
	published := "v0." + strings.TrimPrefix(version, "1.")
	for _, r := range mod.Replace {
		if strings.HasPrefix(r.New.Path, "./staging/") {
			err = mod.AddReplace(r.Old.Path, "", r.Old.Path, published)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := mod.AddModuleStmt("kubelet"); err != nil {
		return nil, err
	}
	if err := mod.AddRequire("k8s.io/kubernetes", "v"+version); err != nil {
		return nil, err
	}
	return mod.Format()
}

// Run returns the output of a command; its error says what the command said. A release may
// need a newer Go, which the go command fetches.
func Run(dir, name string, args ...string) ([]byte, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	cmd.Env = append([]string{"GOTOOLCHAIN=auto"}, os.Environ()...)
	cmd.Env = append(cmd.Env, "CGO_ENABLED=0", "GOWORK=off")
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, said.String())
	}
	return out, nil
}
