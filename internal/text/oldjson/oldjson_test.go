package oldjson

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
)

type block struct {
	Size  uint8 `json:"size"`
	Nodes []int
}

type header struct {
	Checksum int `json:"checksum"`
}

type document struct {
	header
	Entries map[string][]*block `json:"entries,omitempty"`
	ByID    map[int]block
	Raw     json.RawMessage
	Bytes   []byte
	Skipped int `json:"-"`
}

var errorTexts = map[string]string{
	`{"ENTRIES":{"Size":[{"ſize":1,"n\u004fdes":[2]}]},"raw":{"SIZE":1},"skipped":""}`: "<nil>",

	`{"Entries":{"a":[{"SIZE":300}]},"checksum":1}`: "json: cannot unmarshal number 300 into Go struct field block.entries.size of type uint8",
	`{"CHECKSUM":"1"}`:  "json: cannot unmarshal string into Go struct field document.header.checksum of type int",
	`{"byid":{"x":{}}}`: "json: cannot unmarshal number x into Go struct field document.ByID of type int",
	`{"bytes":"a"}`:     "illegal base64 data at input byte 0",
	`{"raw":tr`:         "invalid character ' ' in literal true (expecting 'u')",
	`{"raw":"\x"}`:      "invalid character 'x' in string escape code",
	"\ufeff{}":          "invalid character 'ï' looking for beginning of value",
}

func TestErrorTexts(t *testing.T) {
	for text, want := range errorTexts {
		if err := Unmarshal([]byte(text), new(document)); fmt.Sprint(err) != want {
			t.Errorf("%s:\n got %v\nwant %s", text, err, want)
		}
	}
}

// The standard library words its errors differently, but accepts the same documents and gives the same values.
func FuzzFork(f *testing.F) {
	for text := range errorTexts {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, blob []byte) {
		var got, want document
		err, wantErr := Unmarshal(blob, &got), json.Unmarshal(blob, &want)
		if err != nil && wantErr != nil {
			return
		}
		if err != nil || wantErr != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q:\n got %+v, %v\nwant %+v, %v", blob, got, err, want, wantErr)
		}
	})
}
