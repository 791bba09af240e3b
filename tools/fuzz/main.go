// Command fuzz runs every fuzz target of the module in the directory above, one
// after the other. New targets are found by themselves.
//
//	go run -C tools ./fuzz -time 1h            each for an hour
//	go run -C tools ./fuzz -time 1h -only Key  those whose directory or name has "Key"
package main

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// target is a fuzz function.
type target struct{ dir, name string }

func (t target) String() string { return t.dir + " " + t.name }

func main() {
	each := flag.Duration("time", 10*time.Second, "how long each target runs")
	only := flag.String("only", "", "run those whose directory or name contains this")
	flag.Parse()
	if err := run("..", *each, *only); err != nil {
		fmt.Fprintln(os.Stderr, "fuzz:", err)
		os.Exit(1)
	}
}

func run(root string, each time.Duration, only string) error {
	all, err := find(root)
	if err != nil {
		return err
	}
	ran := 0
	var failed []string
	for _, t := range all {
		if !strings.Contains(t.String(), only) {
			continue
		}
		ran++
		if err := fuzz(root, t, each); err != nil {
			fmt.Printf("FAIL %s: %v\n", t, err)
			failed = append(failed, t.String())
		}
	}
	fmt.Printf("fuzz: %d targets, %d failed\n", ran, len(failed))
	switch {
	case ran == 0:
		return fmt.Errorf("no target has %q in its name", only)
	case failed != nil:
		return fmt.Errorf("failed: %s", strings.Join(failed, ", "))
	}
	return nil
}

var fuzzFunc = regexp.MustCompile(`(?m)^func (Fuzz\w*)\(`)

// find lists the targets by reading the test files, which costs nothing;
// go test -list would link every test binary first.
func find(root string) ([]target, error) {
	var found []target
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if _, err := os.Stat(filepath.Join(path, "go.mod")); err == nil && path != root {
				return fs.SkipDir
			}
			if name := d.Name(); path != root && (name == "testdata" || strings.HasPrefix(name, ".")) {
				return fs.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(path, "_test.go") {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		dir, err := filepath.Rel(root, filepath.Dir(path))
		if err != nil {
			return err
		}
		for _, m := range fuzzFunc.FindAllStringSubmatch(string(text), -1) {
			found = append(found, target{"./" + filepath.ToSlash(dir), m[1]})
		}
		return nil
	})
	return found, err
}

// fuzz runs one target. When the time is up, the fuzzer may report its own
// deadline as a failure (go.dev/issue/75804); a finding always names the input
// that it wrote, so that is told apart and tried once more.
func fuzz(root string, t target, each time.Duration) error {
	for try := 0; ; try++ {
		cmd := exec.Command("go", "test", "-vet=off", "-run=^$", "-fuzz=^"+t.name+"$", "-fuzztime="+each.String(), t.dir)
		cmd.Dir = root
		out, err := cmd.CombinedOutput()
		text := string(out)
		if err == nil {
			fmt.Printf("ok   %s: %s\n", t, last(text))
			return nil
		}
		if try == 0 && strings.Contains(text, "context deadline exceeded") && !strings.Contains(text, "Failing input") {
			continue
		}
		fmt.Print(text)
		return err
	}
}

// last returns the fuzzer's last progress line.
func last(out string) string {
	line := "no progress printed"
	for l := range strings.Lines(out) {
		if _, after, ok := strings.Cut(l, "fuzz: elapsed: "); ok {
			if _, after, ok := strings.Cut(after, ", "); ok {
				line = strings.TrimSpace(after)
			}
		}
	}
	return line
}
