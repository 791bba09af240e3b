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
	"strconv"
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
		runFuzzer := func(limit time.Duration) (string, error) { return goTest(root, t, limit) }
		if err := fuzz(t, each, runFuzzer); err != nil {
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

// goTest runs the fuzzer once, and returns its output.
func goTest(root string, t target, limit time.Duration) (string, error) {
	// By default, the fuzzer spends up to a minute on shrinking each input that reaches new code.
	cmd := exec.Command("go", "test", "-v", "-vet=off", "-run=^$", "-fuzz=^"+t.name+"$",
		"-fuzztime="+limit.String(), "-fuzzminimizetime=5x", t.dir)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// fuzz runs one target, and fails if it tries no new input. The fuzzer first runs the known
// inputs. If they take all of the time, the target runs again for four times as long.
// An error includes the output of the last run.
func fuzz(t target, limit time.Duration, runFuzzer func(limit time.Duration) (string, error)) error {
	var text string
	for range 3 {
		var err error
		text, err = runFuzzer(limit)
		// The fuzzer may report its own deadline as a failure (go.dev/issue/75804). A real failure names its input.
		if strings.Contains(text, "context deadline exceeded") && !strings.Contains(text, "Failing input") {
			continue
		}
		if err != nil {
			return fmt.Errorf("%w; the fuzzer printed:\n%s", err, text)
		}
		if strings.Contains(text, "--- SKIP: "+t.name+" ") {
			fmt.Printf("skip %s\n", t)
			return nil
		}
		if n := newInputs(text); n > 0 {
			fmt.Printf("ok   %s: %d new inputs in %v\n", t, n, limit)
			return nil
		}
		limit *= 4
	}
	return fmt.Errorf("three runs ran out of time, so try a longer -time; the last run printed:\n%s", text)
}

var (
	knownInputs = regexp.MustCompile(`gathering baseline coverage: \d+/(\d+) completed`)
	allInputs   = regexp.MustCompile(`(?s).*, execs: (\d+) `) // in the last line of progress
)

// newInputs returns how many inputs the fuzzer has tried after the known ones, according to its output.
func newInputs(out string) int {
	number := func(pattern *regexp.Regexp) int {
		match := pattern.FindStringSubmatch(out)
		if match == nil {
			return 0
		}
		n, _ := strconv.Atoi(match[1]) // the pattern matches only digits
		return n
	}
	return max(number(allInputs)-number(knownInputs), 0)
}
