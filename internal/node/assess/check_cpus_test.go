package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

func TestNewCPUsNeedOnlyAFix(t *testing.T) {
	n := withPinnedPod(t, testNode(staticPolicy, 6))
	wantDecision(t, n, decision{Stops: true, Codes: []string{finding.CPUsChanged.Code}, Actions: []string{"run-fix"}})
}

// Only a running kubelet can drain the pod whose CPU is gone.
func TestLostCPUsNeedADrain(t *testing.T) {
	n := withPinnedPod(t, testNode(staticPolicy, 3))
	wantDecision(t, n, decision{Stops: true, Codes: []string{finding.CPUsChanged.Code}, Actions: []string{"run-fix"}})

	n.Kubelet.Running = true
	wantDecision(t, n, decision{Stops: true, Codes: []string{finding.CPUsChanged.Code}, Actions: []string{"drain", "stop-pods", "run-fix", "resume-pods", "uncordon"}})
}
