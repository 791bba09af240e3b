package host

import (
	"errors"
	"fmt"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/running"
)

// live is a node as package running reads it.
type live struct{ *reader }

func (l live) Names(dir string) []string        { return l.names(dir) }
func (l live) Read(path string) ([]byte, error) { return l.read(path) }

var errPodsRun = errors.New("pods are running")

// readBoot finds out when the machine was started, and whether pods run.
func (r *reader) readBoot() {
	alive, err := running.Alive(live{r})
	switch {
	case err != nil:
		r.Busy = fmt.Errorf("whether pods run is unknown: %w", err)
	case alive:
		r.Busy = errPodsRun
	}
	up, _ := r.read("/proc/uptime")
	var seconds float64
	if _, err := fmt.Sscan(string(up), &seconds); err == nil {
		r.Booted = time.Now().Add(-time.Duration(seconds * float64(time.Second)))
	}
}
