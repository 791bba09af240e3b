package command

import (
	"context"
	"iter"
	"runtime"
)

// worker is what a goroutine that judges files keeps from one to the next.
type worker struct {
	buf []byte
}

// maxWorkers bounds the files that are held at once. More would wait for the
// printer, or for the disk.
const maxWorkers = 4

func workerCount() int { return min(runtime.GOMAXPROCS(0), maxWorkers) }

// inOrder calls judge for each item on n goroutines, and yields the results in the order of the items. If ctx ends
// first, it yields ctx's error and stops, without waiting for a call that hangs.
func inOrder[T, R any](ctx context.Context, items iter.Seq[T], n int, judge func(*worker, T) R) iter.Seq2[R, error] {
	if n == 1 {
		return oneByOne(ctx, items, judge)
	}
	return func(yield func(R, error) bool) {
		// Only ctx itself says whether there was an interrupt: what is derived from
		// it ends a moment later, when a read may have been cut short already.
		working, stop := context.WithCancel(ctx)
		defer stop()
		type job struct {
			item   T
			result chan R
		}
		jobs := make(chan *job)
		order := make(chan *job, 2*n) // the same jobs, in the order in which to yield them
		done := make(chan *job, 2*n)  // to be used again
		go func() {
			defer close(jobs)
			for item := range items {
				var j *job
				select {
				case j = <-done:
				default:
					j = &job{result: make(chan R, 1)}
				}
				j.item = item
				if !sendOrCancel(working, order, j) || !sendOrCancel(working, jobs, j) {
					return
				}
			}
			close(order)
		}()
		for range n {
			go func() {
				var w worker
				for j := range jobs {
					j.result <- judge(&w, j.item)
				}
			}()
		}
		for {
			j, more, err := receiveOrCancel(ctx, order)
			if !more {
				return
			}
			var f R
			if err == nil {
				f, _, err = receiveOrCancel(ctx, j.result)
			}
			if !yield(f, err) || err != nil {
				return
			}
			select {
			case done <- j:
			default:
			}
		}
	}
}

// oneByOne is inOrder without reading ahead: it starts on an item only after the previous result has been yielded. The
// work still runs in a goroutine, so that the end of ctx is noticed during a call that hangs.
func oneByOne[T, R any](ctx context.Context, items iter.Seq[T], judge func(*worker, T) R) iter.Seq2[R, error] {
	return func(yield func(R, error) bool) {
		begin := make(chan struct{}, 1)
		defer close(begin)
		results := make(chan R, 1)
		go func() {
			var w worker
			for item := range items {
				if _, ok := <-begin; !ok {
					return
				}
				results <- judge(&w, item)
			}
			close(results)
		}()
		for {
			begin <- struct{}{}
			f, more, err := receiveOrCancel(ctx, results)
			if !more || !yield(f, err) || err != nil {
				return
			}
		}
	}
}

// sendOrCancel sends v unless ctx ends first, and reports whether it did.
func sendOrCancel[T any](ctx context.Context, c chan<- T, v T) bool {
	select {
	case c <- v:
		return true
	case <-ctx.Done():
		return false
	}
}

// receiveOrCancel receives from c until ctx ends; more is false only if c is closed. A value that
// arrives after ctx has ended comes with ctx's error, since its read may have been cut short.
func receiveOrCancel[T any](ctx context.Context, c <-chan T) (v T, more bool, err error) {
	select {
	case v, more = <-c:
	default:
		select {
		case v, more = <-c:
		case <-ctx.Done():
			more = true
		}
	}
	if more {
		err = ctx.Err()
	}
	return v, more, err
}
