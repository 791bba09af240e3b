package config

import (
	"slices"
	"strings"
)

// MaxLines bounds how many variants of one error line are listed.
const MaxLines = 120

// AggregateErrors joins several errors as Kubernetes does: each once, in brackets.
func AggregateErrors(texts []string) string {
	var once []string
	for _, t := range texts {
		if !slices.Contains(once, t) {
			once = append(once, t)
		}
	}
	if len(once) == 1 {
		return once[0]
	}
	return "[" + strings.Join(once, ", ") + "]"
}
