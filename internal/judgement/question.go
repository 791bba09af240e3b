package judgement

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// stdin is the name of standard input.
const stdin = "-"

// Question says for which kubelets a file is judged, and how much work the judgement may take.
type Question struct {
	// Name is the path as the user gave it, or "-" for standard input. It replaces Options.FileName.
	Name string
	// Options select the kubelets. Their Policy may be in any case, and is ignored for a kind that has no such policy.
	kubelet.Options
	// Policies has a policy for each kind of file. It takes precedence over Options.Policy.
	Policies map[kubelet.Kind]string
	// Unchecked returns the user's flags that cannot be checked with a file of this kind alone. It may be nil.
	Unchecked func(kubelet.Kind) []string
	// OnNode is set if the caller also checks the file, and any repair of it, against its node.
	OnNode bool
	// ShowSecrets leaves a driver's checkpoint and the excerpt of a damaged file unmasked.
	ShowSecrets bool
	// PodName returns the name of a pod, or "". It may be nil.
	PodName func(uid string) string
	// Search looks for the cause of damage. Without it, the judgement has no cause and no repair, but the same outcome.
	Search Search
}

// Search returns what may have damaged a file, as [kubelet.Diagnose] does.
type Search func(blob []byte, o kubelet.Options) []kubelet.Explanation

// KubeletOptions returns the question as package kubelet takes it for a file of this kind.
func (q Question) KubeletOptions(kind kubelet.Kind) kubelet.Options {
	o := q.Options
	if !pipename.Is(q.Name) {
		o.FileName = q.Name
	}
	o.Policy = cmp.Or(q.Policies[kind], PolicyAsSpelledBy(q.Policy, kind))
	return o
}

// verdictOn returns what each selected kubelet does with blob.
func (q Question) verdictOn(blob []byte) kubelet.Verdict {
	file := kubelet.Open(blob)
	v := file.Judge(q.KubeletOptions(kubelet.Unknown))
	if o := q.KubeletOptions(v.Kind); o.Policy != "" { // only the kind shows which policy applies
		v = file.Judge(o)
	}
	return v
}

// FixRelease returns the value of --kubelet for a suggested ckpt fix, or "". That command takes only one release, whose
// start ckpt can simulate.
func FixRelease(releases []string) string {
	if len(releases) == 1 && slices.Contains(startup.Releases(), releases[0]) {
		return releases[0]
	}
	return ""
}

// PolicyAsSpelledBy returns policy in the spelling that files of this kind use, such as "static" for the CPU manager and
// "Static" for the memory manager. It returns "" if that kind has no such policy.
func PolicyAsSpelledBy(policy string, kind kubelet.Kind) string {
	for _, p := range config.PoliciesOf[kind] {
		if strings.EqualFold(p, policy) {
			return p
		}
	}
	return ""
}
