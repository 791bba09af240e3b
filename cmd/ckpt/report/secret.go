package report

import (
	"regexp"

	"github.com/kubeckpt/ckpt/internal/text/secret"
)

// redact masks value if it looks like a secret, unless o shows secrets.
func (o Options) redact(key, value string) string {
	if o.ShowSecrets {
		return value
	}
	return secret.Mask(key, value)
}

const hidden = secret.Hidden

// HidePods hides the whole pods in the text of an allocated_pods_state, which hold
// passwords in plain text. In a damaged file they may stand under any name, and in pieces.
func HidePods(text string) string {
	return secret.HideEncoded(podListPattern.ReplaceAllString(text, `${1}"`+hidden+`"`), hidden)
}

var podListPattern = regexp.MustCompile(`(?i)("podList"\s*:\s*)("[^"]*"?|\[[^\]]*\]?)`)
