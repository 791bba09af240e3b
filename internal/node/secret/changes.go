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

// Explanation returns x with the data of pods and plugins masked in its old and new values. If that masks anything, the text of x
// may quote the data too, so it is replaced by one that only says what was changed.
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

// maskValue masks the value at path in a state file. value is JSON, or a string without its quotes. The fields AllocResp, podList
// and Data are opaque: they have arbitrary data from a plugin or a pod's author. The value of such a field is hidden, unless it is
// empty or only a size. In any other value, the opaque members are hidden, and so are long runs of base64 that are not an ID.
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
