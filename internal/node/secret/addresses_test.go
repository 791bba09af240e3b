package secret

import (
	"bytes"
	"cmp"
	"fmt"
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
	"1.1.1.1-1.1.1.5 cam-3-44.0.0.7":        "203.0.113.1-203.0.113.2 cam-3-203.0.113.3",

	"10.0.0.1 127.0.0.1 0.0.0.0 169.254.20.10 100.64.0.1 255.255.255.0 192.0.2.9": "",
	"::1 :: fe80::1 fd00:2345::1 2001:db8::9":                                     "",
	"v1.30.2.1 1.2.3.4.5 44.0.0.700 0000:3b:00.1 2026-01-02T03:04:05Z":            "",
	"3-1.2.3.4 usb3-12.2.3.4:1.0 usb-0000:00:14.0-1.2.3.4 usb-0:1.2.3.4":          "",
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

var nodeNames = map[string]string{
	"ip-44-7-8-9":                         "ip-203-0-113-1",
	"44-7-8-9.ip.example.com":             "203-0-113-1.ip.example.com",
	"ec2-44-7-8-9.compute-1.example.com":  "ec2-203-0-113-1.compute-1.example.com",
	"vps044-007-008-009":                  "vps203-0-113-1",
	"master1.44.7.8.9.nip.io":             "master1.203.0.113.1.nip.io",
	"master10.44.7.8.9.nip.io":            "master10.203.0.113.1.nip.io",
	"static.9.8.7.44.clients.example.com": "static.203.0.113.1.clients.example.com",
	"static.230.8.7.44.example.com":       "static.203.0.113.1.example.com",
	"ip-100-64-7-44":                      "ip-100-64-7-44",
	"worker-10-44-7-8-9":                  "worker-203-0-113-1",
	"ip-44-0-0-9-2026":                    "ip-203-0-113-1",
	"ip-44-10-8-9-2xk4f":                  "ip-203-0-113-1-2xk4f",
	"db-2A01-4f8--7.sslip.io":             "db-2001-db8--1.sslip.io",
	"3.1.2.4":                             "203.0.113.1",

	"ip-10-0-7-8": "", "ec2-172-31-7-8": "", "worker-1-192-168-7-8": "", "master1.10.0.7.8.nip.io": "", "fd00-10--7.sslip.io": "", "rack-4-7-8": "",
}

func TestAddressInANodeNameIsReplaced(t *testing.T) {
	around := func(name string) string {
		return name + " kube-system_etcd-0-" + name + "_1a2b 144-7-8-9 44-7-8-90 45-7-8-9"
	}
	for name, want := range nodeNames {
		if got := AddressesOfNode(name).ReplaceString(around(name)); got != around(cmp.Or(want, name)) {
			t.Errorf("%s became %s, want the name %s", around(name), got, cmp.Or(want, name))
		}
	}
}

func FuzzNodeName(f *testing.F) {
	for name := range nodeNames {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if !IsHostName(name) {
			return
		}
		addresses, zeroed := AddressesOfNode(name), []byte(name)
		addresses.zero(zeroed)
		if replaced := addresses.ReplaceString(name); !IsHostName(fmt.Sprintf("%.253s", replaced)) || (replaced == name) != (string(zeroed) == name) {
			t.Errorf("%q became %q and %q, want a host name, and both ways to find an address or neither", name, replaced, zeroed)
		}
	})
}

func FuzzAddresses(f *testing.F) {
	for text := range withAddresses {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		replaced, zeroed := new(Addresses).Replace(text), bytes.Clone(text)
		new(Addresses).zero(zeroed)
		if bytes.Equal(replaced, text) != bytes.Equal(zeroed, text) {
			t.Errorf("%q became %q and %q, want both ways to find an address, or neither", text, replaced, zeroed)
		}
	})
}
