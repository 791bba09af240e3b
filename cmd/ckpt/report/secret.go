package report

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// maskChanges returns changes with their values masked, unless o shows secrets.
func (o Options) maskChanges(changes []kubelet.Change) []kubelet.Change {
	if o.ShowSecrets {
		return changes
	}
	return secret.Changes(changes)
}
