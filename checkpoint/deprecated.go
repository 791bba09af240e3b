package checkpoint

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
)

// EventKind is the kind of an [Event].
//
// Deprecated: Use [Kind].
type EventKind = Kind

// BootID returns the ID of the current boot. On a system without one, the error matches
// errors.ErrUnsupported.
//
// Deprecated: Read /proc/sys/kernel/random/boot_id.
func BootID() (string, error) {
	const file = "/proc/sys/kernel/random/boot_id"
	id, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		err = fmt.Errorf("no boot id at %q: %w", file, errors.ErrUnsupported)
	}
	return strings.TrimSpace(string(id)), err
}

// SumOfJSON returns what a checksum of JSON covers: the JSON of *c, or else the error, whose
// checksum matches no file.
//
// Deprecated: Use json.Marshal.
func SumOfJSON[C any](c *C) any {
	blob, err := json.Marshal(*c)
	if err != nil {
		return err
	}
	return blob
}
