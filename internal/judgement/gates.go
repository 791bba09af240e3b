package judgement

import (
	"fmt"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// GateNames names feature gates for a sentence, as in "the feature gate A". A gate that must be turned off has "off" after
// its name.
func GateNames(gates map[string]bool) string {
	var names []string
	for name, on := range sorted.All(gates) {
		if !on {
			name += " off"
		}
		names = append(names, name)
	}
	return words.Plural(len(names), "the feature gate ", "the feature gates ") + words.And(names...)
}

// GatesFlag returns the flag of ckpt that sets these feature gates, as in "--gates A=true".
func GatesFlag(gates map[string]bool) string {
	var settings []string
	for name, on := range sorted.All(gates) {
		settings = append(settings, fmt.Sprintf("%s=%t", name, on))
	}
	return "--gates " + strings.Join(settings, ",")
}
