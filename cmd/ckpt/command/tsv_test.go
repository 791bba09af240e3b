package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// The first line has the outcome and its reason, and all lines fit into the status of a pod.
func TestTSV(t *testing.T) {
	t.Parallel()
	for i, s := range effort.Sample(fakenode.Situations) {
		args := s.CommandLine(sharedTree(t, s), "verify", "-o", "tsv")
		if i%10 == 0 {
			args = append(args, "--strict", "--kubelet", strings.Join(startup.Releases(), ","))
		}
		code, out, errs := run(0, nil, args...)
		if code == exitUsage {
			continue
		}
		first := strings.Split(out, "\t")
		if lines := strings.Count(out, "\n"); lines == 0 || len(first) != 5*lines+1 || len(out+errs) > 2048 ||
			first[1] != assess.Outcome(code).String() || (first[2] != "") != (code == exitBad) || (first[4] == "") != (code == exitGood) {
			t.Errorf("%s: exit code %d: %q", s.Title, code, out+errs)
		}
	}
}
