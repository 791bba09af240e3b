package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// LacksPrerequisite reports whether the kubelet exits because of swap, its credentials or the user namespaces of pods.
func (r *Result) LacksPrerequisite() bool {
	return slices.ContainsFunc(r.Main.found, isUnmetPrerequisite)
}

// VerifyCommandForFailure returns a command that shows why the kubelet of r does not start. r may be nil.
//
// With --kubelet-flags, ckpt verify does not check swap and the credentials. For those faults, the command reads the node with
// ownFlags instead.
func (r *Result) VerifyCommandForFailure(ownFlags NodeFlags) string {
	isHiddenByFlags := func(p problem.Problem) bool { return isOneOf(p, finding.SwapOn, finding.CredentialUnusable) }
	if r == nil || r.Options.Flags.Kubelet == nil || !slices.ContainsFunc(r.Main.found, isHiddenByFlags) {
		return r.VerifyCommand()
	}
	ch := r.mainChecker()
	_, changes := ch.prerequisiteSettings()
	verify := ch.command.verifyAt(here)
	verify.flags = &ownFlags
	verify.args += SetFlags(changes)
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
