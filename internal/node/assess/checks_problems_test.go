package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

func TestLossOnceStartedNamesARejectionOnce(t *testing.T) {
	p := Problem{Problem: problem.Problem{Code: finding.PodRejected.Code},
		headline: "may stop prod/db", details: []string{"prod/db may be rejected with OutOfcpu"}}
	if got, want := p.lossOnceStarted(), "once the kubelet starts, prod/db may be rejected with OutOfcpu"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLossOnceStartedNeedsNoCause(t *testing.T) {
	p := Problem{headline: "ignores the claims of prod/db"}
	if got, want := p.lossOnceStarted(), "once it starts, the kubelet ignores the claims of prod/db"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
