package command

import (
	"io"
	"sync"
	"time"
)

// delayedWriter buffers output until the buffer is full or flushDelay has passed. With ten thousand files, a write
// for each line would take as long as the checks. The timer flushes the buffer even if reading the next file hangs.
type delayedWriter struct {
	w     io.Writer
	timer *time.Timer

	mu  sync.Mutex
	buf []byte
	err error // of the first write that failed
}

const (
	flushDelay = 20 * time.Millisecond
	flushSize  = 32 << 10 // bytes
)

// newDelayed returns a delayedWriter to w, with its flush timer running. The caller closes it.
func newDelayed(w io.Writer) *delayedWriter {
	d := &delayedWriter{w: w, buf: make([]byte, 0, flushSize+flushSize/4)}
	d.timer = time.AfterFunc(flushDelay, func() { d.flush() })
	return d
}

// Write buffers p, and flushes if the buffer is full. A write into an empty buffer starts the timer that flushes it
// after flushDelay. Write returns the first error of any write so far.
func (d *delayedWriter) Write(p []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.buf) == 0 {
		d.timer.Reset(flushDelay)
	}
	d.buf = append(d.buf, p...)
	if len(d.buf) >= flushSize {
		d.flushLocked()
	}
	return len(p), d.err
}

// flush writes the buffer, and returns the first error of any write so far.
func (d *delayedWriter) flush() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.flushLocked()
	return d.err
}

// flushLocked writes and empties the buffer; after a failed write it only empties it. The caller holds d.mu.
func (d *delayedWriter) flushLocked() {
	if d.err == nil && len(d.buf) > 0 {
		_, d.err = d.w.Write(d.buf)
	}
	d.buf = d.buf[:0]
}

// close stops the timer and flushes.
func (d *delayedWriter) close() error {
	d.timer.Stop()
	return d.flush()
}
