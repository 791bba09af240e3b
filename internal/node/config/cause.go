package config

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/charset"
)

// explainDecodeError returns why the kubelet cannot load a configuration file, given its error. That is the innermost
// error, unless there is a plainer reason: macOS metadata, UTF-16, or an invalid amount.
func explainDecodeError(f File, err error) string {
	const appleDoubleMagic = "\x00\x05\x16\x07"
	doc, syntaxErr := toJSON(f.Bytes)
	switch {
	case bytes.HasPrefix(f.Bytes, []byte(appleDoubleMagic)):
		return "it is a metadata file that macOS added, and should be removed"
	case charset.Detect(f.Bytes).IsUTF16() && (syntaxErr != nil || !json.Valid(doc)):
		return "it was saved as UTF-16; the kubelet says: " + rootCause(err).Error()
	case quantity.IsSyntaxError(err):
		if invalid := invalidAmountIn(doc); invalid != nil {
			return invalid.Error()
		}
	}
	return rootCause(err).Error()
}

// invalidAmountIn returns an error for the first limit in the reservedMemory of a JSON document that is not a valid
// quantity, or nil.
func invalidAmountIn(doc []byte) error {
	var fields struct {
		ReservedMemory []struct{ Limits map[string]string }
	}
	json.Unmarshal(doc, &fields) // the error does not matter: a limit that is a number stays "", and the rest is decoded
	for i, reservation := range fields.ReservedMemory {
		for name, text := range sorted.All(reservation.Limits) {
			if _, err := quantity.ParseTyped(text); err != nil && text != "" {
				return fmt.Errorf("reservedMemory[%d].limits.%s: %w", i, name, err)
			}
		}
	}
	return nil
}
