package filestore_test

import (
	"bufio"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
	"github.com/kubeckpt/ckpt/internal/testkit/testchild"
)

// endless is the workload on real file systems: overwrites of a few keys by values of
// many sizes, and a removal now and then. Step i is the same in every process.
func endless(i int) step {
	key := fmt.Sprint("key", i%3)
	if i%7 == 6 {
		return del(key)
	}
	return put(key, fmt.Sprintf("value %d\n", i)+strings.Repeat(string(rune('a'+i%26)), i*7919%20_000))
}

// progress is where a run of endless is.
type progress struct {
	next int      // the step that is to come
	now  contents // before it
}

func (p *progress) advance() {
	p.now = endless(p.next).after(p.now)
	p.next++
}

// check compares a directory with what was acknowledged. The step that was under way may
// be done or not.
func (p *progress) check(dir string) error {
	paths, err := filepath.Glob(filepath.Join(dir, "[^.]*"))
	got := contents{}
	for _, path := range paths {
		b, rerr := os.ReadFile(path)
		if err == nil {
			err = rerr
		}
		got[filepath.Base(path)] = string(b)
	}
	if err != nil || maps.Equal(got, p.now) {
		return err
	}
	if p.advance(); maps.Equal(got, p.now) {
		return nil
	}
	p.now = got
	return fmt.Errorf("after step %d the directory holds %.10q", p.next-1, got)
}

// openOS opens the store, or a control, on a real file system.
func openOS(dir, order string) (store, error) {
	if order == "kubelet" {
		return kubeletOrder{afero.NewOsFs(), dir}, os.MkdirAll(dir, 0o755)
	}
	return filestore.Open(filestore.OS{}, dir)
}

// childRole makes the test binary a writer that is to be killed.
const childRole = "CKPT_TEST_CHILD"

// child does endless from a step on and prints each step that is done. Before or after
// the given call of the file system, unless that is 0, it kills itself.
func child(values []string) int {
	start, _ := strconv.Atoi(values[1])
	call, _ := strconv.Atoi(values[2])
	rule := faultfs.Rule{From: call, To: call, After: values[3] == "true", Do: func() {
		if p, err := os.FindProcess(os.Getpid()); err == nil && call > 0 {
			_ = p.Kill()
			select {} // the signal is on its way
		}
	}}
	s, err := filestore.Open(faultfs.Wrap(afero.NewOsFs(), rule), values[0])
	for i := start; err == nil; i++ { // until nobody reads any more
		if err = endless(i).do(s); err == nil {
			_, err = fmt.Println(i)
		}
	}
	fmt.Fprintln(os.Stderr, err)
	return 1
}

// kill runs a child until it is killed: at random, or by itself at a call.
func kill(dir string, p *progress, call int, after bool) error {
	cmd, err := testchild.Command(childRole, dir, strconv.Itoa(p.next), strconv.Itoa(call), strconv.FormatBool(after))
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for acks := bufio.NewScanner(out); acks.Scan(); {
		if acks.Text() != strconv.Itoa(p.next) {
			return fmt.Errorf("acknowledged %q, want %d", acks.Text(), p.next)
		}
		if p.advance(); call == 0 {
			call = -1
			time.AfterFunc(time.Duration(rand.IntN(8000))*time.Microsecond, func() { _ = cmd.Process.Kill() })
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != -1 {
		return fmt.Errorf("the child was not killed: %w", err)
	}
	return p.check(dir)
}

func TestKill(t *testing.T) {
	dir := t.TempDir()
	p := progress{now: contents{}}
	n := 20 * effort.Times(1)
	for range n {
		must(t, kill(dir, &p, 0, false))
	}
	t.Logf("%d kills, %d steps", n, p.next)
	// At each call of the first steps; Open makes some of them.
	for call := 6; call < 6+min(120, n); call++ {
		for _, after := range []bool{false, true} {
			dir := t.TempDir()
			p := progress{now: contents{}}
			if err := kill(dir, &p, call, after); err != nil {
				t.Errorf("killed at call %d, after it %v: %v", call, after, err)
			}
			must(t, endless(p.next).do(open(t, dir)))
		}
	}
}
