package checksum

import (
	"encoding/json"
	"reflect"
	"regexp"
	"strings"
)

// Go 1.27 has made json.RawMessage an alias of jsontext.Value. So the same value has a different checksum than under Go 1.26.
const (
	oldRawJSON = "json.RawMessage"
	newRawJSON = "jsontext.Value"
)

var (
	oldRawJSONName = regexp.MustCompile(`\bjson\.RawMessage\b`)
	newRawJSONName = regexp.MustCompile(`\b(?:(encoding/)json/)?jsontext\.Value\b`)
)

// A spelling says how raw JSON is named in the text of a type. It never applies to the text of a value.
type spelling int

const (
	asNamed spelling = iota // as Names.TypeString prints it
	asInGo126
	asInGo127
)

// apply returns the text of a type in this spelling. In a type argument, that text has the whole path of each package.
func (s spelling) apply(typeText string) string {
	switch {
	case s == asInGo126 && strings.Contains(typeText, newRawJSON):
		return newRawJSONName.ReplaceAllString(typeText, "${1}"+oldRawJSON)
	case s == asInGo127 && strings.Contains(typeText, oldRawJSON):
		typeText = strings.ReplaceAll(typeText, "encoding/"+oldRawJSON, "encoding/json/"+newRawJSON)
		return oldRawJSONName.ReplaceAllString(typeText, newRawJSON)
	}
	return typeText
}

// spelling returns the spelling for writing. The old name is for a reader that was built with Go 1.26, so it applies everywhere.
func (names Names) spelling() spelling {
	if names[reflect.TypeFor[json.RawMessage]()] == oldRawJSON {
		return asInGo126
	}
	return asNamed
}

// matchesOtherSpelling reports whether another spelling gives the stored checksum for v, which d has already summed. It computes
// a sum only for a spelling that changes the text of a type.
func (d *dumper) matchesOtherSpelling(v any, stored Checksum) bool {
	for _, s := range []spelling{asInGo126, asInGo127, asNamed} {
		changesText := false
		for t, printed := range d.types {
			changesText = changesText || s.apply(d.names.TypeString(t)) != printed
		}
		if changesText && s.matches(v, d.names, stored) {
			return true
		}
	}
	return false
}

// matches reports whether this spelling gives the stored checksum for v.
func (s spelling) matches(v any, names Names, stored Checksum) bool {
	d := dumper{names: names, spelling: s}
	sum, err := d.checksum(v)
	return err == nil && sum == stored
}
