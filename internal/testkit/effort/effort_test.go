package effort

import (
	"flag"
	"maps"
	"slices"
	"strings"
	"testing"
)

// startedWith pretends that the tests were started with this CKPT_EFFORT and these flags.
func startedWith(t *testing.T, effort, flags string) {
	t.Setenv("CKPT_EFFORT", effort)
	own := flag.CommandLine
	t.Cleanup(func() { flag.CommandLine = own })
	flag.CommandLine = flag.NewFlagSet("", flag.ContinueOnError)
	flag.String("test.run", "", "")
	flag.Int("test.count", 1, "")
	flag.Bool("update", false, "")
	if err := flag.CommandLine.Parse(strings.Fields(flags)); err != nil {
		t.Fatal(err)
	}
}

func TestEffort(t *testing.T) {
	type result struct {
		times, every    int
		quick, mayMount bool
	}
	quick := result{times: 1, every: 10 * quickShare, quick: true}
	for _, test := range []struct {
		effort, flags string
		want          result
	}{
		{"", "", quick},
		{"", "-test.count=1", quick},
		{"0", "", quick},
		{"much", "", quick},
		{"", "-test.run=X", result{times: 2, every: 10}},
		{"", "-update", result{times: 2, every: 10}},
		{"1", "", result{times: 2, every: 10, mayMount: true}},
		{"4", "-test.run=X", result{times: 8, every: 2, mayMount: true}},
		{"20", "", result{times: 40, every: 1, mayMount: true}},
	} {
		startedWith(t, test.effort, test.flags)
		if got := (result{Times(2), Every(10), Quick(), MayMount()}); got != test.want {
			t.Errorf("CKPT_EFFORT=%q with %q: %+v, want %+v", test.effort, test.flags, got, test.want)
		}
	}
}

func TestFew(t *testing.T) {
	table := map[string]int{"a": 1, "b": 2, "c": 3, "d": 4, "e": 5}
	for effort, want := range map[string][]int{"": {1, 4}, "1": {1, 2, 3, 4, 5}} {
		startedWith(t, effort, "")
		if got := slices.Sorted(maps.Values(FewOf(2, table))); !slices.Equal(got, want) {
			t.Errorf("CKPT_EFFORT=%q: %v, want %v", effort, got, want)
		}
	}
}
