package secret

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// StateFile masks a state file for an archive. It masks the free text in pod specs, the data that plugins have returned, and any
// text that no kubelet would write. name is the file's name. The masked file gets the same verdict as blob: a valid file gets
// new checksums, and a corrupt one stays corrupt.
//
// ckpt diagnoses a corrupt file by searching for the original content that matches the stored checksum. That must still work
// after masking. So StateFile searches for the original now, until ctx ends, and gives the result the checksums of the masked
// original.
//
// addresses replaces the public IP addresses in the file.
func StateFile(ctx context.Context, name string, blob []byte, addresses *Addresses) []byte {
	verdict, options := judgeForMasking(name, blob)
	mask := newStateMask(blob, verdict)
	mask.addresses = addresses
	sameLength := mask.apply(blob)
	masked := addresses.Replace(sameLength)
	if bytes.Equal(masked, blob) {
		return blob
	}
	if renewed, ok := withCutChecksum(masked, blob, options); ok {
		return renewed
	}
	var result maskedState
	if original := findOriginal(ctx, name, blob, verdict); original != nil {
		result = mask.maskDamaged(sameLength, blob, original, options)
	} else {
		result = maskedState{text: masked, oldChecksums: verdict.Checksums, newChecksums: kubelet.Judge(masked, options).Checksums}
	}
	withNewChecksums := replaceChecksums(result.text, result.oldChecksums, result.newChecksums)
	looksRepaired := verdict.State != kubelet.StateOK && kubelet.Judge(withNewChecksums, options).State == kubelet.StateOK
	if looksRepaired {
		return result.text // the mask has covered the damage, so only the old checksums keep the file corrupt
	}
	return withNewChecksums
}

// cutChecksum matches the end of a file that is truncated within its last checksum. Its group is the digits that are left.
var cutChecksum = lazyregexp.New(`[cC]hecksum":(\d+)$`)

// withCutChecksum is for a state file blob that lacks only the end of its checksum, so that ckpt can complete it. It returns masked,
// the masked form of blob, with as many digits of its own checksum. ok is false for any other file.
func withCutChecksum(masked, blob []byte, options kubelet.Options) (result []byte, ok bool) {
	match := cutChecksum().FindSubmatch(blob)
	if match == nil {
		return nil, false
	}
	digits := string(match[1])
	checksumsOf := func(cut []byte) []kubelet.Checksum {
		return kubelet.Judge(slices.Concat(cut, []byte("}")), options).Checksums
	}
	before, after := checksumsOf(blob), checksumsOf(masked)
	for i := range min(len(before), len(after)) {
		missing, matches := strings.CutPrefix(fmt.Sprint(before[i].Computed), digits)
		if !matches {
			continue
		}
		newDigits := fmt.Sprint(after[i].Computed)
		if missing != "" {
			newDigits = newDigits[:min(len(digits), len(newDigits)-1)]
		}
		return slices.Concat(bytes.TrimSuffix(masked, match[1]), []byte(newDigits)), true
	}
	return nil, false
}

// maskedState is a masked state file whose checksums have yet to be replaced.
type maskedState struct {
	text                       []byte
	oldChecksums, newChecksums []kubelet.Checksum // before and after masking
}

// maskDamaged masks a damaged file in such a way that a diagnosis of the result still finds the damage. original is the file
// before the damage, and maskedDamaged is m.apply(damagedFile).
//
// The result's text still has the stored checksums. The caller replaces oldChecksums, which are those of the original, with
// newChecksums, which are those of the masked original.
func (m stateMask) maskDamaged(maskedDamaged, damagedFile, original []byte, options kubelet.Options) maskedState {
	// Damage may have made the file look like another kind of file, so the original is judged for itself.
	originalVerdict := kubelet.Judge(original, options)
	m.maskEverything = isMisnamed(original, originalVerdict)
	maskedOriginal := m.apply(original)
	return maskedState{
		text:         m.addresses.Replace(withSmallDamage(maskedDamaged, damagedFile, maskedOriginal, original)),
		oldChecksums: originalVerdict.Checksums,
		newChecksums: kubelet.Judge(m.addresses.Replace(maskedOriginal), options).Checksums,
	}
}

// judgeForMasking returns the verdict on the state file blob, and the options that it was judged with. Normally the file name
// decides its kind. But an intact state file of another kind is judged, and so masked, as what it really is. That lets ckpt still
// point out the wrong name in the masked copy.
func judgeForMasking(name string, blob []byte) (kubelet.Verdict, kubelet.Options) {
	byName, byContent := kubelet.Options{FileName: name}, kubelet.Options{}
	verdict := kubelet.Judge(blob, byName)
	if verdict.State != kubelet.StateOK {
		if asOtherKind := kubelet.Judge(blob, byContent); asOtherKind.State == kubelet.StateOK {
			return asOtherKind, byContent
		}
	}
	return verdict, byName
}

