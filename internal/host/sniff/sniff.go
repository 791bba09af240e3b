// Package sniff guesses the type of a file from its first bytes: an archive, a page of
// HTML, zeros left by a power cut. The guess selects an archive reader, or tells the user
// what a file is if it is not a checkpoint. It validates nothing, does no I/O and never fails.
package sniff

import (
	"bytes"
	"regexp"
	"slices"
	"unicode/utf8"

	"github.com/kubeckpt/ckpt/internal/text/charset"
)

// Kind is the guessed type of a file. Its value completes a sentence that starts with the file's name.
type Kind string

const (
	Empty               Kind = "is empty"
	NULs                Kind = "contains only NUL bytes"
	LeadingNULs         Kind = "starts with NUL bytes"
	JSON                Kind = "looks like JSON" // an object or array may start here; no more is checked
	ContainerCheckpoint Kind = "is a container checkpoint archive; use checkpointctl"
	Tar                 Kind = "is a tar archive; unpack it first"
	Gzip                Kind = "is compressed with gzip; unpack it first"
	GzipAsText          Kind = "was damaged by being saved as text, for example with > in Windows PowerShell; create it on the node, and copy it with scp"
	GzipAfterText       Kind = "has text before the gzip data, such as a login banner; create it on the node, and copy it with scp"
	XZ                  Kind = "is compressed with xz; unpack it first"
	Zstd                Kind = "is compressed with zstd; unpack it first"
	Bzip2               Kind = "is compressed with bzip2; unpack it first"
	Zip                 Kind = "is a zip archive; unpack it first"
	OtherArchive        Kind = "is packed or encrypted in another format, such as 7z or RAR; unpack it first"
	AppleDouble         Kind = "is metadata that macOS has added" // the ._ companion of a file from macOS
	ELF                 Kind = "is an ELF binary"
	UTF16               Kind = "is text in UTF-16; convert it to UTF-8 first"
	BOM                 Kind = "starts with a byte order mark"
	PEM                 Kind = "is a PEM file, such as a certificate or a key"
	HTML                Kind = "looks like HTML"
	XML                 Kind = "looks like XML"
	YAML                Kind = "looks like YAML"
	Text                Kind = "is text, but not JSON"
	Binary              Kind = "is binary data"
)

func (k Kind) String() string { return string(k) }

// IsPacked reports whether k is an archive, or compressed.
func (k Kind) IsPacked() bool {
	return slices.Contains([]Kind{Tar, Gzip, XZ, Zstd, Bzip2, Zip, OtherArchive, GzipAsText, GzipAfterText}, k)
}

// magics lists the prefixes that identify a kind of file. The first match decides.
var magics = []struct {
	prefix string
	kind   Kind
}{
	{"\x1f\x8b", Gzip},
	{"\xfd7zXZ\x00", XZ},
	{"\x28\xb5\x2f\xfd", Zstd},
	{"\x50\x2a\x4d\x18", Zstd}, // the skippable frame that pzstd starts with
	{"PK\x03\x04", Zip},
	{"PK\x05\x06", Zip}, // without entries
	{"7z\xbc\xaf\x27\x1c", OtherArchive},
	{"Rar!\x1a\x07", OtherArchive},
	{"\x04\x22\x4d\x18", OtherArchive}, // LZ4
	{"LZIP\x01", OtherArchive},
	{"\x89LZO\x00", OtherArchive},
	{"\x5d\x00\x00", OtherArchive}, // LZMA
	{"\x1f\x9d", OtherArchive},     // compress
	{"07070100", OtherArchive},     // cpio
	{"age-encryption.org/", OtherArchive},
	{"Salted__", OtherArchive}, // openssl enc
	{"\x00\x05\x16\x07", AppleDouble},
	{"\x7fELF", ELF},
	{"\xff\xfe\x1f\x00", GzipAsText},
	{"-----BEGIN ", PEM},
}

var bzip2Start = regexp.MustCompile(`^BZh[1-9]`)

