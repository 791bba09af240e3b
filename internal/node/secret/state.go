package secret

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// StateFile masks a state file for an archive: the texts of pods, what plugins have returned, and whatever no kubelet has
// written. A valid file gets new checksums. A corrupt one stays corrupt. If its original can be found before ctx ends, it
// gets the checksums of the masked original, so that the damage can still be diagnosed.
//
// A file whose content does not fit its name is masked completely. The exception is an intact state file of another kind. It is
// masked as a file of that kind, so that the answer can still point out the wrong name.
func StateFile(ctx context.Context, name string, blob []byte) []byte {
	options := kubelet.Options{FileName: name}
	before := kubelet.Judge(blob, options)
	if byContent := kubelet.Judge(blob, kubelet.Options{}); before.State != kubelet.StateOK && byContent.State == kubelet.StateOK {
		options, before = kubelet.Options{}, byContent
	}
	m := newStateMask(blob, before)
	masked := m.apply(blob)
	if bytes.Equal(masked, blob) {
		return blob
	}
	// was is the verdict on the file before any damage. Unless an original is found, the file stands for its own original.
	maskedOriginal, was := masked, before
	if original := findOriginal(ctx, name, blob, before); original != nil {
		was = kubelet.Judge(original, options)
		m.isWhole = isMisnamed(original, was) // damage can disguise the kind
		maskedOriginal = m.apply(original)
		masked = withSmallDamage(masked, blob, maskedOriginal, original)
	}
	signed := replaceChecksums(masked, was.Checksums, kubelet.Judge(maskedOriginal, options).Checksums)
	if kubelet.Judge(signed, options).State == kubelet.StateOK && before.State != kubelet.StateOK {
		return masked // the mask covers the damage
	}
	return signed
}

// Unsigned masks what may be secret in the state file blob, whose file name is name, and leaves its stored checksums unchanged.
// Use it where the output explains the checksums of the original file.
func Unsigned(name string, blob []byte) []byte {
	v := kubelet.Judge(blob, kubelet.Options{FileName: name})
	if v.Kind == kubelet.CPU || v.Kind == kubelet.Memory { // which have nothing of pods or plugins
		return blob
	}
	return newStateMask(blob, v).apply(blob)
}

// layoutFields are the fields by which the kind of a state file is recognised.
const layoutFields = "checksum policyName defaultCpuSet machineState entries PodDeviceEntries RegisteredDevices ClaimInfoStateList allocationEntries podList"

var layoutField = regexp.MustCompile(`(?i)["“”](` + strings.ReplaceAll(layoutFields, " ", "|") + `)\\?["“”]`)

// isMisnamed reports whether the content of a state file is not of the kind that its verdict v expects, even allowing for damage.
// Malformed JSON counts as a damaged state file if it has any of the field names by which such files are recognised.
func isMisnamed(blob []byte, v kubelet.Verdict) bool {
	if !json.Valid(blob) {
		return !layoutField.Match(withoutNULs(blob))
	}
	return v.Kind == kubelet.Unknown || (v.State != kubelet.StateOK && kubelet.Judge(blob, kubelet.Options{}).Kind != v.Kind)
}

// findOriginal returns the content that a corrupt state file had before it was damaged. v is the verdict on blob. It returns nil
// if the file is intact, or if the search finds no original.
func findOriginal(ctx context.Context, name string, blob []byte, v kubelet.Verdict) []byte {
	if v.State == kubelet.StateOK {
		return nil
	}
	for _, e := range kubelet.Diagnose(ctx, blob, kubelet.DiagnoseOptions{Options: kubelet.Options{FileName: name}}) {
		if e.Was != nil {
			return e.Was
		}
	}
	return nil
}

// withSmallDamage chooses the masked form of a damaged state file. damaged is the file and original is what it was before the
// damage; masked and maskedOriginal are their masked forms.
//
// If the damage is a few bytes in a part that needs no mask, it returns maskedOriginal with those bytes copied in. They cannot be
// a secret, and masking them would hide the cause. Otherwise it returns masked.
func withSmallDamage(masked, damaged, maskedOriginal, original []byte) []byte {
	const maxDamagedBytes = 4
	// The damage begins at the first byte that differs. tail is the file after the damage, and must be original[end:].
	start := 0
	for start < min(len(original), len(damaged)) && original[start] == damaged[start] {
		start++
	}
	tail := damaged[min(start+maxDamagedBytes, len(damaged)):]
	end := len(original) - len(tail)
	isSmall := end >= start && end <= start+2*maxDamagedBytes && bytes.HasSuffix(original, tail)
	if !isSmall || !bytes.Equal(maskedOriginal[start:end], original[start:end]) {
		return masked
	}
	return slices.Concat(maskedOriginal[:start], damaged[start:len(damaged)-len(tail)], maskedOriginal[end:])
}