// Unsigned masks what may be secret in the state file blob, whose file name is name, and leaves its stored checksums unchanged.
// Use it where the output explains the checksums of the original file.
func Unsigned(name string, blob []byte) []byte {
	v := kubelet.Judge(blob, kubelet.Options{FileName: name})
	if v.Kind == kubelet.CPU || v.Kind == kubelet.Memory { // these files contain no data from pod specs or plugins
		return blob
	}
	return newStateMask(blob, v).apply(blob)
}

// layoutFields are the fields by which the kind of a state file is recognised.
const layoutFields = "checksum policyName defaultCpuSet machineState entries PodDeviceEntries RegisteredDevices ClaimInfoStateList allocationEntries podList"

var layoutField = lazyregexp.New(`(?i)["“”](` + strings.ReplaceAll(layoutFields, " ", "|") + `)\\?["“”]`)

// isMisnamed reports whether a file that is named like a state file contains something else, such as a kubeconfig that was copied
// over it. ckpt cannot know where such a file has secrets. v is the verdict on blob, and has the kind that the name suggests.
//
// A damaged state file is not misnamed. Malformed JSON counts as a damaged state file if it has any of the field names by which
// state files are recognised, and as misnamed otherwise.
func isMisnamed(blob []byte, v kubelet.Verdict) bool {
	if !json.Valid(blob) {
		return !layoutField().Match(withoutNULs(blob))
	}
	if v.Kind == kubelet.Unknown {
		return true
	}
	if v.State == kubelet.StateOK {
		return false
	}
	kindByContent := kubelet.Judge(blob, kubelet.Options{}).Kind // without a file name, only the content counts
	return kindByContent != v.Kind
}

// findOriginal returns the content that a corrupt state file had before it was damaged. v is the verdict on blob. It returns nil
// if the file is intact, or if the search finds no original.
func findOriginal(ctx context.Context, name string, blob []byte, v kubelet.Verdict) []byte {
	if v.State == kubelet.StateOK {
		return nil
	}
	options := kubelet.DiagnoseOptions{Options: kubelet.Options{FileName: name}}
	for _, explanation := range kubelet.Diagnose(ctx, blob, options) {
		if original := explanation.Was; original != nil {
			return original
		}
	}
	return nil
}

// withSmallDamage chooses the masked form of a damaged state file. damaged is the file and original is what it was before the
// damage; masked and maskedOriginal are their masked forms.
//
// Normally it returns masked. But if a flipped bit has turned a field's name into an unknown word, for example, masking that word
// would hide the cause. So if the damage is a few bytes in a part that needs no mask, it returns maskedOriginal with the damaged
// bytes copied in. So few bytes cannot be a secret.
func withSmallDamage(masked, damaged, maskedOriginal, original []byte) []byte {
	const maxDamagedBytes, maxReplacedBytes = 4, 8
	// Split damaged into the start that it shares with original, the few bytes from the first difference on, and the tail.
	start := commonPrefixLength(original, damaged)
	damagedEnd := min(start+maxDamagedBytes, len(damaged))
	damagedBytes, tail := damaged[start:damagedEnd], damaged[damagedEnd:]
	if !bytes.HasSuffix(original, tail) { // there is more damage further on
		return masked
	}
	// damagedBytes have replaced original[start:end]. Masking keeps the length, so these offsets also apply to maskedOriginal.
	end := len(original) - len(tail)
	replacedFewBytes := start <= end && end-start <= maxReplacedBytes
	if !replacedFewBytes {
		return masked
	}
	inMaskedPart := !bytes.Equal(maskedOriginal[start:end], original[start:end])
	if inMaskedPart {
		return masked
	}
	return slices.Concat(maskedOriginal[:start], damagedBytes, maskedOriginal[end:])
}

func commonPrefixLength(a, b []byte) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// replaceChecksums returns the masked state file blob with valid checksums again. before are the file's checksums before masking,
// and after those after it, in the same order. A checksum that did not match before masking is left as it is, so that a corrupt
// file stays corrupt.
func replaceChecksums(blob []byte, before, after []kubelet.Checksum) []byte {
	for i := range min(len(before), len(after)) {
		if before[i].Stored != before[i].Computed {
			continue
		}
		oldMember := regexp.MustCompile(fmt.Sprintf(`(?i)(checksum"\s*:\s*)%d\b`, before[i].Stored))
		sameKeyWithNewSum := fmt.Appendf(nil, "${1}%d", after[i].Computed)
		blob = oldMember.ReplaceAll(blob, sameKeyWithNewSum)
	}
	return blob
}

