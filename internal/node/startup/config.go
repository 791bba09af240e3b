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
	for _, refusal := range s.config.Refusals {
		prefix := ""
		if refusal.Panics {
			prefix = "panic: "
		}
		var faults []Step
		for _, fault := range refusal.Faults {
			// Step.File is the offending value, here from the configuration.
			// Own says that the text is ckpt's own wording, not the kubelet's.
			st := Step{Error: fault.Text, Prefix: prefix, Path: fault.Path, File: fault.Value, Own: refusal.Own}
			if fault.Path == "kind" {
				st.Cause = finding.NoConfigKind
			}
			faults = append(faults, st)
		}
		s.failTogether(StageConfig, faults, refusal.Lines)
	}
	s.checkStrictDecoding()
	s.markPassed(StageConfig)
}

// checkStrictDecoding handles unknown and duplicate fields in the configuration. With Input.Lenient it records a
// warning, since a kubelet logs and then tolerates them. Without it they fail the start.
func (s *start) checkStrictDecoding() {
	faults := s.config.Strict
	if len(faults) == 0 {
		return
	}
	if s.input.Lenient {
		s.addStep(StageConfig, toleratedFieldsStep(faults))
		return
	}
	text := config.StrictError(faults).Error()
	s.fail(StageConfig, Step{Error: text, Path: quotedName(text)})
}

// toleratedFieldsStep returns the warning for unknown and duplicate fields in the configuration, which the kubelet logs and
// then tolerates. faults has the decoder's error for each such field. For a misspelt field among the first MaxFaults, the
// warning also suggests the intended name.
func toleratedFieldsStep(faults []error) Step {
	isUnknown := func(fault error) bool { return strings.HasPrefix(fault.Error(), "unknown field") }
	isDuplicate := func(fault error) bool { return !isUnknown(fault) }
	cause := finding.FieldTwice
	var effects []string
	if slices.ContainsFunc(faults, isUnknown) {
		cause = finding.FieldsIgnored
		effects = append(effects, "ignores the unknown fields in its configuration")
	}
	if slices.ContainsFunc(faults, isDuplicate) {
		effects = append(effects, "uses the last value of each duplicate field")
	}
	logged := config.StrictError(faults).Error()
	warning := "the kubelet " + strings.Join(effects, ", and ") + ", which does not stop it (it logs: " + logged + ")"
	for _, fault := range faults[:min(len(faults), MaxFaults)] {
		name := quotedName(fault.Error())
		if meant := config.IntendedField(name); meant != "" && isUnknown(fault) {
			warning += "; " + name + " is probably a misspelling of " + meant
		}
	}
	return Step{OK: true, Cause: cause, Path: quotedName(logged), Warning: warning}
}

// quotedName returns the first quoted name in a text.
func quotedName(text string) string {
	_, rest, _ := strings.Cut(text, `"`)
	name, _, _ := strings.Cut(rest, `"`)
	return name
}
