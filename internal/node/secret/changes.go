package secret

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// opaque matches the names of the fields in which the kubelet stores arbitrary data from a plugin or a pod's author.
const opaque = `(?i:AllocResp|podList|Data)`

var (
	opaquePath   = lazyregexp.New(`(^|\.)` + opaque + `$`)
	opaqueMember = lazyregexp.New(`("` + opaque + `"\s*:\s*)"(?:[^"\\]|\\.)+"?`)
	// base64Run matches text that may be a part of an encoded protobuf message, in a field whose name is damaged.
	base64Run = lazyregexp.New(`[A-Za-z0-9+/]{24,}`)
	byteCount = lazyregexp.New(`^\d+ bytes$`)
	podList   = lazyregexp.New(`(?i)("podList"\s*:\s*)("[^"]*"?|\[[^\]]*\]?)`)
)

// Explanation returns a copy of the explanation of a damaged state file, in which the data of pods and plugins is masked in all
// old and new values. If that masks anything, the text may quote the data too, so it is replaced by one that only names the field.
func Explanation(original kubelet.Explanation) kubelet.Explanation {
	masked := original
	masked.Old = maskValue(original.Path, original.Old)
	masked.New = maskValue(original.Path, original.New)
	masked.Also = Changes(original.Also)
	maskedAnything := masked.Old != original.Old || masked.New != original.New || !slices.Equal(masked.Also, original.Also)
	if maskedAnything {
		masked.Text = cmp.Or(original.Path, "the file") + " was changed"
	}
	return masked
}

// Changes returns a copy of the differences between two state files, in which the data of pods and plugins is masked in the old
// and new values. The result is never nil.
func Changes(changes []kubelet.Change) []kubelet.Change {
	masked := make([]kubelet.Change, len(changes))
	for i, c := range changes {
		c.Old, c.New = maskValue(c.Path, c.Old), maskValue(c.Path, c.New)
		masked[i] = c
	}
	return masked
}

// maskValue masks the data of pods and plugins in the value at path in a state file. value is JSON, or a string without its quotes.
// Such data is in the opaque fields AllocResp, podList and Data.
func maskValue(path, value string) string {
	revealsNothing := value == "" || byteCount().MatchString(value) // such as "12 bytes"
	if opaquePath().MatchString(path) && !revealsNothing {
		return Hidden
	}
	// The value may be an object that contains opaque fields.
	value = opaqueMember().ReplaceAllString(value, `${1}"`+Hidden+`"`)
	// If the name of such a field is damaged, its data can still be recognised as a long run of base64.
	return base64Run().ReplaceAllStringFunc(value, func(run string) string {
		// A long ID, such as a container's in hexadecimal, also consists of base64 characters, but is harmless.
		if IsID(run) {
			return run
		}
		return Hidden
	})
}

// HidePods masks the podList field in the text of an allocated_pods_state, since the specs of pods in it may have
// secrets.
func HidePods(text string) string { return podList().ReplaceAllString(text, `${1}"`+Hidden+`"`) }
