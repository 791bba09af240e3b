package config

import "strings"

// MaxLines bounds how many variants of one error line are listed.
const MaxLines = 120

// AggregateErrors joins error texts as Kubernetes does. It removes duplicates, and puts brackets around two or more.
func AggregateErrors(texts []string) string {
	var distinct []string
	seen := map[string]bool{}
	for _, t := range texts {
		if !seen[t] {
			seen[t] = true
			distinct = append(distinct, t)
		}
	}
	if len(distinct) == 1 {
		return distinct[0]
	}
	return "[" + strings.Join(distinct, ", ") + "]"
}
