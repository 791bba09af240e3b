package logscan

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

var (
	// pathBeforeError matches the path in the kubelet's JSON, which has the error last. pathAfterError matches it in klog's text.
	pathBeforeError = lazyregexp.New(`^"+, ?"path": ?"([^"]+)", ?`)
	pathAfterError  = lazyregexp.New(`^(.*)[">] ?path="([^"]+)"`)
	// errorStart matches the key of the error, in either format.
	errorStart = lazyregexp.New(`^[\s":]*(?:err"?[=:][\s"<]*)?`)
	// pathInError matches the path with which the error begins if the manifest does not decode. The name of a backup can
	// have a time of day.
	pathInError = lazyregexp.New(`^((?:[^"':]|:\d)+): ?(couldn't ?parse.*)`)
)

func isAboutManifest(m match) bool { return m.effect == message.Skips }

// readRefusedManifest is like read, for the message about the manifest of a static pod. Its error can quote the whole
// manifest, so the usual signs do not show where the error ends. The finding's Quote leaves the error out.
func (r *record) readRefusedManifest(m match) Finding {
	from, to := r.span(m, 0)
	rest := strings.ReplaceAll(string(r.text[to:]), "\n", "") // the line may be wrapped
	var path string
	if groups := pathBeforeError().FindStringSubmatch(rest); groups != nil {
		path, rest = groups[1], strings.TrimSuffix(rest[len(groups[0]):], `"}`)
	} else if groups := pathAfterError().FindStringSubmatch(rest); groups != nil {
		path, rest = groups[2], groups[1]
	} else {
		rest = r.freeText(string(r.text[to+len(errorStart().Find(r.text[to:])):]))
	}
	reason := rest[len(errorStart().FindString(rest)):]
	if groups := pathInError().FindStringSubmatch(reason); groups != nil { // even a truncated line has this path
		path, reason = groups[1], groups[2]
	}
	f := Finding{Entry: m.entry, Effect: m.effect, Values: message.Values{}, Quote: oneLine(string(r.text[from:to]))}
	if reason != "" {
		f.Values[message.FreeText] = shorten(reason, maxFreeText)
	}
	if path != "" {
		setValue(f.Values, "path", path)
	}
	f.isVague = f.Values["path"] == ""
	f.Cut = f.isVague && r.isTruncated
	return f
}
