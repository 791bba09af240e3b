package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// LacksPrerequisite reports whether the kubelet exits because of swap, its credentials or the user namespaces of pods.
func (r *Result) LacksPrerequisite() bool {
	return slices.ContainsFunc(r.Main.found, isUnmetPrerequisite)
}

// VerifyCommandForFailure returns a command that shows why the kubelet of r, which may be nil, does not start. ckpt verify does not
// check swap and credentials with --kubelet-flags. For those faults, the command gets the flags own, which select the node's own settings.
func (r *Result) VerifyCommandForFailure(own NodeFlags) string {
	if r == nil || r.Options.Flags.Kubelet == nil {
		return r.VerifyCommand()
	}
	ch := r.mainChecker()
	has := func(code finding.Row) bool {
		return slices.ContainsFunc(r.Main.found, func(p problem.Problem) bool { return isOneOf(p, code) })
	}
	verify := ch.command.verifyAt(here)
	if has(finding.SwapOn) || has(finding.CredentialUnusable) {
		verify.flags = &own
	}
	if has(finding.SwapOn) && !ch.isSureThat(config.Effective.RefusesSwap) { // only the user's settings refuse swap
		verify.args += SetFlags([]string{config.FailSwapOnField + "=true"})
	}
	return verify.String()
}

// WithPrerequisitesMet returns the result for the same node with all prerequisites met. ckpt fix judges risks by this result.
// A missing prerequisite does not protect pods for long: once the operator supplies it, systemd starts the kubelet.
func (r *Result) WithPrerequisitesMet() *Result {
	if !r.LacksPrerequisite() {
		return r
	}
	if r.withPrerequisites == nil {
		o := r.Options
		o.assumesPrerequisites = true
		met, err := evaluate(r.Snapshot, o, r.mainChecker().Find)
		if err != nil { // the same simulation has succeeded for r
			return r
		}
		r.withPrerequisites = met
	}
	return r.withPrerequisites
}
