package kubelet

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
)

// pasted is what is known of a state file within other text.
type pasted struct {
	kind    kind // of the first file; nil: there is none
	finding Finding
}

func findPasted(blob []byte) *pasted {
	t := paste.Find(blob)
	if t == nil {
		return &pasted{}
	}
	for _, file := range t.Files {
		switch k := Open(file).kindOfContent(); {
		case k == nil:
		case !t.Ambiguous() && k.open(file).Good():
			return &pasted{k, finding.Pasted.At("", t.Cause())}
		case t.Evident():
			return &pasted{k, finding.PastedBeyondFix.At("", t.Cause())}
		}
	}
	return &pasted{}
}

// judgePasted adds a finding to the verdict on a damaged file if the file looks pasted or saved by an editor. The
// kubelets' answers are still about the unchanged bytes.
func (f *Opened) judgePasted(v Verdict, o Options) Verdict {
	if f.pasted == nil {
		f.pasted = findPasted(f.blob)
	}
	if f.pasted.kind == nil {
		return v
	}
	if v.Kind == Unknown {
		v = f.asKind(f.pasted.kind).judge(&o, "")
	}
	// The first finding is the damage. Its own hint would blame a power cut or an older file.
	v.Findings[0].Hint = f.pasted.finding.Hint
	v.Findings = slices.Insert(v.Findings, 1, f.pasted.finding)
	return v
}
