package checkpoint

import "encoding/json"

// EventKind is the kind of an [Event].
//
// Deprecated: Use [Kind].
type EventKind = Kind

// SumOfJSON returns the input for a checksum of JSON, which is the JSON of *c. If *c cannot be encoded, it returns the error
// instead, whose checksum matches no file.
//
// Deprecated: Use json.Marshal.
func SumOfJSON[C any](c *C) any {
	blob, err := json.Marshal(*c)
	if err != nil {
		return err
	}
	return blob
}
