package config

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestWithValueMeansTheSameAsARepeatedFlag(t *testing.T) {
	const options = "--cpu-manager-policy-options"
	for _, c := range []struct{ line, flag, value, want string }{
		{"--max_pods 5 -v 2", "--max-pods", "7", "-v 2 --max-pods=7"},
		{"--kube-reserved=cpu=1,pid=9 --kube_reserved memory=1Gi", "--kube-reserved", "cpu=2", "--kube-reserved=pid=9,memory=1Gi,cpu=2"},
		{"'--eviction-hard=a<1,b<2'", "--eviction-hard", "a<3", "--eviction-hard=b<2,a<3"},
		{"--reserved-memory=0:memory=1Gi", "--reserved-memory", "1:memory=2Gi", "--reserved-memory=0:memory=1Gi;1:memory=2Gi"},
		{options + "=a=true", options, "b=true", options + "=a=true " + options + "=b=true"},
	} {
		line, err := ParseLine(c.line)
		if err != nil {
			t.Fatal(err)
		}
		extended := line.WithValue(c.flag, c.value)
		if got := extended.String(); got != c.want {
			t.Errorf("%s with %s=%s is %s, want %s", c.line, c.flag, c.value, got, c.want)
		}
		want, _ := line.With(c.flag+"="+c.value).parseFlags("1.37", "")
		if got, err := extended.parseFlags("1.37", ""); err != nil || !cmp.Equal(got, want) {
			t.Errorf("%s gives %v (%v), want %v", extended, got, err, want)
		}
	}
}
