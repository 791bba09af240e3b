package cpumanager

import (
	"testing"

	"k8s.io/utils/cpuset"
)

func TestTooLarge(t *testing.T) {
	for file, want := range map[string]bool{
		`{"entries":{"pod":{"1-20240101" :"2"}}}`:          false,
		`{"data":"{\"entries\":{\"1-20240101\":{}}}"}`:     false,
		`{"defaultCpuSet":"0-8191"}`:                       false,
		`{"defaultCpuSet":"0-8191,{"}`:                     false,
		`{"data":"{\"defaultCpuSet\":\"0,2-999999,0\"}"}`:  false, // the range is counted only once
		`{"defaultCpuSet":"0-999999999"}`:                  true,
		`{"defaultCpuSet":"0-999999999,{"}`:                true,
		`{"defaultCpuSet":"0-999999999,\""}`:               true,
		`{"defaultCpuSet":"{--,0-999999999"}`:              true, // kubelets up to 1.17 skip the first part
		`{"data":"{\"defaultCpuSet\":\"0-999999999\"}"}`:   true,
		`{"data":"{\"defaultCpuSet\":\"0-999999999,{\"}"}`: true,
	} {
		if why := (Kind{}).TooLarge([]byte(file)); (why != "") != want {
			t.Errorf("TooLarge(%s) = %q, want a reason: %t", file, why, want)
		}
	}
}

// FuzzCPUList: the bound on CPU sets counts as many CPUs as the sets have.
func FuzzCPUList(f *testing.F) {
	for _, s := range []string{"", "0", "0-3,8", "0-", "9-3", "1,,2", "0-99999999999", "-1", "0x2", "+1-+3", "5-5,5", " 1", "9223372036854775807", "9223372036854775806-9223372036854775807", "1-2-3", "5-4"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, list string) {
		n := countCPUs(list)
		if n > maxCPUs {
			return
		}
		for name, parse := range map[string]func(string) (cpuset.CPUSet, error){"now": cpuset.Parse, "early": parseBefore118} {
			if set, err := parse(list); err == nil && set.Size() > n {
				t.Fatalf("%s: %q has %d CPUs, counted %d", name, list, set.Size(), n)
			}
		}
	})
}
