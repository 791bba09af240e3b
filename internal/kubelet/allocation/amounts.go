package allocation

import (
	"bytes"
	"encoding/base64"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// isSimpleQuantity reports whether text is a whole number of up to 15 digits, with an optional common suffix such as "Mi". Other
// valid quantities exist, but the fast checksum scanner leaves them to the JSON decoder.
func isSimpleQuantity(text []byte) bool {
	const maxDigits = 15
	digits := 0
	for digits < len(text) && '0' <= text[digits] && text[digits] <= '9' {
		digits++
	}
	if digits == 0 || digits > maxDigits {
		return false
	}
	switch suffix := text[digits:]; string(suffix) {
	case "", "n", "u", "m", "k", "M", "G", "T", "P", "E", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei":
		return true
	}
	return false
}

// dumpQuantity appends to dst what a kubelet hashes for the quantity text, such as "500m": the printed fields of its
// resource.Quantity struct. It serves the fast checksum scanner, and handles only whole numbers with a common suffix or
// none. For any other text it returns false, which leaves the file to the JSON decoder.
func dumpQuantity(dst, text []byte) ([]byte, bool) {
	if !isSimpleQuantity(text) {
		return dst, false
	}
	q, err := quantity.ParseHashed(string(text))
	if err != nil {
		return dst, false
	}
	start := len(dst)
	dst, err = checksum.AppendDump(dst, q, quantity.PrintedNames())
	if err != nil {
		return dst, false
	}
	// The quantity is a value in a map, where the kubelet prints it without its type.
	withoutType := dst[start+len("(resource.Quantity)"):]
	return append(dst[:start], withoutType...), true
}

// isBase64 reports whether text is valid, padded base64. Go's decoder silently skips line feeds, which a kubelet never
// writes there, so they are refused separately.
func isBase64(text []byte) bool {
	_, err := base64.StdEncoding.Strict().AppendDecode(nil, text)
	return err == nil && bytes.IndexByte(text, '\n') < 0
}
