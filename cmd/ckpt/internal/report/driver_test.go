package report

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
)

func TestClaimAfterAMissingOneKeepsItsName(t *testing.T) {
	const kubeletsClaims = `[
		{"ClaimUID": "1", "Namespace": "prod", "ClaimName": "lost", "DriverState": {"gpu.example.com": {"Devices": [{}]}}},
		{"ClaimUID": "2", "Namespace": "prod", "ClaimName": "kept"}]`
	var claims []kubelet.Claim
	if err := json.Unmarshal([]byte(kubeletsClaims), &claims); err != nil {
		t.Fatal(err)
	}
	checkpoint := dradriver.Checkpoint{Driver: "gpu.example.com", Claims: []dradriver.Claim{{UID: "2"}}}
	var names []string
	for _, claim := range DriverOf("checkpoint.json", checkpoint, claims).Claims {
		names = append(names, claim.Name)
	}
	if want := []string{"prod/kept", "prod/lost"}; !slices.Equal(names, want) {
		t.Errorf("got the names %q, want %q", names, want)
	}
}

func TestRequestsWithoutLimits(t *testing.T) {
	holder := assignee{Requests: map[string]string{"cpu": "2"}}
	if got := holder.describeRequests(); got != "cpu 2" {
		t.Errorf("got %q, want %q", got, "cpu 2")
	}
}
