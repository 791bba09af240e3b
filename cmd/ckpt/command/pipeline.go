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
		// workerCtx only stops the workers. Results are checked against ctx itself, because a derived context ends a
		// moment later than its parent, and by then an interrupt may already have cut a read short.
		workerCtx, stop := context.WithCancel(ctx)
		defer stop()
		type job struct {
			item   T
			result chan R
		}
		// One job is under way at a time, plus three for each goroutine after the first. Each channel has room for
		// all jobs, so no send waits.
		maxJobs := 1 + 3*(n-1)
		idle := make(chan *job, maxJobs)
		defer close(idle)
		for range maxJobs {
			idle <- &job{result: make(chan R, 1)}
		}
		jobs := make(chan *job, maxJobs)
		order := make(chan *job, maxJobs) // the same jobs, in the order in which to yield them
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
					if workerCtx.Err() != nil {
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
			var result R
			if err == nil {
				result, _, err = receiveOrCancel(ctx, j.result)
			}
			if !yield(result, err) || err != nil {
				return
			}
			idle <- j
		}
	}
}

// receiveOrCancel waits for a value from c, or for ctx to end. If c is closed, more is false and err is nil. Otherwise
// more is true, and err is the error of ctx. So even a value that was received comes with an error if ctx has ended,
// because the work that produced it may have been cut short.
func receiveOrCancel[T any](ctx context.Context, c <-chan T) (v T, more bool, err error) {
	select {
	case v, more = <-c: // c comes first if both are ready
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
