package kubelet

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// JudgeDirectory returns the verdict for a path that is a directory instead of a state file. A container runtime
// creates such a directory when it is asked to mount a file that does not exist yet.
func JudgeDirectory(o Options) Verdict {
	v := Verdict{Kind: Unknown, State: StateUnreadable, Checksums: []Checksum{}, Kubelets: []Answer{}, Findings: []Finding{}}
	k := kindNamed(o.kind())
	if k == nil {
		return v
	}
	v.Kind, v.Kubelets = Kind(k.Name()), k.withDirectory(&o)
	row := finding.Directory
	if k.Dispensable() {
		row = row.As(finding.Warning)
	}
	if n := len(v.Kubelets); n > 0 {
		v.Findings = append(v.Findings, row.At("", v.Kubelets[n-1].Error))
	}
	return v
}

func (k typed[S]) withDirectory(o *Options) []Answer {
	q := o.question("")
	all := []Answer{}
	readError := func(path string) error { return fmt.Errorf("read %s: is a directory", path) }
	for _, a := range format.Unreadable(k.Kind, &q, readError) {
		all = append(all, answerOf(k.Name(), a))
	}
	return all
}
