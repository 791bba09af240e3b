package paste

import (
	"encoding/json"
	"testing"
)

var truncatedFiles = map[string]string{
	`{"policyName":"static","entries":{"a":{"c":"1-4"},"b":{"c":"5-`:          `{"policyName":"static","entries":{"a":{"c":"1-4"},"b":{}}}`,
	`{"policyName":"static","entries":{"a":{"c":"1-4"`:                        `{"policyName":"static","entries":{"a":{"c":"1-4"}}}`,
	"$ cat f\n{\"policyName\":\"sta\ntic\",\"defaultCpuSet\":\"0\",\"ent\n$ ": `{"policyName":"static","defaultCpuSet":"0"}`,
	`{"policyName":"static","entries":{"a":{"c":"1"}, ...},"checksum":1}`:     `{"policyName":"static","entries":{"a":{"c":"1"}}}`,
	`{"Data":"{\"kind\":\"K\",\"List\":[{\"a\":\`:                             `{"Data":"{\"kind\":\"K\",\"List\":[{}]}"}`,
	`{"data":"{\"entries\":{\"a`:                                              `{"data":"{\"entries\":{}}","checksum":0}`,
	`{"data":"{}","note":"cut\`:                                               `{"data":"{}"}`,
	`{"policyName":"static","checksum":1,"data":"{\"entries\":{}`:             `{"policyName":"static","checksum":1}`,

	`{"policyName":"static","checksum":1}`:  "",
	`{"policyName":"static"?,"checksum":1}`: "",
	`{"other":"JSON",`:                      "",
}

func TestReadable(t *testing.T) {
	for text, want := range truncatedFiles {
		if got := string(Readable([]byte(text))); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// A file whose end is present is not truncated, wherever its JSON breaks.
func TestReadableIgnoresCompleteFiles(t *testing.T) {
	for _, text := range []string{
		`{"policyName":"static,"entries":{"a":{"c":"1"}},"checksum":123}`,
		`{"policyName":"static","entries":{"a":{{"c":"1"}},"checksum":123}`,
		`{"policyName":"static","checksum:123}`,
		`{"policyName":"static","checksum":1x3}`,
		`{"policyName":"static","checksum":1"3}node:~$ `,
		`{"policyName":"static","checksum":1,"data":"{}?,"dataChecksum":123}`,
	} {
		if got := Readable([]byte(text)); got != nil {
			t.Errorf("%s: got %s, want nothing", text, got)
		}
	}
}

func FuzzReadable(f *testing.F) {
	for text := range truncatedFiles {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if got := Readable(text); got != nil && !json.Valid(got) {
			t.Errorf("got %q, want valid JSON", got)
		}
	})
}
