package input

import (
	"bytes"
	"io"
	"sync"
)

// Pipes are the pipes that the user has given to a command, by their paths, such as "-" or /dev/fd/63. Several paths may
// stand for the same pipe.
type Pipes map[string]*Pipe

// Pipe is input that can be read only once, and whose writer may be slow. It may be used by several goroutines.
type Pipe struct {
	mu   sync.Mutex
	rest io.Reader

	// Reader.ReadFile keeps its result here for later calls.
	readOnce sync.Once
	content  []byte
	err      error
}

// NewPipe returns a pipe that reads from r.
func NewPipe(r io.Reader) *Pipe { return &Pipe{rest: r} }

// Read implements io.Reader.
func (p *Pipe) Read(buf []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rest.Read(buf)
}

// Unread puts back the bytes that the caller has read to find out what kind of input the pipe has.
func (p *Pipe) Unread(head []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rest = io.MultiReader(bytes.NewReader(head), p.rest)
}

// readPipe reads the rest of the pipe at path into buf.
func (r *Reader) readPipe(path string, buf []byte) ([]byte, error) {
	const unknownSize = 0
	return r.readLimited(path, buf[:0], r.Pipes[path], unknownSize)
}
