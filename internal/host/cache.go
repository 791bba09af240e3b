package host

import (
	"cmp"
	"sync"

	"github.com/kubeckpt/ckpt/internal/host/input"
)

// Cache keeps the inputs that the caller gives once for many nodes: the list of pods and the
// description of a machine. Each is then read only once. The zero value is an empty cache.
type Cache struct {
	pods    once[*podList]
	machine once[Machine]

	// regularContainers are the kubelets' answers on the containers of pods.
	regularContainers struct {
		sync.Mutex
		byUID map[string][]string
	}
}

// once is the result of a read that is done when it is first needed.
type once[T any] struct {
	done  sync.Once
	value T
	err   error
}

// get returns the result of read. Only the first call runs read; later calls return the same value and error.
func (o *once[T]) get(read func() (T, error)) (T, error) {
	o.done.Do(func() { o.value, o.err = read() })
	return o.value, o.err
}

// cache returns the cache of the inputs that many nodes share. If the caller has given none, it returns a new, empty one.
func (opts Options) cache() *Cache { return cmp.Or(opts.Cache, new(Cache)) }

// readOutsideRoot reads one of opts.Pipes or a file of this machine, whatever the node's root is.
func (opts Options) readOutsideRoot(path string) ([]byte, error) {
	c, err := (&input.Reader{Pipes: opts.Pipes}).ReadFile(path, nil)
	return c.Bytes, err
}
