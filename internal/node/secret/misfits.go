package secret

import (
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
)

// eachMisfit calls visit for each misfit of a state file: a key or value that is not of the kind k which kubelets write
// at its place. If the file is not valid JSON, it looks at what is readable of it, and at the state files that were
// pasted into it.
func eachMisfit(blob []byte, visit func(text string, k kind)) {
	// The IDs of devices have no rules, and a name may have a hash. A valid checksum is the only sign that these are real.
	isIntact := sync.OnceValue(func() bool { return kubelet.Judge(blob, kubelet.Options{}).State == kubelet.StateOK })
	check := func(text string, k kind) {
		fits := k.fits(text)
		isDoubtful := !fits || (k != unread && k != deviceID && hasHexToken(text) && !isAsLongAsContainerID(text))
		mayBeReal := fits || k == deviceID
		if isDoubtful && (!mayBeReal || !isIntact()) {
			visit(text, k)
		}
	}
	if eachString(string(blob), check) {
		return
	}
	eachString(string(paste.Readable(blob)), check)
	if pasted := paste.Find(blob); pasted != nil {
		for _, file := range pasted.Files {
			eachString(string(file), check)
		}
	}
}

// isAsLongAsContainerID reports whether text can be a key of the files before 1.18, even a damaged one.
func isAsLongAsContainerID(text string) bool { return len(text) >= 64-slip && len(text) <= 64+slip }

// maxDepth is how deep encoding/json lets values nest.
const maxDepth = 10000

// eachString calls visit for each key and string of the JSON object in doc, duplicates included, with the kind for its
// place. It stops at a syntax error. isWhole reports whether doc is one complete object and nothing else. The tokens of
// encoding/json would take five times as long.
func eachString(doc string, visit func(string, kind)) (isWhole bool) {
	var path []string
	for doc = skipSpace(doc); doc != "" && len(path) <= maxDepth; doc = skipSpace(doc) {
		c, rest := doc[0], doc[1:]
		switch {
		case c == '{':
			path = append(path, "")
		case len(path) == 0:
			return false
		case c == '[':
			path = append(path, listItem)
		case c == '}' || c == ']':
			path = path[:len(path)-1]
			if len(path) == 0 {
				return skipSpace(rest) == ""
			}
		case c == '"':
			var text string
			text, rest = cutString(doc)
			if rest == "" || !strings.Contains(":,}]", rest[:1]) {
				return false
			}
			visitString(path, text, rest, visit)
		case !strings.Contains(",:0123456789-+.Etruefalsn", doc[:1]):
			return false
		}
		doc = rest
	}
	return false
}

// visitString calls visit for one key or string at path. rest is the JSON after it, which shows whether it is a key. A
// key replaces the last element of path.
func visitString(path []string, text, rest string, visit func(string, kind)) {
	switch {
	case rest[0] == ':':
		path[len(path)-1] = text
		visit(text, kindOfKey(path, skipSpace(rest[1:])))
	case len(path) == 1 && strings.EqualFold(path[0], "data"): // a document within a string
		eachString(text, visit)
	default:
		visit(text, kindAt(valuePlaces, path))
	}
}

// cutString returns the value of the JSON string at the start of doc, and what follows it after any space. Both are empty
// if the string is not valid.
func cutString(doc string) (text, rest string) {
	hasOtherEscape := false // than that of a quote, of which a document within a string is full
	for i := 1; i < len(doc) && doc[i] >= ' '; i++ {
		switch {
		case doc[i] == '\\':
			i++
			hasOtherEscape = hasOtherEscape || !strings.HasPrefix(doc[i:], `"`)
		case doc[i] != '"':
		case hasOtherEscape:
			return jsontree.Unquote([]byte(doc[1:i])), skipSpace(doc[i+1:])
		default:
			return strings.ReplaceAll(doc[1:i], `\"`, `"`), skipSpace(doc[i+1:])
		}
	}
	return "", ""
}

func skipSpace(text string) string {
	for text != "" && (text[0] == ' ' || text[0] == '\n' || text[0] == '\t' || text[0] == '\r') {
		text = text[1:]
	}
	return text
}
