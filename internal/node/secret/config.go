package secret

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/recent"
	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// Config returns a kubelet's configuration file with everything that may be secret masked. It keeps the names of fields, and the
// names, numbers and paths that ckpt's answer can depend on. In comments, in free text and in a file with a syntax error, it keeps
// only punctuation, small numbers and the kubelet's own words. The result is cached, so the caller must not change it.
func Config(blob []byte) []byte {
	return maskedConfigs.Get(string(blob), func(text string) []byte { return maskConfig([]byte(text)) })
}

var maskedConfigs recent.Results[string, []byte]

// maskConfig returns a configuration file with the words that may be secret masked. Normally it masks the file's own text, so that
// the layout stays. If that would change how the YAML is parsed, it returns the masked JSON form of the file instead.
func maskConfig(blob []byte) []byte {
	asJSON, hasDuplicates, err := config.ToJSON(blob)
	masker := newRedactor(Words{})
	// A long number may be a secret too. The usual mask, such as REDACTED-1, would turn it into a string, which the kubelet would
	// refuse in that field. So preset the mask 0 for every long number. redact uses it only for those that it decides to mask.
	for _, match := range bareNumber().FindAllSubmatch(slices.Concat(blob, asJSON), -1) {
		digits := string(match[1])
		masker.masks[digits] = "0"
	}
	if err != nil || !json.Valid(asJSON) {
		return maskBroken(blob, masker)
	}
	addPublicWords(masker, asJSON)
	maskedJSON := []byte(masker.redact(string(asJSON)))
	maskedText := []byte(masker.redact(string(blob)))
	if bytes.Equal(maskedText, blob) || saysTheSame(maskedText, maskedJSON) {
		return maskedText
	}
	// A kubelet refuses a drop-in with duplicate keys, and must refuse the masked file too. The conversion to JSON has removed
	// the duplicates, so add a second key "kind" in their place.
	isNonEmptyObject := bytes.HasPrefix(maskedJSON, []byte(`{"`))
	if hasDuplicates && isNonEmptyObject {
		return slices.Concat([]byte(`{"kind":null,`), maskedJSON[1:])
	}
	return maskedJSON
}

// addPublicWords tells masker which words of a configuration file are harmless and must not be masked. asJSON is that file as
// valid JSON.
func addPublicWords(masker redactor, asJSON []byte) {
	collector := publicFields{decoder: json.NewDecoder(bytes.NewReader(asJSON)), redactor: masker} // this shares the masker's maps
	collector.decoder.UseNumber()
	const topLevel = ""
	collector.addValue(topLevel, config.Subfields)
}

// bareNumber matches a long number without quotes in YAML or JSON. Its first group is the number without its sign.
var bareNumber = lazyregexp.New(`(?:[:,\[]|\s-)\s*-?(\d[-+.e\d]{4,})`)

// maskBroken masks a configuration file that has a syntax error. The result has a syntax error too, so that ckpt gives the same
// verdict for the masked file.
func maskBroken(blob []byte, r redactor) []byte {
	if charset.Detect(blob).IsUTF16() {
		// The encoding is the error, so nothing else needs to remain. Return asterisks in UTF-16.
		return bytes.Repeat([]byte("*\x00"), len(Hidden))
	}
	masked := []byte(r.redact(string(blob)))
	if doc, _, err := config.ToJSON(masked); err == nil && json.Valid(doc) {
		return []byte("[") // masking has removed the error, so return the shortest text that has one
	}
	return masked
}

// saysTheSame reports whether the YAML or JSON configuration file blob has exactly the values of the JSON document doc. It is false
// if either does not parse.
func saysTheSame(blob, doc []byte) bool {
	blobAsJSON, _, err := config.ToJSON(blob)
	if err != nil {
		return false
	}
	var got, want any
	if json.Unmarshal(blobAsJSON, &got) != nil || json.Unmarshal(doc, &want) != nil {
		return false
	}
	return reflect.DeepEqual(got, want)
}

// publicFields collects the harmless words of a valid JSON document. It reads tokens, so that it sees duplicate fields too.
type publicFields struct {
	decoder *json.Decoder
	redactor
}

// addValue reads the next JSON value of a configuration file, and adds its harmless words to c.public, the set of words that are
// not masked. The value belongs to the field at path, and expected is the sort of value that this field should hold. For a value
// in a map, path is empty.
func (c *publicFields) addValue(path string, expected config.Content) {
	token, _ := c.decoder.Token()
	switch token := token.(type) {
	case string:
		c.addText(token, expected)
		if config.IsInvalidName(path, token) {
			c.keepInvalid(token)
		}
	case json.Number:
		// A number in a field for text is a mistake. Treating it as a Scalar keeps it, so that ckpt can tell the user to put it in
		// quotes. That is not done in a map of free text, such as staticPodURLHeader, where the number may be a token.
		if inMap := path == ""; (expected == config.FreeText || expected == config.AbsolutePath) && !inMap {
			expected = config.Scalar
		}
		c.addText(token.String(), expected)
	case json.Delim:
		for c.decoder.More() {
			switch {
			case token == '[':
				c.addValue(path, expected)
			case expected == config.Subfields:
				c.addField(path)
			default:
				c.addMapEntry(expected)
			}
		}
		_, _ = c.decoder.Token() // the closing bracket
	}
}

// addMapEntry reads the next key and value of a map, such as evictionHard, and adds their harmless words to c.public, the set of
// words that are not masked. expected is the sort of value that both the key and the value should be.
func (c *publicFields) addMapEntry(expected config.Content) {
	token, _ := c.decoder.Token()
	key, _ := token.(string)
	c.addText(key, expected)
	if expected == config.Settings && credentialKey().MatchString(key) {
		// Under a key such as "token", only a number or a boolean is kept, since the kubelet would refuse a mask in its place.
		expected = config.Scalar
	}
	c.addValue("", expected)
}

// addField reads the name and value of the next field of the object at path, and adds their harmless words to c.public, the set of
// words that are not masked. The name decides what sort of value the field should hold.
func (c *publicFields) addField(path string) {
	token, _ := c.decoder.Token()
	key, _ := token.(string)
	if IsName(key) { // keep even an unknown name, so that a misspelling can be reported
		c.public.Add(key)
	}
	fieldPath := key
	if path != "" {
		fieldPath = path + "." + key
	}
	// ckpt simulates what correcting a misspelt name would do, so such a field's value is treated like that of the intended field.
	fieldPath = cmp.Or(config.IntendedModelledField(fieldPath), fieldPath)
	c.addValue(fieldPath, config.FieldContent(fieldPath))
}

// addText adds the harmless words of text to c.public, the set of words that are not masked. expected is the sort of value that the
// field should hold, such as a number or a path. Text that does not look like that sort is not added.
func (c *publicFields) addText(text string, expected config.Content) {
	switch expected {
	case config.Scalar:
		if isNearlyScalar(text) {
			c.public.Add(text)
		}
	case config.Path:
		if isPathOrSocket(text) {
			c.public.Add(text)
		}
	case config.AbsolutePath:
		if IsAbsolutePath(text) {
			c.public.Add(text)
		}
	case config.Settings:
		if timestamp().MatchString(text) { // the timeAdded of a taint; addSettings knows only names and numbers
			c.public.Add(text)
		} else {
			addSettings(c.public, text)
		}
	}
}

// timestamp matches a time such as 2025-01-31T12:00:00Z.
var timestamp = lazyregexp.New(`^\d{4}-\d\d-\d\dT[-+.:\dZ]+$`)
