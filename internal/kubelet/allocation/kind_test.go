package allocation

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

func TestRequestAboveLimit(t *testing.T) {
	request, _ := quantity.Parse("250m")
	for text, want := range map[string]bool{"100m": true, "250m": false, "0": false} {
		limit, _ := quantity.Parse(text)
		resources := Requirements{Requests: List{"cpu": request}, Limits: List{"cpu": limit}}
		warned := false
		Kind{}.Check(&State{Pods: map[string]Pod{"p": {ContainerResources: map[string]Requirements{"c": resources}}}}, func(finding.Finding) { warned = true })
		if warned != want {
			t.Errorf("request 250m, limit %s: warned %t, want %t", text, warned, want)
		}
	}
}
