package host

import (
	"fmt"
	"time"
)

// bootTime returns when the node was booted, by /proc/uptime. It returns the zero time if that cannot be read.
func bootTime(files nodeFiles) (booted time.Time) {
	up, _ := files.readFile("/proc/uptime")
	var seconds float64
	if _, err := fmt.Sscan(string(up), &seconds); err == nil {
		booted = time.Now().Add(-time.Duration(seconds * float64(time.Second)))
	}
	return booted
}
