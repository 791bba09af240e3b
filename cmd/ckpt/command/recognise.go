package command

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/sniff"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// relabelForeignFile corrects a verdict of "damaged" if blob is of another file type altogether, such as an archive
// that a person meant to unpack. The findings then name that type, and a file of no known kind no longer counts as
// damaged.
func relabelForeignFile(v *kubelet.Verdict, blob []byte) {
	if v.Damage == nil {
		return
	}
	kind := sniff.Guess(blob)
	switch kind {
	case sniff.Empty, sniff.NULs, sniff.LeadingNULs, sniff.JSON, sniff.BOM:
		return // damage that Judge has words for
	}
	for i, f := range v.Findings {
		if f.Code != finding.NotJSON.Code && f.Code != finding.NUL.Code {
			continue
		}
		f.Message = "the file " + kind.String()
		if v.Kind == kubelet.Unknown {
			f.Code, f.Hint = finding.NotACheckpoint.Code, ""
		}
		v.Findings[i] = f
	}
	if v.Kind == kubelet.Unknown {
		v.State, v.Damage = kubelet.StateOther, nil
	}
}
