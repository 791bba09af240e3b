package secret

import (
	"strings"
)

// Excerpt is the text on both sides of a position in a file.
type Excerpt struct{ Before, After string }

// fieldNames are shown wherever they stand, because a slip in an edit can take away the punctuation that marks them as keys.
var fieldNames = WordsOf(layoutFields, `data dataChecksum podEntries numberOfAssignments memoryMap cells total systemReserved
	allocatable reserved free numaAffinity type size PodUID ContainerName ResourceName DeviceIDs AllocResp`)

// Around returns a few characters on both sides of an offset in a damaged state file. Text that a kubelet cannot have
// written there is masked, and so is the data of pods and plugins, unless showSecrets is set.
func Around(blob []byte, offset int, showSecrets bool) Excerpt {
	const (
		reach    = 1024 // bytes on each side that show what the strings near the offset are
		shown    = 24   // characters on each side
		maxStray = 2    // a piece with only this many unexpected bytes is a typing error, and hides no secret
	)
	offset = min(max(offset, 0), len(blob))
	from := max(offset-reach, 0)
	window := blob[from:min(offset+reach, len(blob))]
	masked := make([]bool, len(window))
	for _, p := range cutAtQuotes(window, WordsOf()) {
		unexpected := string(p.text[p.kept:])
		isFieldName := fieldNames.Has(strings.Trim(unexpected, "{}[],: \t\r\n"))
		if showSecrets || len(unexpected) <= maxStray || isFieldName {
			continue
		}
		for i := p.kept; i < len(p.text); i++ {
			masked[p.start+i] = true
		}
	}
	textOf := func(start, end int) []rune {
		var text []byte
		for i := start; i < end; i++ {
			switch {
			case !masked[i]:
				text = append(text, window[i])
			case i == start || !masked[i-1]:
				text = append(text, Hidden...)
			}
		}
		return []rune(strings.Join(strings.Fields(string(text)), " "))
	}
	before, after := textOf(0, offset-from), textOf(offset-from, len(window))
	return Excerpt{Before: string(before[max(len(before)-shown, 0):]), After: string(after[:min(shown, len(after))])}
}
