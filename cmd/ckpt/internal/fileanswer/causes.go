package fileanswer

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// maxCauses is the number of explanations in a detailed answer.
const maxCauses = 3

// addDiagnosis adds the best explanation of the file's damage as a cause. For a detailed question, it adds the next
// best too, and the evidence for each. It reports whether it has added any; if not, the caller adds a general cause.
func (b *builder) addDiagnosis() (found bool) {
	explanations := b.Explanations
	if !b.Detailed && len(explanations) > 1 {
		explanations = explanations[:1]
	}
	for i, e := range explanations {
		// A truncation without the earlier content tells nothing new: the answer already says that the file is truncated.
		onlySaysTruncated := e.Kind == kubelet.KindTruncated && e.Was == nil
		onlyLocatesSyntaxError := e.Kind == kubelet.KindByte && e.Confidence == kubelet.Possible && b.Excerpt.Before != ""
		if e.Kind == kubelet.KindUnknown || onlySaysTruncated || onlyLocatesSyntaxError {
			break
		}
		if i == maxCauses {
			b.addCause(fmt.Sprintf("or one of %d others, which -o json lists", len(explanations)-maxCauses))
			break
		}
		b.addCause(b.explanationInWords(e))
		found = true
	}
	return found
}

// addLimitOfSearch says so if the causes come from a search that could not finish.
func (b *builder) addLimitOfSearch() {
	if diagnosis.CutShort(b.Explanations) {
		b.addCause(diagnosis.WasCutShort)
	}
}

// explanationInWords returns e as the text of a cause. The text starts with the confidence, unless e is certain. For a
// detailed question, it ends with the evidence.
func (b *builder) explanationInWords(e kubelet.Explanation) string {
	text := b.placeOf(e) + edits.File{Kind: b.Verdict.Kind, PodName: b.PodName}.Cause(e)
	if b.Detailed {
		text = strings.Join(append([]string{text}, e.Evidence...), "; ")
	}
	if e.Confidence != kubelet.Certain {
		return string(e.Confidence) + ": " + text
	}
	return text
}

// addCauseOfMismatch says why a checksum does not match, as far as that is known.
func (b *builder) addCauseOfMismatch() {
	// The first checksum is the one that the newest kubelet checks.
	checksumIsMissing := b.Verdict.Checksums[0].Stored == 0
	if checksumIsMissing && !b.causeIsCertain() {
		b.addCause("probably the checksum was removed, or another program wrote the file")
		return
	}
	const wasChanged = "the file was changed after the kubelet wrote it"
	const noSingleEdit = wasChanged + ", and ckpt could not find out what was changed"
	if len(b.Explanations) == 0 { // no diagnosis has run
		b.addCause(wasChanged)
		if !pipename.Is(b.Name) {
			b.addNote("to search for the change, run: ckpt explain" + b.RootFlag + " " + termtext.ShellPath(b.Name))
		}
		return
	}
	best := b.Explanations[0]
	// The diagnosis may find signs that something is missing, without finding the earlier content. Such a clue does not
	// explain the checksum, so the answer first says that no edit was found, and then gives the clue.
	if isOnlyAClue := best.Kind == kubelet.KindMissing && best.Was == nil; isOnlyAClue {
		b.addCause(noSingleEdit)
	}
	if added := b.addDiagnosis(); !added {
		b.addCause(noSingleEdit)
	}
}

// causeIsCertain reports whether the diagnosis has found what damaged the file, and is certain of it.
func (b *builder) causeIsCertain() bool {
	if len(b.Explanations) == 0 {
		return false
	}
	best := b.Explanations[0]
	return best.Kind != kubelet.KindUnknown && best.Confidence == kubelet.Certain
}

// placeOf returns the words that go before the cause e to say where the change is.
func (b *builder) placeOf(e kubelet.Explanation) string {
	if e.Kind == kubelet.KindHalves { // this cause names the copies itself
		return ""
	}
	return cmp.Or(b.brokenCopyPrefix(), edits.Place(e))
}

// brokenCopyPrefix is for a file that stores its state twice, for newer and for older kubelets. If only one copy has a
// wrong checksum, it returns words that name that copy, to put before a cause. Otherwise it returns "".
func (b *builder) brokenCopyPrefix() string {
	sums := b.Verdict.Checksums
	if len(sums) < 2 {
		return ""
	}
	newerCopyIsOK, olderCopyIsOK := sums[0].OK, sums[1].OK
	switch {
	case newerCopyIsOK && !olderCopyIsOK:
		return "in the copy for older kubelets, "
	case olderCopyIsOK && !newerCopyIsOK:
		return "in the copy for newer kubelets, "
	}
	return ""
}

// addExcerpt shows the text around a JSON syntax error, unless the error is at the start of the file.
func (b *builder) addExcerpt() {
	if x := b.Excerpt; x.Before != "" {
		b.addCause("the JSON breaks at the arrow: " + x.Before + "→" + x.After)
	}
}
