package format

import (
	"encoding/json"
	"errors"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Damage says where and how decoding a file stopped.
type Damage struct {
	Reason string `json:"reason"` // one of the Damage constants
	Offset int64  `json:"offset"` // bytes before the fault
	Error  string `json:"error"`  // the message of encoding/json, or the limit that the file exceeds
}

// Reasons of a Damage. The first five are those of jsonfault.
const (
	DamageEmpty       = "empty"
	DamageNUL         = "nul-bytes"
	DamageTruncated   = "truncated"
	DamageTrailing    = "trailing-data"
	DamageSyntax      = "syntax"
	DamageType        = "type"
	DamageTooManyCPUs = "cpu-count"
	DamageTooLarge    = "value-count"
)

// IsTooLargeToDecode reports whether ckpt has not tried to decode the file. d may be nil.
func IsTooLargeToDecode(d *Damage) bool {
	return d != nil && (d.Reason == DamageTooManyCPUs || d.Reason == DamageTooLarge)
}

// SyntaxDamage returns why blob is not valid JSON, or nil if it is.
func SyntaxDamage(blob []byte) *Damage {
	f := jsonfault.Find(blob)
	if f == nil {
		return nil
	}
	if f.Reason == jsonfault.Truncated && EndsWithChecksum(blob) {
		return &Damage{DamageSyntax, f.Offset, f.Err.Error()}
	}
	return &Damage{string(f.Reason), f.Offset, f.Err.Error()}
}

var fileEnd = lazyregexp.New(`"(dataC|c|C)hecksum"\s*:\s*[0-9]+\s*}\s*$`)

// EndsWithChecksum reports whether blob ends as a complete state file does. Nothing was then cut off, even if a bracket is
// still open.
func EndsWithChecksum(blob []byte) bool { return fileEnd().Match(blob) }

// typeDamage describes valid JSON whose types do not fit r's version.
func (r *reading[S]) typeDamage() *Damage {
	d := &Damage{Reason: DamageType, Error: kubeletErrorText(r.err, r.typeNames())}
	if te, ok := errors.AsType[*json.UnmarshalTypeError](r.err); ok {
		d.Offset = te.Offset
	}
	return d
}

// Finding returns the finding that reports the damage d of the file blob. It concerns the whole file, so it has no path.
func (d *Damage) Finding(blob []byte) finding.Finding {
	offset, size := d.Offset, len(blob)
	switch d.Reason {
	case DamageEmpty:
		return finding.Empty.At("")
	case DamageNUL:
		return finding.NUL.At("", offset, size)
	case DamageTruncated:
		return finding.Truncated.At("", size)
	case DamageTrailing:
		return finding.Trailing.At("", int64(size)-offset, offset, size)
	case DamageTooManyCPUs:
		return finding.CPUCount.At("", d.Error)
	case DamageTooLarge:
		return finding.ValueCount.At("", d.Error)
	case DamageType:
		return finding.WrongType.At("", strings.TrimPrefix(d.Error, "json: "))
	}
	const byteOrderMark = "\xef\xbb\xbf"
	if strings.HasPrefix(string(blob), byteOrderMark) {
		return finding.ByteOrderMark.At("")
	}
	if offset >= int64(size) { // the decoder's text would speak of an early end
		return finding.NotJSON.At("", "a bracket or quotation mark is still open where the file ends", offset, size)
	}
	return syntaxRow(blob, offset).At("", d.Error, offset, size)
}

// syntaxRow returns the kind of finding for a syntax error at offset. It recognises common mistakes of editing by hand:
// a comment, a trailing comma, and single or curly quotes.
func syntaxRow(blob []byte, offset int64) finding.Row {
	before := strings.TrimRight(string(blob[:offset]), " \t\r\n")
	switch c := blob[offset]; {
	case c == '#' || c == '/':
		return finding.Comment
	case (c == '}' || c == ']') && strings.HasSuffix(before, ","):
		return finding.Comma
	case c == '\'' || strings.HasPrefix(string(blob[offset:]), "\u201c"):
		return finding.Quotes
	}
	return finding.NotJSON
}
