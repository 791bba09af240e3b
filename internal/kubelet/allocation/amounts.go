package allocation

import (
	"bytes"
	"encoding/base64"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// isPlain reports whether text is a whole number of up to 15 digits, with an optional common suffix such as "Mi". Other
// valid quantities exist, but the fast checksum scanner leaves them to the JSON decoder.
func isPlain(text []byte) bool {
	i := 0
	for i < len(text) && text[i]-'0' < 10 {
		i++
	}
	if i == 0 || i > 15 {
		return false
	}
	switch string(text[i:]) {
	case "", "n", "u", "m", "k", "M", "G", "T", "P", "E", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei":
		return true
	}
	return false
}

// dumpQuantity parses text as a quantity, and appends it to dst as it is printed in the text that a checksum covers. It
// returns false unless text is a whole number with a common suffix or none.
func dumpQuantity(dst, text []byte) ([]byte, bool) {
	if !isPlain(text) {
		return dst, false
	}
	q, err := quantity.ParseHashed(string(text))
	if err != nil {
		return dst, false
	}
	start := len(dst)
	dst, err = checksum.AppendDump(dst, q, quantity.PrintedNames())
	// As an element of a map it stands without its type.
	return append(dst[:start], dst[start+len("(resource.Quantity)"):]...), err == nil
}

// isBase64 reports whether text is whole groups of base64.
func isBase64(text []byte) bool {
	_, err := base64.StdEncoding.Strict().AppendDecode(nil, text)
	return err == nil && bytes.IndexByte(text, '\n') < 0
}
