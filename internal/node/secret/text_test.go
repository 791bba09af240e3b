package secret

import (
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	const line = `E0303 09:00:00.000000 900 cpu_manager.go:226] "Policy start error" err="not all reserved cpus: \"0-1,16\" are present"`
	for text, want := range map[string]string{
		line: line,
		"unknown command HTTPS_PROXY=http://ops:1234@proxy": "unknown command ********",
		`failed to admit pod "shop/cart-0" with 1536Mi`:     `failed to admit pod "shop/cart-0" with 1536Mi`,
		`failed to admit pod "shop/till-0"`:                 `failed to admit pod "********"`,
		"error: swordfish 123456789012345678901234":         "error: ******** ********",
	} {
		if got := Text(text, WordsOf("shop/cart-0")); got != want {
			t.Errorf("Text(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestKinds(t *testing.T) {
	for text, want := range map[string]string{
		"0-3,8":              "numbers ID",
		"1h30m":              "numbers name ID path",
		"1.5Gi":              "numbers name ID path",
		"5%":                 "numbers",
		"cpuManagerPolcy":    "name ID path",
		"GPU-8f6a3c1e":       "ID path",
		"0000:3b:02.1":       "ID",
		"k9Xw2mQv7LpZ":       "path",
		"/etc/k.yaml --v=2":  "",
		"http://ops:pw@host": "",
	} {
		var got []string
		for i, is := range []func(string) bool{IsNumbers, IsName, IsID, IsPath} {
			if is(text) {
				got = append(got, []string{"numbers", "name", "ID", "path"}[i])
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q counts as %q, want %q", text, got, want)
		}
	}
}

// Whatever stands around an unknown word, Text does not show it.
func FuzzText(f *testing.F) {
	f.Add(`err="x \"`, `\" y"`)
	f.Fuzz(func(t *testing.T, before, after string) {
		const marker = "k9Xw2mQv7LpZ"
		if got := Text(before + marker + after); strings.Contains(got, marker) {
			t.Errorf("got %q, want it without %s", got, marker)
		}
	})
}

func TestChange(t *testing.T) {
	for _, tt := range []struct{ path, old, now, want string }{
		{`entries["uid"]["app"]`, "2-3", "2;3", `entries["uid"]["app"] 2-3 2;3`},
		{`entries["uid"]["memory[0 1]"].size`, "1", "2", `entries["uid"]["memory[0 1]"].size 1 2`},
		{"policyName", "static", "static TOKEN=abc", "policyName static ********"},
		{"Claims[0].ResourceHandles[0].Data", "abc", "abd", "Claims[0].ResourceHandles[0].Data ******** ********"},
		{"PodDeviceEntries[0]", "", `{"PodUID":"uid","AllocResp":"abcd"}`, `PodDeviceEntries[0]  {"PodUID":"uid","AllocResp":"********"}`},
		{`entries["a TOKEN=b"].size TOKEN=c`, "1", "2", `entries["********"].size ******** 1 2`},
	} {
		old, now := storedValues(tt.path, tt.old, tt.now)
		if got := storedPath(tt.path) + " " + old + " " + now; got != tt.want {
			t.Errorf("got %s, want %s", got, tt.want)
		}
	}
}
