package checkpoint

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// BootID returns the ID of the current boot. Store it next to state that a reboot resets, such as the partitions of a device, and
// compare it at the next start. On a system without a boot ID, the error matches errors.ErrUnsupported.
func BootID() (string, error) {
	const file = "/proc/sys/kernel/random/boot_id"
	id, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		err = fmt.Errorf("this system has no boot ID at %q: %w", file, errors.ErrUnsupported)
	}
	return strings.TrimSpace(string(id)), err
}
