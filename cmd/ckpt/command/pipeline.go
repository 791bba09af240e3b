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

// inOrder calls judge for each item on several goroutines, and yields the results in the order of the items. With one
// worker, it starts on an item only after the previous result has been yielded. If ctx ends first, it yields ctx's
// error and stops, without waiting for a call that hangs.
//
// Each item travels in a task. One goroutine (feed) puts the task into two queues: toJudge for the workers, and toYield
// for the loop below. That loop waits for the result of the oldest task, yields it, and hands the task back for reuse.
func inOrder[T, R any](ctx context.Context, items iter.Seq[T], workers int, judge func(*worker, T) R) iter.Seq2[R, error] {
	return func(yield func(R, error) bool) {
		// workerCtx only stops the workers. The loop below checks ctx instead, because workerCtx ends a moment later.
		// In that moment, the result of a read that an interrupt has cut short would pass for a complete one.
		workerCtx, stopWorkers := context.WithCancel(ctx)
		defer stopWorkers()
		queues := newTaskQueues[T, R](workers)
		defer close(queues.idle) // this ends feed
		go queues.feed(items)
		for range workers {
			go queues.work(workerCtx, judge)
		}
		for {
			next, more, err := receiveOrCancel(ctx, queues.toYield)
			if !more { // all items are done; an interrupt is reported through err instead
				return
			}
			if err != nil {
				var noResult R
				yield(noResult, err)
				return
			}
			result, _, err := receiveOrCancel(ctx, next.result)
			if !yield(result, err) || err != nil {
				return
			}
			queues.idle <- next
		}
	}
}

// task is one item on its way through inOrder. A task is reused for a later item once its result has been yielded.
type task[T, R any] struct {
	item   T
	result chan R
}

// taskQueues connect the goroutines of inOrder. There is a fixed number of tasks, which limits the items in memory.
type taskQueues[T, R any] struct {
	idle    chan *task[T, R] // tasks without an item
	toJudge chan *task[T, R] // tasks that wait for a worker
	toYield chan *task[T, R] // all tasks with an item, in the order of the items
}

// newTaskQueues returns the queues of inOrder for the given number of workers, with all tasks idle. A task carries one
// item, so the number of tasks limits how far the workers can run ahead of the output. A single worker gets one task,
// and so never runs ahead. Each queue has room for all tasks, so sending to a queue never blocks.
func newTaskQueues[T, R any](workers int) taskQueues[T, R] {
	const tasksPerExtraWorker = 3
	tasks := 1 + tasksPerExtraWorker*(workers-1)
	q := taskQueues[T, R]{
		idle:    make(chan *task[T, R], tasks),
		toJudge: make(chan *task[T, R], tasks),
		toYield: make(chan *task[T, R], tasks),
	}
	for range tasks {
		q.idle <- &task[T, R]{result: make(chan R, 1)}
	}
	return q
}

// feed hands the items to the workers of inOrder. For each item it waits for an idle task, puts the item into it, and
// queues that task twice: for a worker, and for the loop that yields the results in order. It stops early if q.idle is
// closed, which means that no more results are wanted.
func (q taskQueues[T, R]) feed(items iter.Seq[T]) {
	defer close(q.toJudge)
	for item := range items {
		next, wanted := <-q.idle
		if !wanted {
			return // nobody reads toYield any more, so it need not be closed
		}
		next.item = item
		q.toYield <- next
		q.toJudge <- next
	}
	close(q.toYield)
}

// work is the loop of one worker. It calls judge for queued tasks until there are no more, or ctx ends.
func (q taskQueues[T, R]) work(ctx context.Context, judge func(*worker, T) R) {
	var w worker
	for next := range q.toJudge {
		if ctx.Err() != nil {
			return
		}
		next.result <- judge(&w, next.item)
	}
}

// receiveOrCancel waits for a value from c, or for ctx to end. There are three cases.
//
// If c is closed, more is false and err is nil. That holds even if ctx has ended, because the work is complete.
//
// If a value arrives while ctx is active, more is true and err is nil.
//
// If ctx has ended, more is true and err is ctx's error. The caller must not use v then, because an interrupt may have
// cut short the work that produced it.
func receiveOrCancel[T any](ctx context.Context, c <-chan T) (v T, more bool, err error) {
	select {
	case v, more = <-c: // try c alone first, because select chooses at random if c and ctx are both ready
	default:
		select {
		case v, more = <-c:
		case <-ctx.Done():
			return v, true, ctx.Err()
		}
	}
	if !more {
		return v, false, nil
	}
	return v, true, ctx.Err()
}
