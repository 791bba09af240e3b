package host

import (
	"fmt"
	"time"
)

// readBoot finds out when the machine was started.
func (r *reader) readBoot() {
	up, _ := r.read("/proc/uptime")
	var seconds float64
	if _, err := fmt.Sscan(string(up), &seconds); err == nil {
		r.Booted = time.Now().Add(-time.Duration(seconds * float64(time.Second)))
	}
}
