package assess

import "slices"

// LacksPrerequisite reports whether the kubelet exits because of swap, its credentials or the user namespaces of pods.
func (r *Result) LacksPrerequisite() bool {
	return slices.ContainsFunc(r.Main.found, isUnmetPrerequisite)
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
