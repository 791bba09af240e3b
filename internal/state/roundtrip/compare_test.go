package roundtrip

import (
	"bytes"
	"encoding/json"
	"testing"
)

// keepsDigits decodes a number in Value as a json.Number instead of a float64.
type keepsDigits struct{ Value any }

func (k *keepsDigits) UnmarshalJSON(data []byte) error {
	type members keepsDigits // has no UnmarshalJSON, which avoids a recursion
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	return decoder.Decode((*members)(k))
}

func TestFloatDecodedAsNumberIsNoLoss(t *testing.T) {
	for _, value := range []any{float64(0.1), float32(0.1)} {
		_, decoded, err := Marshal(&keepsDigits{value})
		if err != nil || decoded.Value != json.Number("0.1") {
			t.Errorf("a %T is decoded as %#v with the error %v, want the number 0.1", value, decoded.Value, err)
		}
	}
}
