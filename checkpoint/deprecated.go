package checkpoint

import "encoding/json"

// EventKind is the kind of an [Event].
//
// Deprecated: Use [Kind].
type EventKind = Kind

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
