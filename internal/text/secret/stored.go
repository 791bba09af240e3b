package secret

import (
	"regexp"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/words"
)

// This file is about the values in the kubelet's state files. These hold names, IDs and numbers, but for the opaque fields.

// opaque are the fields of which the kubelet stores whatever a plugin or a pod's author has put there.
const opaque = `(?i:AllocResp|podList|Data)`

var (
	opaquePath   = regexp.MustCompile(`(^|\.)` + opaque + `$`)
	opaqueMember = regexp.MustCompile(`("` + opaque + `"\s*:\s*)"(?:[^"\\]|\\.)+"?`)
	quoted       = regexp.MustCompile(`"(?:[^"\\]|\\.)*"?`)
	// pathSyntax is a path such as data.entries["uid"][0].size. The name of a field may have a few damaged characters.
	pathSyntax = regexp.MustCompile(`^(?:\.?[^\s.\["=]+|\["(?:[^"\\]|\\.)*"(?:#\d+)?\]|\[\d+\])*`)
	// printedList ends the keys that tell the blocks of memory, and the devices of a claim, apart: "memory[0 1]".
	printedList = regexp.MustCompile(`\[[-\w /]*\]$`)
	listAsID    = strings.NewReplacer("[", ",", " ", ",", "]", "")
	byteCount   = regexp.MustCompile(`^\d+ bytes$`)
)

// Change masks the values that the place at path in a state file had and has. They are strings without their quotes, or JSON.
func Change(path, old, now string) (maskedOld, maskedNow string) {
	maskedOld, maskedNow = storedValue(path, old), storedValue(path, now)
	const slip = 2 // letters
	bothShort := max(len(old), len(now)) <= maxName
	if maskedOld == old && !opaquePath.MatchString(path) && bothShort && words.Distance(old, now) <= slip {
		return old, now // damage has made a harmless value look odd
	}
	return maskedOld, maskedNow
}

func storedValue(path, value string) string {
	switch {
	case value == "" || value == Hidden || byteCount.MatchString(value):
		return value
	case opaquePath.MatchString(path):
		return Hidden
	case strings.HasPrefix(value, `{"`) || strings.HasPrefix(value, "["):
		return Quoted(opaqueMember.ReplaceAllString(value, `${1}"`+Hidden+`"`))
	case IsID(value) || IsNumbers(value) || len(value) <= len("{}"):
		return value
	}
	return Hidden
}

// StoredPath masks the path of a place in a state file: keys that are no IDs, and all from where it stops being a path.
func StoredPath(path string) string {
	valid := pathSyntax.FindString(path)
	if valid != path {
		return Quoted(valid) + " " + Hidden
	}
	return Quoted(path)
}

// Quoted masks the quoted strings in text that are neither IDs nor numbers.
func Quoted(text string) string {
	return quoted.ReplaceAllStringFunc(text, func(s string) string {
		inner := printedList.ReplaceAllStringFunc(strings.Trim(s, `"`), listAsID.Replace)
		if IsID(inner) || IsNumbers(inner) {
			return s
		}
		return `"` + Hidden + `"`
	})
}
