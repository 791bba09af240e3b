package host

import (
	"slices"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

var kubeletUser = []string{"kubelet", "990"}

func TestRangesOf(t *testing.T) {
	for content, want := range map[string][]config.IDRange{
		"kubelet:65536:131072": {{First: 65536, Count: 131072}},
		"# kubelet:1:1\nkubelet2:2:2\nubuntu:3\nkubelet:65536:4294967296\n": {{First: 65536, Count: 1 << 32}},
		"ubuntu:100000:65536\n":                   nil,
		"kubelet:65536:65536\n990:131072:65536\n": {{First: 65536, Count: 65536}, {First: 131072, Count: 65536}},
	} {
		if got, parses := rangesOf(kubeletUser, content); !parses || !slices.Equal(got, want) {
			t.Errorf("%q gives the ranges %v, and parses is %v; want %v", content, got, parses, want)
		}
	}
	for _, content := range []string{"kubelet:3", "kubelet:x:65536", "kubelet:65536:65536\r\n", "kubelet:65536:65536\n990\n"} {
		if _, parses := rangesOf(kubeletUser, content); parses {
			t.Errorf("%q parses", content)
		}
	}
}

func FuzzRangesOf(f *testing.F) {
	f.Add("kubelet:x:990:990::/:/bin/false\n", "ubuntu:100000:65536\nkubelet:65536:7208960\n")
	f.Add("kubelet:::", "kubelet:9223372036854775807:1")
	f.Fuzz(func(t *testing.T, passwd, subuid string) {
		ranges, _ := rangesOf(namesOfKubeletUser(passwd), subuid)
		for _, r := range ranges {
			if r.First < 0 || r.End() < r.First {
				t.Errorf("the range %v is negative or overflows", r)
			}
		}
	})
}
