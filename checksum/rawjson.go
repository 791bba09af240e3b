package checksum

import (
	"encoding/json"
	"reflect"
	"regexp"
	"strings"
	"sync"
)

// Go 1.27 has made json.RawMessage an alias of jsontext.Value. So the same value has a different checksum than under Go 1.26.
const (
	oldRawJSON = "json.RawMessage"
	newRawJSON = "jsontext.Value"
)

// Few programs need these patterns, so they are compiled at their first use.
var (
	oldRawJSONName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\bjson\.RawMessage\b`) })
	newRawJSONName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\b(?:(encoding/)json/)?jsontext\.Value\b`) })
)

// A spelling says how raw JSON is named in the text of a type. It never applies to the text of a value.
type spelling int

const (
	asNamed spelling = iota // as Names.TypeString prints it, which can mix both names
	asInGo126
	asInGo127
)

// apply returns the text of a type in this spelling. In a type argument, that text has the whole path of each package.
func (s spelling) apply(typeText string) string {
	switch {
	case s == asInGo126 && strings.Contains(typeText, newRawJSON):
		return newRawJSONName().ReplaceAllString(typeText, "${1}"+oldRawJSON)
	case s == asInGo127 && strings.Contains(typeText, oldRawJSON):
		typeText = strings.ReplaceAll(typeText, "encoding/"+oldRawJSON, "encoding/json/"+newRawJSON)
		return oldRawJSONName().ReplaceAllString(typeText, newRawJSON)
	}
	return typeText
}

// spelling returns the spelling for writing. A program gives the old name so that a build with Go 1.26 can read its files. That
// build also expects the old name in type arguments and unnamed structs, where Names renames nothing.
func (names Names) spelling() spelling {
	if names[reflect.TypeFor[json.RawMessage]()] == oldRawJSON {
		return asInGo126
	}
	return asNamed
}

// matchesOtherSpelling reports whether another spelling gives the stored checksum for v, which d has already summed. It computes
// a sum only for a spelling that changes the text of a type.
func (d *dumper) matchesOtherSpelling(v any, stored Checksum) bool {
	others := map[spelling]bool{}
	for t, printed := range d.types {
		named := d.names.TypeString(t)
		for _, s := range []spelling{asNamed, asInGo126, asInGo127} {
			if s.apply(named) != printed {
				others[s] = true
			}
		}
	}
	for s := range others {
		if s.matches(v, d.names, stored) {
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
