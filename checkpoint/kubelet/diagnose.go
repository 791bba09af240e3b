package kubelet

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// DiagnoseOptions narrows what Diagnose looks for. The zero DiagnoseOptions takes
// well under a second for the file of a full node.
type DiagnoseOptions struct {
	Options
	// Hints are the names of pods and containers in the node's other files. Diagnose needs them to name a removed
	// entry.
	Hints Hints
}

// Explanation is one thing that may have happened to a file. Each was checked:
// with it undone, the stored checksum matches.
//
//	Kind       string     // KindValue, KindByte, …
//	Path       string     // entries["uid"]["container"]
//	Old        string     // the value when the checksum was made
//	New        string     // the value in the file
//	Confidence Confidence
//	Tried      uint64     // candidates that would have counted as well
//	Chance     float64    // that one of them matches by accident
//	Offset     int64      // of the place in the file; -1 if it has none
//	Length     int64      // of the place; 0 if unknown
//	Text       string     // one sentence, without a full stop
//	Also       []Change   // other changes that belong to this one
//	Evidence   []string   // what supports it besides the checksum
//	Whole      []string   // paths of the complete entries of a truncated file
//	Was        []byte     // the file without the damage; nil if unknown
//	BothHalves bool       // the legacy half had the same damage
type Explanation = diagnosis.Explanation

// Change is one value that differs.
//
//	Path string
//	Old  string
//	New  string
type Change = diagnosis.Change

// Confidence is how far an explanation can be trusted.
type Confidence = diagnosis.Confidence

// Hints are names that a missing entry may have had.
//
//	PodUIDs    []string
//	Containers []string
type Hints = diagnosis.Hints

// Levels of confidence. A Certain explanation matches by chance in at most 1 of 100,000 files, and a Likely one in at
// most 1 of 1,000. Every other explanation is only Possible.
const (
	Certain  = diagnosis.Certain
	Likely   = diagnosis.Likely
	Possible = diagnosis.Possible
)

// Kinds of explanations.
const (
	KindValue      = diagnosis.KindValue
	KindByte       = diagnosis.KindByte
	KindKey        = diagnosis.KindKey
	KindAdded      = diagnosis.KindAdded
	KindMissing    = diagnosis.KindMissing
	KindSwapped    = diagnosis.KindSwapped
	KindPair       = diagnosis.KindPair
	KindNull       = diagnosis.KindNull
	KindVersion    = diagnosis.KindVersion
	KindUnreadable = diagnosis.KindUnreadable
	KindEncoding   = diagnosis.KindEncoding
	KindTruncated  = diagnosis.KindTruncated
	KindTrailing   = diagnosis.KindTrailing
	KindHalves     = diagnosis.KindHalves
	KindUnknown    = diagnosis.KindUnknown
)

// Diagnose returns what may have happened to a corrupt or damaged file, the best explanation first. It returns
// nothing for a valid file, and one explanation of KindUnknown if it finds no cause.
//
// Like [Judge], it does no I/O. The search is limited to a fixed amount of work, which takes a few seconds, and it skips a file
// that would need too much memory. At these limits, or if ctx ends, Diagnose returns what it has found so far. The explanations
// then say that the search was stopped early.
func Diagnose(ctx context.Context, blob []byte, o DiagnoseOptions) []Explanation {
	v := Judge(blob, o.Options)
	if x, sound := v.explainIntact(); sound {
		return x
	}
	var all knownFiles
	if k := kindNamed(v.Kind); k == nil {
		all = likelyKindsFirst(blob)
	} else {
		all = knownFiles{k}
		if v.Kind == Allocated && o.kind() == "" {
			all = append(all, kindNamed(DRA)) // only the embedded JSON distinguishes these two kinds
		}
	}
	found := diagnosis.Explain(ctx, all, blob, o.Hints)
	if v.State == StateUnsigned { // no checksum says that anything is wrong
		found = slices.DeleteFunc(found, func(x Explanation) bool { return x.Confidence == Possible })
	}
	return found
}

// explainIntact handles the files that need no search, such as an intact file of another kind or release. It
// returns false if a search is needed.
func (v *Verdict) explainIntact() ([]Explanation, bool) {
	x := Explanation{Kind: KindVersion, Offset: -1, Confidence: Certain}
	for _, f := range v.Findings {
		switch f.Code {
		case finding.WrongKind.Code:
			x.Text = f.Message
			return []Explanation{x}, true
		case finding.KubeletsFault("").Code:
			x.Kind, x.Path, x.Text = KindUnreadable, f.Path, f.Message
			return []Explanation{x}, true
		}
	}
	if format.IsTooLargeToDecode(v.Damage) {
		return []Explanation{diagnosis.NotSearched()}, true
	}
	if v.State != StateOther || len(v.Checksums) == 0 || !v.Checksums[0].OK {
		return nil, v.State == StateOther && v.Kind == Unknown
	}
	x.Text = fmt.Sprintf("the file has the format %s, which none of the selected kubelets reads", v.Format)
	if len(v.Written) > 0 {
		x.Text += "; kubelet " + strings.Join(v.Written, ", ") + " writes that format"
	}
	x.Evidence = []string{"the checksum matches"}
	return []Explanation{x}, true
}
