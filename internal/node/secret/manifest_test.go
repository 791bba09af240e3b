package secret

import (
	"strconv"
	"strings"
	"testing"
)

func FuzzManifestError(f *testing.F) {
	f.Add(`"], spec.a: Forbidden: `, `'), please check config file`)
	f.Fuzz(func(t *testing.T, before, after string) {
		const password = "wal+nut" // no field has such a name
		value := strconv.Quote(before + password + after)
		for _, text := range []string{
			"couldn't parse as pod(Object 'Kind' is missing in '" + value + "'), please check config file",
			"invalid pod: [spec.hostname: Invalid value: " + value + "]",
		} {
			if got := ManifestError(text); strings.Contains(got, password) {
				t.Errorf("%s is masked as %s", text, got)
			}
		}
	})
}