// stateMask masks one state file, and keeps its length. Equal words get equal masks; see [stateMask.maskOf].
type stateMask struct {
	vouched        Words             // words that a valid checksum covers; the only way to recognise unusual device IDs
	maskEverything bool              // the file is not of the expected kind, so all of it is masked
	masks          map[string]string // by the word that they replace
	addresses      *Addresses        // set only for an archive
}

// newStateMask returns a mask for the state file blob, whose verdict is v. If the content is not of the kind that v expects, all
// of it will be masked.
//
// A device ID can look as random as a secret. But if the file's checksum is valid, a kubelet has written its IDs. So the words of
// such a file, apart from the data of plugins, are noted in the field vouched, and IDs that consist of them are kept.
func newStateMask(blob []byte, v kubelet.Verdict) stateMask {
	m := stateMask{maskEverything: isMisnamed(blob, v), masks: map[string]string{}}
	if v.State == kubelet.StateOK {
		m.vouched = WordsOf(fmt.Sprint(Content(v.Content)))
	}
	return m
}

// apply returns a masked copy of the state file blob, with the same length. It does not compute new checksums.
func (m stateMask) apply(blob []byte) []byte {
	text := withoutNULs(blob) // so that the words of a file in UTF-16 are found too
	if m.maskEverything {
		structuralWords := WordsOf(layoutFields, "true false null data version v1 v2 v3 v4")
		m.overwrite(text, structuralWords.Has)
	} else {
		m.maskPieces(text)
	}
	// Put the masked text back between the NUL bytes.
	masked := bytes.Clone(blob)
	next := 0
	for i, c := range blob {
		if c != 0 {
			masked[i] = text[next]
			next++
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
	// A word that stays visible in one place is public, so it needs no mask in other places.
	public := WordsOf(plainValues)
	for _, p := range pieces {
		visible := p.text[:p.kept]
		public.Add(string(visible))
	}
	isPublic := func(word string) bool { return public.Has(word) || vocabulary().allows(word) }
	for _, p := range pieces {
		if p.messageField != "" {
			m.maskMessage(p.messageField, p.text, public)
		} else if p.kept < len(p.text) {
			m.addresses.zero(p.text) // masking only some of its groups would leave the rest of an address readable
			m.overwrite(p.text[p.kept:], isPublic)
		}
	}
}

// escapeOrWord matches an escape of JSON, or a word with any escaped letters in it.
var escapeOrWord = lazyregexp.New(`\\+u00..|(\\+u|[\pL\pN])+|\\+[a-z]`)

// overwrite masks the words of text that are not public, in place. It leaves words of one byte, and escapes such as \n.
func (m stateMask) overwrite(text []byte, isPublic func(word string) bool) {
	for _, match := range escapeOrWord().FindAllIndex(text, -1) {
		word := text[match[0]:match[1]]
		if isHarmlessEscape(word) || len(word) == 1 || isPublic(string(word)) {
			continue
		}
		if m.maskEverything && isDigits(string(word)) {
			fillWith(word, '1') // this may be a JSON number, which asterisks would make invalid
		} else {
			copy(word, m.maskOf(string(word)))
		}
	}
}

// isHarmlessEscape reports whether word, a match of escapeOrWord, is a JSON escape that needs no mask, such as \n or \u003c ("<").
// It is false for an escape above \u00ff, which may stand for a letter of a secret in another alphabet.
func isHarmlessEscape(word []byte) bool {
	if word[0] != '\\' {
		return false
	}
	// Only the first escape counts. For example, \u043f\u00e9 is matched as one word, and must be masked.
	escape := bytes.TrimLeft(word, `\`)
	isUnicodeEscape := escape[0] == 'u'
	return !isUnicodeEscape || bytes.HasPrefix(escape, []byte("u00"))
}

// maskOf returns the mask for a word, which is as long as the word. The same word always gets the same mask. The first mask
// is all asterisks. Later ones end in a serial number, such as "****12", so that different words stay different. A word that
// is too short for its number gets only the last digits, so two short words may share a mask.
func (m stateMask) maskOf(word string) string {
	if mask, known := m.masks[word]; known {
		return mask
	}
	serial := ""
	if len(m.masks) > 0 {
		serial = strconv.Itoa(len(m.masks))
	}
	if maxDigits := len(word) - 1; len(serial) > maxDigits { // a mask starts with at least one asterisk
		serial = serial[len(serial)-maxDigits:]
	}
	m.masks[word] = strings.Repeat("*", len(word)-len(serial)) + serial
	return m.masks[word]
}
