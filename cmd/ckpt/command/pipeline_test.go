package command

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/host/input"
)

// items are n files that need not exist.
func items(n int) func(yield func(input.Item) bool) {
	return func(yield func(input.Item) bool) {
		for i := range n {
			if !yield(input.Item{Name: fmt.Sprint(i)}) {
				return
			}
		}
	}
}

func TestInOrder(t *testing.T) {
	for _, n := range []int{1, 2, 4} {
		var got []string
		for f, err := range inOrder(t.Context(), items(100), n, func(_ *worker, item input.Item) report.File {
			if item.Name[len(item.Name)-1] == '0' {
				time.Sleep(time.Millisecond) // is overtaken
			}
			return report.File{Name: item.Name}
		}) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, f.Name)
		}
		if len(got) != 100 || got[37] != "37" || !slices.IsSortedFunc(got, func(a, b string) int {
			return len(a)*1000 - len(b)*1000 + strings.Compare(a, b)
		}) {
			t.Errorf("%d workers: %q", n, got)
		}
	}
}

// An interrupt ends the run although a read hangs, or the search for files, and
// leaves what was finished before it.
func TestInOrderInterrupted(t *testing.T) {
	for _, workers := range []int{1, 2} {
		for _, hangs := range []string{"read", "search"} {
			ctx, interrupt := context.WithCancel(t.Context())
			hang := make(chan struct{})
			found := func(yield func(input.Item) bool) {
				for item := range items(100) {
					if hangs == "search" && item.Name == "10" {
						interrupt()
						<-hang
					}
					if !yield(item) {
						return
					}
				}
			}
			n := 0
			var last error
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				for _, err := range inOrder(ctx, found, workers, func(_ *worker, item input.Item) report.File {
					if hangs == "read" && item.Name == "10" {
						interrupt()
						<-hang
					}
					return report.File{Name: item.Name}
				}) {
					if last = err; err == nil {
						n++
					}
				}
			}()
			<-ended
			close(hang)
			if n > 10 || last != context.Canceled {
				t.Errorf("%d workers, hanging %s: %d files, although the 11th hangs, and at last %v", workers, hangs, n, last)
			}
		}
	}
}

// first is a context that ends before anything derived from it does.
type first struct{ context.Context }

func (first) Value(any) any                { return nil }
func (first) AfterFunc(func()) func() bool { return func() bool { return true } }

// A read that an interrupt cuts short is no result, however soon it returns.
func TestInOrderCutShort(t *testing.T) {
	for _, workers := range []int{1, 2} {
		ctx, interrupt := context.WithCancel(t.Context())
		for f, err := range inOrder(first{ctx}, items(1), workers, func(*worker, input.Item) report.File {
			interrupt()
			return report.File{Name: "cut short"}
		}) {
			if err != context.Canceled {
				t.Errorf("%d workers: %q, %v, want the interrupt", workers, f.Name, err)
			}
		}
	}
}

// What is at its end did not end early, even if it is asked after an interrupt.
func TestAwait(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	c := make(chan int, 2)
	c <- 1
	c <- 2
	if v, more, err := receiveOrCancel(ctx, c); v != 1 || !more || err != nil {
		t.Errorf("before: %d, %t, %v", v, more, err)
	}
	interrupt()
	if _, more, err := receiveOrCancel(ctx, c); !more || err != context.Canceled {
		t.Errorf("what comes after: %t, %v", more, err)
	}
	if _, more, err := receiveOrCancel(ctx, c); !more || err != context.Canceled {
		t.Errorf("nothing comes: %t, %v", more, err)
	}
	close(c)
	for range 100 {
		if _, more, err := receiveOrCancel(ctx, c); more || err != nil {
			t.Fatalf("the end: %t, %v", more, err)
		}
	}
}

func TestInOrderStops(t *testing.T) {
	for _, workers := range []int{1, 3} {
		n := 0
		for range inOrder(t.Context(), items(1000), workers, func(_ *worker, item input.Item) report.File { return report.File{} }) {
			if n++; n == 5 {
				break
			}
		}
		if n != 5 {
			t.Errorf("%d workers: %d files", workers, n)
		}
	}
}

// A diagnosis prints its progress, which must not get into the answer before it.
func TestOneWorkerWaitsForThePrinter(t *testing.T) {
	var begun atomic.Int32
	printed := int32(0)
	for range inOrder(t.Context(), items(20), 1, func(*worker, input.Item) int32 { return begun.Add(1) }) {
		time.Sleep(time.Millisecond)
		printed++
		if got := begun.Load(); got != printed {
			t.Fatalf("%d items were begun while number %d was printed", got, printed)
		}
	}
}
