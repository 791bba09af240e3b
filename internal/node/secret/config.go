package secret

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/recent"
	"github.com/kubeckpt/ckpt/internal/text/charset"
)

// Config masks a configuration file. It keeps the names of fields, and the names, numbers and paths that an answer can depend
// on. Of comments, free text and a file with a syntax error, only the syntax, small numbers and the kubelet's own words
// remain. The result must not be changed.
func Config(blob []byte) []byte {
	return maskedConfigs.Get(string(blob), func(text string) []byte { return maskConfig([]byte(text)) })
}

var maskedConfigs recent.Results[string, []byte]

// maskConfig returns a configuration file with the words that may be secret masked. It masks the file's own text, so that its
// layout stays. It also masks the JSON form of the file, and returns that instead if the two no longer have the same values.
func maskConfig(blob []byte) []byte {
	doc, hasDuplicates, err := config.ToJSON(blob)
	r := newRedactor(Words{})
	// If a long number has to be masked, its mask is 0, so that the field keeps its type.
	for _, number := range bareNumber.FindAllSubmatch(slices.Concat(blob, doc), -1) {
		r.masks[string(number[1])] = "0"
	}
	if err != nil || !json.Valid(doc) {
		return maskBroken(blob, r)
	}
	// Collect the harmless words in r.public, which c shares.
	c := publicFields{decoder: json.NewDecoder(bytes.NewReader(doc)), redactor: r}
	c.decoder.UseNumber()
	c.addValue("", config.Subfields)
	want, masked := []byte(r.redact(string(doc))), []byte(r.redact(string(blob)))
	if bytes.Equal(masked, blob) || saysTheSame(masked, want) {
		return masked
	}
	// A kubelet refuses duplicate keys in a drop-in. The conversion to JSON has lost them, so add one.
	if hasDuplicates && bytes.HasPrefix(want, []byte(`{"`)) {
		return slices.Concat([]byte(`{"kind":null,`), want[1:])
	}
	return want
}

// bareNumber is a long number without quotes. Its mask has to be a number too.
var bareNumber = regexp.MustCompile(`(?:[:,\[]|\s-)\s*-?(\d[-+.e\d]{4,})`)

// maskBroken masks a file that has a syntax error, and makes sure that the result has one too.
func maskBroken(blob []byte, r redactor) []byte {
	if charset.Detect(blob).IsUTF16() { // that is the fault, and all that needs to remain
		return bytes.Repeat([]byte("*\x00"), len(Hidden))
	}
	masked := []byte(r.redact(string(blob)))
	if doc, _, err := config.ToJSON(masked); err == nil && json.Valid(doc) {
		return []byte("[") // the fault was within a word
	}
	return masked
}

// saysTheSame reports whether a configuration file has the values of a JSON document.
func saysTheSame(blob, doc []byte) bool {
	var got, want any
	converted, _, err := config.ToJSON(blob)
	return err == nil && json.Unmarshal(converted, &got) == nil && json.Unmarshal(doc, &want) == nil && reflect.DeepEqual(got, want)
}

// publicFields collects the harmless words of a valid JSON document. It reads tokens, so that it sees duplicate fields too.
type publicFields struct {
	decoder *json.Decoder
	redactor
}

// addValue reads the next value, which belongs to the field at path, and adds its harmless words to c.public. content is
// what that field should hold. Within a map, path is empty.
func (c *publicFields) addValue(path string, content config.Content) {
	token, _ := c.decoder.Token()
	switch token := token.(type) {
	case string:
		c.addText(token, content)
		if config.IsInvalidName(path, token) {
			c.keepInvalid(token)
		}
	case json.Number:
		if content == config.FreeText && path != "" { // the answer says to put it in quotes
			content = config.Scalar
		}
		c.addText(token.String(), content)
	case json.Delim:
		for c.decoder.More() {
			if token == '{' {
				c.addMember(path, content)
			} else {
				c.addValue(path, content)
			}
		}
		_, _ = c.decoder.Token() // the closing bracket
	}
}

// addMember reads the next key and value of the object at path, and adds their harmless words to c.public, the set of words that
// are not masked. If content is Subfields, the key names a field, which decides what the value should hold. Otherwise the object
// is a map, and both its keys and its values should hold content.
func (c *publicFields) addMember(path string, content config.Content) {
	token, _ := c.decoder.Token()
	key, _ := token.(string)
	if content != config.Subfields {
		c.addText(key, content)
		if content == config.Settings && credentialKey.MatchString(key) {
			content = config.Scalar // a number or a boolean stays, since the kubelet would refuse a mask in its place
		}
		c.addValue("", content)
		return
	}
	if IsName(key) { // an unknown field may be a misspelt one
		c.public.Add(key)
	}
	if path != "" {
		key = path + "." + key
	}
	key = cmp.Or(config.IntendedModelledField(key), key) // correcting its name is simulated, with its value
	c.addValue(key, config.FieldContent(key))
}

// addText adds the harmless words of text to c.public, the set of words that are not masked. content is the sort of value that the
// field should hold, such as a number or a path. Text that does not look like that sort is not added.
func (c *publicFields) addText(text string, content config.Content) {
	switch {
	case content == config.Settings && timestamp.MatchString(text),
		content == config.Scalar && isNearlyScalar(text),
		content == config.Path && isPathOrSocket(text):
		c.public.Add(text)
	case content == config.Settings:
		addSettings(c.public, text)
	}
}

var timestamp = regexp.MustCompile(`^\d{4}-\d\d-\d\dT[-+.:\dZ]+$`)
