package secret

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// This file masks the differences between two versions of a state file, which also cover what is not text in the file.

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

// Explanation returns an explanation with only the values that are known to be harmless.
func Explanation(x kubelet.Explanation) kubelet.Explanation {
	own, also := kubelet.Change{Path: x.Path, Old: x.Old, New: x.New}, x.Also
	masked := maskedChange(own)
	x.Path, x.Old, x.New, x.Also = masked.Path, masked.Old, masked.New, Changes(also)
	if masked != own || !slices.Equal(x.Also, also) {
		x.Text = cmp.Or(x.Path, "the file") + " was changed"
		x.Evidence = slices.Clone(x.Evidence)
		for i, text := range x.Evidence {
			x.Evidence[i] = maskQuoted(text)
		}
	}
	return x
}

// Changes returns the differences between two state files with only the values that are known to be harmless. The result
// is never nil.
func Changes(changes []kubelet.Change) []kubelet.Change {
	masked := make([]kubelet.Change, len(changes))
	for i, c := range changes {
		masked[i] = maskedChange(c)
	}
	return masked
}

func maskedChange(c kubelet.Change) kubelet.Change {
	c.Old, c.New = storedValues(c.Path, c.Old, c.New)
	c.Path = storedPath(c.Path)
	return c
}

// storedValues masks the old and the new value at path in a state file. Each is a string without its quotes, or JSON.
func storedValues(path, old, now string) (maskedOld, maskedNow string) {
	maskedOld, maskedNow = storedValue(path, old), storedValue(path, now)
	bothShort := max(len(old), len(now)) <= maxName
	if maskedOld == old && !opaquePath.MatchString(path) && bothShort && words.Distance(old, now) <= slip {
		return old, now // damage has made a harmless value look odd
	}
	return maskedOld, maskedNow
}

// storedValue masks one value at path in a state file.
func storedValue(path, value string) string {
	switch {
	case value == "" || value == Hidden || byteCount.MatchString(value):
		return value
	case opaquePath.MatchString(path):
		return Hidden
	case strings.HasPrefix(value, `{"`) || strings.HasPrefix(value, "["):
		return maskQuoted(opaqueMember.ReplaceAllString(value, `${1}"`+Hidden+`"`))
	case IsID(value) || IsNumbers(value) || len(value) <= len("{}"):
		return value
	}
	return Hidden
}

// storedPath masks a path into a state file, such as entries.UID.app. It masks each key that is no ID, and everything
// after a syntax error.
func storedPath(path string) string {
	valid := pathSyntax.FindString(path)
	if valid != path {
		return maskQuoted(valid) + " " + Hidden
	}
	return maskQuoted(path)
}

// maskQuoted masks the quoted strings in text that are neither IDs nor numbers.
func maskQuoted(text string) string {
	return quoted.ReplaceAllStringFunc(text, func(s string) string {
		inner := printedList.ReplaceAllStringFunc(strings.Trim(s, `"`), listAsID.Replace)
		if IsID(inner) || IsNumbers(inner) {
			return s
		}
		return `"` + Hidden + `"`
	})
}
