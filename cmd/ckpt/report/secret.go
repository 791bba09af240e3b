package report

import (
	"regexp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
	"github.com/kubeckpt/ckpt/internal/text/secret"
)

// maskChanges returns changes with their values masked, unless o shows secrets.
func (o Options) maskChanges(changes []kubelet.Change) []kubelet.Change {
	if o.ShowSecrets {
		return changes
	}
	return diagnosis.MaskedChanges(changes)
}

// HidePods masks the podList field in the text of an allocated_pods_state, since the specs of pods in it may have
// secrets.
func HidePods(text string) string {
	return podListPattern.ReplaceAllString(text, `${1}"`+secret.Hidden+`"`)
}

var podListPattern = regexp.MustCompile(`(?i)("podList"\s*:\s*)("[^"]*"?|\[[^\]]*\]?)`)