// Guess says what b, a file or the start of one, looks like.
func Guess(b []byte) Kind {
	if len(b) == 0 {
		return Empty
	}
	for _, m := range magics {
		if bytes.HasPrefix(b, []byte(m.prefix)) {
			return m.kind
		}
	}
	if bzip2Start.Match(b) {
		return Bzip2
	}
	if isTar(b) {
		if isContainerCheckpoint(b) {
			return ContainerCheckpoint
		}
		return Tar
	}
	switch encoding := charset.Detect(b); {
	case encoding.IsUTF16():
		return UTF16
	case encoding == charset.MarkedUTF8:
		return BOM
	}
	if b[0] == 0 {
		if len(bytes.TrimLeft(b, "\x00")) == 0 {
			return NULs
		}
		return LeadingNULs
	}
	const textSample = 4096 // bytes
	return guessText(b[:min(len(b), textSample)])
}

// arrayStart matches the start of a JSON array, but not a shell prompt or a timestamp in brackets.
var arrayStart = regexp.MustCompile(`^\[\s*([\[\]{"]|-?\d+\s*[,\]]|$)`)

// guessText tells JSON, YAML, markup, other text and binary data apart by b, the start of a file. It also recognizes gzip data
// that follows some lines of text.
//
// A file that begins like JSON counts as JSON even if it has a NUL or an invalid character later. That fault is left to the
// decoder, which reports its offset.
func guessText(b []byte) Kind {
	text := bytes.TrimLeft(b, " \t\r\n")
	if len(text) == 0 {
		return Text
	}
	if text[0] == '{' || arrayStart.Match(text) {
		return JSON
	}
	const gzipMagic = "\x1f\x8b\x08"
	if before, _, found := bytes.Cut(b, []byte("\n"+gzipMagic)); found && isText(before) {
		return GzipAfterText
	}
	if !isText(b) {
		return Binary
	}
	switch {
	case text[0] == '<':
		return guessMarkup(text)
	case looksLikeYAML(text):
		return YAML
	}
	return Text
}

// isText reports whether b is UTF-8 without control characters other than white space and escape. Its last character
// may be cut off.
func isText(b []byte) bool {
	for i := 0; i < len(b); {
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n == 1 {
			return !utf8.FullRune(b[i:]) // b may end in the middle of a character
		}
		if r < ' ' && !bytes.ContainsRune([]byte("\t\r\n\f\x1b"), r) {
			return false
		}
		i += n
	}
	return true
}

// guessMarkup returns HTML, XML or Text for text that starts with "<".
func guessMarkup(text []byte) Kind {
	head := bytes.ToLower(text[:min(len(text), 512)])
	if bytes.HasPrefix(head, []byte("<!doctype html")) || bytes.Contains(head, []byte("<html")) {
		return HTML
	}
	if len(head) < 2 {
		return Text
	}
	second := head[1]
	startsDeclaration := second == '?' || second == '!' // as in <?xml or <!--
	startsTag := 'a' <= second && second <= 'z'
	if startsDeclaration || startsTag {
		return XML
	}
	return Text
}

// looksLikeYAML reports whether text starts like a YAML document. It judges by the first line that is neither empty nor a
// comment, which must be "---", or start with "key:" or "- key:".
//
// A second ": " in that line suggests an error of a shell, such as "cat: x: No such file". Such a line is rejected, although it may
// be valid YAML, as "a: {b: c}" is.
func looksLikeYAML(text []byte) bool {
	for line := range bytes.Lines(text) {
		line = bytes.TrimSpace(line)
		if len(line) == 0 || line[0] == '#' {
			continue
		}
		if bytes.Equal(line, []byte("---")) {
			return true
		}
		line = bytes.TrimPrefix(line, []byte("- "))
		key, value, found := bytes.Cut(line, []byte(":"))
		startsWithKey := found && yamlKey.Match(key) && (len(value) == 0 || value[0] == ' ')
		hasSecondColon := bytes.Contains(value, []byte(": "))
		return startsWithKey && !hasSecondColon
	}
	return false
}

var yamlKey = regexp.MustCompile(`^[-\w./"]+$`)
