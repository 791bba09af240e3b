package report

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// maskExplanations returns explanations with their secret values masked, unless o shows secrets.
func maskExplanations(list []kubelet.Explanation, o Options) []kubelet.Explanation {
	out := make([]kubelet.Explanation, 0, len(list))
	for _, e := range list {
		if !o.ShowSecrets {
			e = secret.Explanation(e)
		}
		out = append(out, e)
	}
	return out
}
