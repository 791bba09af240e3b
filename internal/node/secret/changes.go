package secret

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// opaque matches the names of the fields in which the kubelet stores arbitrary data from a plugin or a pod's author.
const opaque = `(?i:AllocResp|podList|Data)`

var (
	opaquePath   = regexp.MustCompile(`(^|\.)` + opaque + `$`)
	opaqueMember = regexp.MustCompile(`("` + opaque + `"\s*:\s*)"(?:[^"\\]|\\.)+"?`)
	// base64Run may be a part of a message whose field is damaged.
	base64Run = regexp.MustCompile(`[A-Za-z0-9+/]{24,}`)
	byteCount = regexp.MustCompile(`^\d+ bytes$`)
	podList   = regexp.MustCompile(`(?i)("podList"\s*:\s*)("[^"]*"?|\[[^\]]*\]?)`)
)

// Explanation masks what an explanation quotes of pods and plugins.
func Explanation(x kubelet.Explanation) kubelet.Explanation {
	masked := x
	masked.Old, masked.New, masked.Also = maskValue(x.Path, x.Old), maskValue(x.Path, x.New), Changes(x.Also)
	if masked.Old != x.Old || masked.New != x.New || !slices.Equal(masked.Also, x.Also) {
		masked.Text = cmp.Or(x.Path, "the file") + " was changed"
	}
	return masked
}

// Changes masks what the differences between two state files quote of pods and plugins. The result is never nil.
func Changes(changes []kubelet.Change) []kubelet.Change {
	masked := make([]kubelet.Change, len(changes))
	for i, c := range changes {
		c.Old, c.New = maskValue(c.Path, c.Old), maskValue(c.Path, c.New)
		masked[i] = c
	}
	return masked
}

// maskValue masks the value at path in a state file: a string without its quotes, or JSON. It hides the value of an opaque
// field, unless that is empty or only a size. In other values it hides the opaque members, and long runs of base64 that are not
// an ID.
func maskValue(path, value string) string {
	if opaquePath.MatchString(path) && value != "" && !byteCount.MatchString(value) {
		return Hidden
	}
	return base64Run.ReplaceAllStringFunc(opaqueMember.ReplaceAllString(value, `${1}"`+Hidden+`"`), func(run string) string {
		if IsID(run) {
			return run
		}
		return Hidden
	})
}

// HidePods masks the podList field in the text of an allocated_pods_state, since the specs of pods in it may have
// secrets.
func HidePods(text string) string { return podList.ReplaceAllString(text, `${1}"`+Hidden+`"`) }
