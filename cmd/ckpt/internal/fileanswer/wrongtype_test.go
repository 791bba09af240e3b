package fileanswer

import (
	"encoding/json"
	"strings"
	"testing"
)

func FuzzParseTypeError(f *testing.F) {
	f.Add("json: cannot unmarshal number -1 into Go struct field Table.total of type uint64")
	f.Fuzz(func(t *testing.T, text string) {
		if field := parseTypeError(text); field != nil && !strings.Contains(field.cause(), field.name) {
			t.Errorf("the cause %q does not name the field %q", field.cause(), field.name)
		}
	})
}

func TestCauseOfWrongType(t *testing.T) {
	for value, want := range map[string]string{
		"98446744073709551615": "the field total is 98446744073709551615, which is out of range",
		"-1":                   "the field total is -1, which is out of range",
		"1.5":                  "the field total is 1.5, which is not written as a whole number",
		`"7"`:                  "the field total is a string, but the kubelet expects a whole number",
		"[]":                   "the field total is an array, but the kubelet expects a whole number",
	} {
		var table struct {
			Total uint64 `json:"total"`
		}
		err := json.Unmarshal([]byte(`{"total":`+value+`}`), &table)
		if field := parseTypeError(err.Error()); field == nil || field.cause() != want {
			t.Errorf("%v: got %+v, want the cause %q", err, field, want)
		}
	}
}
