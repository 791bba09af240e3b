package config

import (
	"strings"
	"testing"
)

// The errors are those that kubelet 1.36 printed for these flags, as far as they are not worded here.
func TestFlagSyntax(t *testing.T) {
	for flags, want := range map[string]string{
		"--version=v1.36.3-gke.1662000 --v=2":   "",
		"--version=false":                       "",
		"--version=v1.36.4":                     `version "v1.36.4" must match major/minor/patch of default version`,
		"--version=v1.36":                       `illegal version string "v1.36"`,
		"--version=1.36.3":                      `strconv.ParseBool: parsing "1.36.3": invalid syntax`,
		"--version v1.36.3":                     "unknown command v1.36.3",
		"--version=raw":                         "exits",
		"--help":                                "exits",
		"--address=010.0.0.1":                   "",
		"--address=fe80::1%eth0":                "is not a valid IP address",
		"--housekeeping-interval=10s":           "",
		"--housekeeping-interval=10":            "flag: parse error",
		"--application-metrics-count-limit=1.5": "flag: parse error",
		`--cluster-dns=10.0.0.1"`:               `bare " in non-quoted-field`,
		"--manifest-url-header=A:b,C":           "malformed pair, expect string:string",
		"--vmodule=a=1,":                        "",
		"--vmodule=a":                           `"a" does not have the pattern=N format`,
		"--register-with-taints=a.io/b=c:NoSchedule,d:NoExecute,e-": "",
		"--register-with-taints=A.io/b:NoSchedule":                  "invalid taint spec",
		"--register-with-taints=a/b/c:NoSchedule":                   "invalid taint spec",
		"--register-with-taints=a=b_:NoSchedule":                    "invalid taint spec",
		"--register-with-taints=a=b":                                "invalid taint spec: a=b",
		"--register-with-taints=a=b:Never":                          "invalid taint effect: Never, unsupported taint effect",
		"--register-with-taints=a:NoSchedule,a=b:NoSchedule":        "duplicated taints with the same key and effect",
	} {
		const installed = "v1.36.3-gke.1500"
		source := Source{Line: NewLine(strings.Fields(flags)), Versions: []string{installed}, Installed: installed}
		got := ""
		for _, r := range source.Config().In("1.36").Refusals {
			got += r.Lines[0]
		}
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got the error %q, want %q", flags, got, want)
		}
	}
}

func FuzzFlagValue(f *testing.F) {
	for i, row := range flagTable() {
		if row.kind != "string" && row.kind != "bool" {
			f.Add(uint8(i), "v1.36.3,a=b:NoSchedule")
		}
	}
	f.Fuzz(func(t *testing.T, i uint8, value string) {
		row := flagTable()[int(i)%len(flagTable())]
		_, joined := NewLine([]string{"--" + row.name + "=" + value}).parseFlags("1.36", "v1.36.3")
		_, apart := NewLine([]string{"--" + row.name, value}).parseFlags("1.36", "v1.36.3")
		if !row.valueIsOptional() && (joined == nil) != (apart == nil) {
			t.Errorf("--%s with %q: %v, but as two arguments: %v", row.name, value, joined, apart)
		}
	})
}

func TestIsInvalidName(t *testing.T) {
	for _, tt := range []struct {
		path, text string
		want       bool
	}{
		{"registerWithTaints.key", "example.com/gpu", false},
		{"registerWithTaints.key", "", true},
		{"registerWithTaints.value", "a b", true},
		{"registerWithTaints.value", "", false},
		{"clusterDomain", "a b", false},
	} {
		if got := IsInvalidName(tt.path, tt.text); got != tt.want {
			t.Errorf("%s: %q: got %t, want %t", tt.path, tt.text, got, tt.want)
		}
	}
}
