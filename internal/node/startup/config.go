package startup

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// checkConfig records the errors with which the kubelet refuses to load its configuration. Each refusal is one line in
// the kubelet's log, and may name several faults.
func (s *start) checkConfig() {
	for _, r := range s.config.Refusals {
		prefix := ""
		if r.Panics {
			prefix = "panic: "
		}
		var faults []Step
		for _, f := range r.Faults {
			// Step.File is the offending value, here from the configuration.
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

// checkStrictDecoding handles unknown and duplicate fields in the configuration. With Input.Lenient it records a
// warning, since a kubelet logs and then tolerates them. Without it they fail the start.
func (s *start) checkStrictDecoding() {
	if len(s.config.Strict) == 0 {
		return
	}
	text := config.StrictError(s.config.Strict).Error()
	if !s.input.Lenient {
		s.fail(StageConfig, Step{Error: text, Path: quotedName(text)})
		return
	}
	isUnknown := func(fault error) bool { return strings.HasPrefix(fault.Error(), "unknown field") }
	isDuplicate := func(fault error) bool { return !isUnknown(fault) }
	cause := finding.FieldTwice
	var effects []string
	if slices.ContainsFunc(s.config.Strict, isUnknown) {
		cause = finding.FieldsIgnored
		effects = append(effects, "ignores the unknown fields")
	}
	if slices.ContainsFunc(s.config.Strict, isDuplicate) {
		effects = append(effects, "uses the last value of each duplicate field")
	}
	warning := "the kubelet logs \"" + text + "\" and " + strings.Join(effects, ", and ")
	for _, fault := range s.config.Strict[:min(len(s.config.Strict), MaxFaults)] {
		name := quotedName(fault.Error())
		if meant := config.IntendedField(name); meant != "" && isUnknown(fault) {
			warning += "; " + name + " is probably a misspelling of " + meant
		}
	}
	s.addStep(StageConfig, Step{OK: true, cause: cause, Path: quotedName(text), Warning: warning})
}

// quotedName returns the first quoted name in a text.
func quotedName(text string) string {
	_, rest, _ := strings.Cut(text, `"`)
	name, _, _ := strings.Cut(rest, `"`)
	return name
}
