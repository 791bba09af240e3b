package report

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
)

// together says once what is true of several feature gates. A release can drop dozens.
func together(all []problem) (some []problem) {
	several := strings.NewReplacer("its feature is", "their features are", "it came", "they came")
	for _, p := range all {
		i := slices.IndexFunc(some, func(q problem) bool { return p.gates != nil && q.state == p.state })
		if i < 0 {
			some = append(some, p)
			continue
		}
		q := &some[i]
		q.gates = slices.Concat(q.gates, p.gates)
		q.what = "feature gates " + page.And(q.gates...) + strings.Replace(q.state, " is ", " are ", 1)
		if q.cause = several.Replace(q.cause); q.cause != several.Replace(p.cause) {
			q.cause = ""
		}
	}
	return some
}

// inLines are instructions as people read them, each once, and one for all that is removed
// in one place.
func inLines(steps []instruction) (texts []string) {
	for _, in := range steps {
		var names []string
		for _, other := range steps {
			if in.removes != "" && strings.TrimSuffix(other.text, other.removes) == strings.TrimSuffix(in.text, in.removes) && !slices.Contains(names, other.removes) {
				names = append(names, other.removes)
			}
		}
		if text := strings.TrimSuffix(in.text, in.removes) + page.And(names...); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	// One run of ckpt fix does all or nothing.
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return slices.Contains(texts, text+allowLoss) })
}
