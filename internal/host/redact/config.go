package redact

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

// The settings that can hold a credential. So can any that no known kubelet has.
var (
	secretFields = []string{"staticPodURL", "staticPodURLHeader"}
	secretFlags  = []string{"manifest-url", "manifest-url-header", "storage-driver-password", "storage-driver-user"}
)

var (
	word       = regexp.MustCompile(`[\pL\pN]+`)
	jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*":?`) // a key has the colon
)

// words are those that may be shown.
type words map[string]bool

// wordsOf returns the set of words in text, with true, false and null.
func wordsOf(text []byte) words {
	all := words{"true": true, "false": true, "null": true}
	for _, w := range word.FindAll(text, -1) {
		all[string(w)] = true
	}
	return all
}

// maskOthers masks all words that are not public. It keeps the syntax of text: a number stays one, and so does an escape such as \n.
func (public words) maskOthers(text []byte) []byte {
	return word.ReplaceAllFunc(text, func(w []byte) []byte {
		switch {
		case public[string(w)]:
			return w
		case len(bytes.Trim(w, "0123456789")) == 0:
			return bytes.Repeat([]byte("1"), len(w))
		}
		return bytes.Repeat([]byte("r"), len(w))
	})
}

// Config masks comments, and the values of secret and unknown fields, in a configuration
// file. Of a file with a syntax error, only the syntax remains.
func Config(blob []byte) []byte {
	public := publicConfig(blob)
	masked := wordsOf(public).maskOthers(blob)
	if public != nil && !bytes.Equal(publicConfig(masked), public) {
		return public // the file spells a value in another way, such as yes for true
	}
	return masked
}

// publicConfig returns the configuration as JSON without secrets; nil if it is not an object.
func publicConfig(blob []byte) []byte {
	doc, err := yaml.YAMLToJSON(blob)
	if err != nil || !bytes.HasPrefix(doc, []byte("{")) {
		return nil
	}
	return publicFields("", doc)
}

// publicFields masks what is secret in an object whose fields have prefix before their names.
func publicFields(prefix string, object json.RawMessage) json.RawMessage {
	var fields map[string]json.RawMessage
	if json.Unmarshal(object, &fields) != nil {
		return maskStrings(object)
	}
	for name, value := range fields {
		var list []json.RawMessage
		switch known, nested := config.UpstreamField(prefix + name); {
		case !known || slices.Contains(secretFields, prefix+name):
			fields[name] = maskStrings(value)
		case nested && json.Unmarshal(value, &list) == nil:
			for i := range list {
				list[i] = publicFields(prefix+name+".", list[i])
			}
			fields[name], _ = json.Marshal(list)
		case nested:
			fields[name] = publicFields(prefix+name+".", value)
		}
	}
	object, _ = json.Marshal(fields) // valid JSON throughout
	return object
}

// maskStrings replaces each non-empty string in a JSON value with asterisks. Keys stay.
func maskStrings(value json.RawMessage) json.RawMessage {
	return jsonString.ReplaceAllFunc(value, func(s []byte) []byte {
		if s[len(s)-1] == ':' || len(s) == len(`""`) {
			return s
		}
		return []byte(`"********"`)
	})
}

// Args masks the values of secret and unknown flags in a kubelet's arguments, and the stray
// words behind them, which may be the rest of a value that lacks quotes.
func Args(args []string) []string {
	masked, flags := slices.Clone(args), config.SplitFlags(args)
	mask := func(text string) string { return string(wordsOf(nil).maskOthers([]byte(text))) }
	for _, f := range flags {
		if f.Upstream() && !slices.Contains(secretFlags, f.Name) {
			continue
		}
		if name, value, joined := strings.Cut(args[f.Start], "="); joined {
			masked[f.Start] = name + "=" + mask(value)
		}
		for i := f.Start + 1; i < f.End || (i < len(args) && !strings.HasPrefix(args[i], "-")); i++ {
			masked[i] = mask(args[i])
		}
	}
	return masked
}
