package assess

import "slices"

// LacksPrerequisite reports whether the kubelet exits because of swap, its credentials or the user namespaces of pods.
func (r *Result) LacksPrerequisite() bool {
	return slices.ContainsFunc(r.Main.found, isUnmetPrerequisite)
}

// WithPrerequisitesMet returns the result that the node has without the faults of [Result.LacksPrerequisite], or r itself if it has
// none. Such a fault does not protect any pod, because an operator ends it in a moment, and systemd then starts the kubelet.
// So ckpt fix judges all risks by this result.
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
