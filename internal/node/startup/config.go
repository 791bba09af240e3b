package startup

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// checkConfig records the errors with which the kubelet refuses to load its configuration.
func (s *start) checkConfig() {
	for _, r := range s.config.Refusals {
		prefix := ""
		if r.Panics {
			prefix = "panic: "
		}
		var faults []Step
		for _, f := range r.Faults {
			st := Step{Error: f.Text, Prefix: prefix, Path: f.Path, File: f.Value, Own: r.Own}
			if f.Path == "kind" {
				st.cause = finding.NoConfigKind
			}
			faults = append(faults, st)
		}
		s.failTogether(StageConfig, faults, r.Lines)
	}
	s.checkStrictDecoding()
	s.markPassed(StageConfig)
}

// checkStrictDecoding records the unknown and duplicate fields that a kubelet logs and then
// tolerates. Unless Input.Lenient is set they end the start, as they do for a manager alone.
func (s *start) checkStrictDecoding() {
	if len(s.config.Strict) == 0 {
		return
	}
	text := config.StrictError(s.config.Strict).Error()
	if !s.input.Lenient {
		s.fail(StageConfig, Step{Error: text, Path: quotedName(text)})
		return
	}
	unknown := func(fault error) bool { return strings.HasPrefix(fault.Error(), "unknown field") }
	cause := finding.FieldsIgnored
	effects := []string{"drops the fields that it does not know", "takes the last of those that are there twice"}
	if !slices.ContainsFunc(s.config.Strict, unknown) {
		cause, effects = finding.FieldTwice, effects[1:]
	} else if !slices.ContainsFunc(s.config.Strict, func(fault error) bool { return !unknown(fault) }) {
		effects = effects[:1]
	}
	warning := "the kubelet logs \"" + text + "\" and " + strings.Join(effects, ", and ")
	s.addStep(StageConfig, Step{OK: true, cause: cause, Path: quotedName(text), Warning: warning})
}

// quotedName returns the first quoted name in a text.
func quotedName(text string) string {
	_, rest, _ := strings.Cut(text, `"`)
	name, _, _ := strings.Cut(rest, `"`)
	return name
}
