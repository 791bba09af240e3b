package secret

import (
	"bytes"
	"testing"
)

var withAddresses = map[string]string{
	"--node-ip=44.0.0.7,2a01:4f8::7":        "--node-ip=203.0.113.1,2001:db8::2",
	"44.0.0.7 44.0.0.8 044.000.0.7.":        "203.0.113.1 203.0.113.2 203.0.113.1.",
	"https://44.0.0.7:6443/ 44.0.1.0/24":    "https://203.0.113.1:6443/ 203.0.113.2/24",
	"[2A01:4f8::7]:10250 node:2a01:4f8::7:": "[2001:db8::1]:10250 node:2001:db8::1:",
	"2a01:4f8:1:2:3:4:5:6:10250":            "2001:db8::1:10250",
	"2a01:4f8::/64":                         "2001:db8::1/64",
	"::ffff:44.0.0.7 ::ffff:2c00:7":         "::ffff:203.0.113.1 203.0.113.1",
	"lab_etcd-44.0.0.7_1a2b dev44.0.0.7":    "lab_etcd-203.0.113.1_1a2b dev203.0.113.1",

	"10.0.0.1 127.0.0.1 0.0.0.0 169.254.20.10 100.64.0.1 255.255.255.0 192.0.2.9": "",
	"::1 :: fe80::1 fd00:2345::1 2001:db8::9":                                     "",
	"v1.30.2.1 1.2.3.4.5 44.0.0.700 0000:3b:00.1 2026-01-02T03:04:05Z":            "",
}

func TestPublicAddressesAreReplaced(t *testing.T) {
	for text, want := range withAddresses {
		if want == "" {
			want = text
		}
		if got := new(Addresses).ReplaceString(text); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}

func FuzzAddresses(f *testing.F) {
	for text := range withAddresses {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		replaced, zeroed := new(Addresses).Replace(text), bytes.Clone(text)
		zeroAddresses(zeroed)
		if bytes.Equal(replaced, text) != bytes.Equal(zeroed, text) {
			t.Errorf("%q became %q and %q, want both ways to find an address, or neither", text, replaced, zeroed)
		}
	})
}
