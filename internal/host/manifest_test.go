package host

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// What is read of a manifest survives being written again.
func FuzzManifest(f *testing.F) {
	f.Add([]byte(`{"format":1,"facts":{"launch":{"Gaps":[{"Part":"release","Reason":"x"}]},"pods":{"Pods":[{"Containers":[{"CPUs":"1-3"}]}]}}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := parseManifest(text)
		once, unwritable := json.Marshal(m)
		if err != nil || unwritable != nil {
			return
		}
		m, err = parseManifest(once)
		if twice, _ := json.Marshal(m); err != nil || !bytes.Equal(once, twice) {
			t.Errorf("%s became %s, %v", once, twice, err)
		}
	})
}

func TestManifestLimits(t *testing.T) {
	for _, containers := range []string{strings.Repeat(`{},`, maxManifestValues), strings.Repeat(`{"CPUs":"0-8000"},`, 600)} {
		_, err := parseManifest([]byte(`{"format":1,"facts":{"pods":{"Pods":[{"Containers":[` + containers + `{}]}]}}}`))
		if !strings.Contains(fmt.Sprint(err), "is too large") {
			t.Error(err)
		}
	}
}
