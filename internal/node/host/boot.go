package host

import (
	"fmt"
	"time"
)

// live is a node as package running reads it.
type live struct{ *reader }

func (l live) Names(dir string) []string        { return l.names(dir) }
func (l live) Read(path string) ([]byte, error) { return l.read(path) }

// readBoot finds out when the machine was started.
func (r *reader) readBoot() {
	up, _ := r.read("/proc/uptime")
	var seconds float64
	if _, err := fmt.Sscan(string(up), &seconds); err == nil {
		r.Booted = time.Now().Add(-time.Duration(seconds * float64(time.Second)))
	}
}