// replaceChecksums returns the masked state file blob with valid checksums again. was are the checksums before masking, and now
// those after it. A checksum that did not match before masking is left as it is, so that a corrupt file stays corrupt.
func replaceChecksums(blob []byte, was, now []kubelet.Checksum) []byte {
	for i := range min(len(was), len(now)) {
		if was[i].Stored == was[i].Computed {
			stored := regexp.MustCompile(fmt.Sprintf(`(?i)(checksum"\s*:\s*)%d\b`, was[i].Stored))
			blob = stored.ReplaceAll(blob, fmt.Appendf(nil, "${1}%d", now[i].Computed))
		}
	}
	return blob
}

// stateMask masks one state file, and keeps its length. Equal words get equal masks, and others get different ones.
type stateMask struct {
	vouched Words // words that a valid checksum covers; the only way to recognise unusual device IDs
	isWhole bool  // the file is not of the expected kind, so all of it is masked
	masks   map[string]string
}

// newStateMask returns a mask for the state file blob, whose verdict is v. If the content is not of the kind that v expects, all
// of it will be masked. If the file is valid, its words are noted, so that even unusual device IDs in it can be kept.
func newStateMask(blob []byte, v kubelet.Verdict) stateMask {
	m := stateMask{isWhole: isMisnamed(blob, v), masks: map[string]string{}}
	if v.State == kubelet.StateOK {
		m.vouched = WordsOf(fmt.Sprint(Content(v.Content)))
	}
	return m
}

// apply returns a masked copy of blob, with the checksums unchanged.
func (m stateMask) apply(blob []byte) []byte {
	text := withoutNULs(blob)
	if m.isWhole {
		m.overwrite(text, WordsOf(layoutFields, "true false null data version v1 v2 v3 v4").Has)
	} else {
		m.maskPieces(text)
	}
	masked := bytes.Clone(blob)
	// Put the masked text back between the NUL bytes.
	for i, c := range masked {
		if c != 0 {
			masked[i], text = text[0], text[1:]
		}
	}
	return masked
}

// withoutNULs returns a copy without NUL bytes, which turns ASCII text in UTF-16 into plain ASCII.
func withoutNULs(blob []byte) []byte { return bytes.ReplaceAll(blob, []byte{0}, nil) }

// maskPieces masks the text of a state file in place. It masks what may be secret within its protobuf messages, and any other
// words that no kubelet can have written.
func (m stateMask) maskPieces(text []byte) {
	pieces := cutAtQuotes(text, m.vouched)
	public := WordsOf(plainValues)
	for _, p := range pieces {
		public.Add(string(p.text[:p.kept]))
	}
	for _, p := range pieces {
		if p.messageField != "" {
			maskMessage(p.messageField, p.text, public)
		} else {
			m.overwrite(p.text[p.kept:], func(word string) bool { return public.Has(word) || vocabulary().allows(word) })
		}
	}
}

// escapeOrWord matches an escape of JSON, or a word with any escaped letters in it.
var escapeOrWord = regexp.MustCompile(`\\+u00..|(\\+u|[\pL\pN])+|\\+[a-z]`)

// overwrite masks the words of text that are not public, in place. It leaves words of one byte, and escapes such as \n.
func (m stateMask) overwrite(text []byte, isPublic func(word string) bool) {
	for _, at := range escapeOrWord.FindAllIndex(text, -1) {
		word := text[at[0]:at[1]]
		isEscapedSign := word[0] == '\\' && (!bytes.Contains(word, []byte(`\u`)) || bytes.Contains(word, []byte(`\u00`)))
		switch {
		case isEscapedSign, len(word) == 1, isPublic(string(word)):
		case m.isWhole && isDigits(string(word)):
			fillWith(word, '1') // which keeps the JSON valid
		default:
			copy(word, m.maskOf(string(word)))
		}
	}
}

// maskOf returns asterisks as long as word, and the same ones for the same word. To keep different words apart, all but the
// first mask end with a serial number, or with as many of its last digits as fit after one asterisk.
func (m stateMask) maskOf(word string) string {
	if m.masks[word] == "" {
		mask := strings.Repeat("*", len(word)) + strings.TrimPrefix(fmt.Sprint(len(m.masks)), "0")
		m.masks[word] = "*" + mask[len(mask)-len(word)+1:]
	}
	return m.masks[word]
}
