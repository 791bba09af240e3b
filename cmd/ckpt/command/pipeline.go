package command

import (
	"context"
	"iter"
	"runtime"
)

// worker has the buffer that a goroutine reuses for each file.
type worker struct {
	buf []byte
}

// maxWorkers limits the number of files in memory. More workers would only wait for the printer or the disk.
const maxWorkers = 4

func workerCount() int { return min(runtime.GOMAXPROCS(0), maxWorkers) }

// inOrder calls judge for each item on n goroutines, and yields the results in the order of the items. With one
// goroutine, it starts on an item only after the previous result has been yielded. If ctx ends first, it yields ctx's
// error and stops, without waiting for a call that hangs.
func inOrder[T, R any](ctx context.Context, items iter.Seq[T], n int, judge func(*worker, T) R) iter.Seq2[R, error] {
	return func(yield func(R, error) bool) {
		// Results are checked against ctx, not working. A derived context ends a moment later than its parent, and by
		// then an interrupt may already have cut a read short.
		working, stop := context.WithCancel(ctx)
		defer stop()
		type job struct {
			item   T
			result chan R
		}
		// Each further goroutine may get three items ahead. Each channel has room for all jobs, so no send waits.
		underWay := 1 + 3*(n-1)
		idle := make(chan *job, underWay)
		defer close(idle)
		for range underWay {
			idle <- &job{result: make(chan R, 1)}
		}
		jobs := make(chan *job, underWay)
		order := make(chan *job, underWay) // the same jobs, in the order in which to yield them
		go func() {
			defer close(jobs)
			for item := range items {
				j, wanted := <-idle
				if !wanted {
					return
				}
				j.item = item
				order <- j
				jobs <- j
			}
			close(order)
		}()
		for range n {
			go func() {
				var w worker
				for j := range jobs {
					if working.Err() != nil {
						return
					}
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
			idle <- j
		}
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
