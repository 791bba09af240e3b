package config

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// maxTypos is the largest edit distance that counts as a misspelling. A name that differs more may be a field of a
// newer kubelet.
const maxTypos = 2

// IntendedField returns the field that name is probably a misspelling of. It returns "" if no field is similar, or if
// some release has a field with that name.
func IntendedField(name string) string {
	fields := fieldTable().names()
	near := NearestName(name, fields)
	if slices.Contains(fields, name) || near == "" || words.Distance(strings.ToLower(name), strings.ToLower(near)) > maxTypos {
		return ""
	}
	return near
}

// IntendedModelledField returns the field that name is probably a misspelling of, if that is a top-level field whose
// effect ckpt simulates. Otherwise it returns "".
func IntendedModelledField(name string) string {
	// A file can have thousands of unknown fields, so test the few simulated fields before IntendedField tests all.
	for _, field := range fieldTable() {
		isTopLevel := !strings.Contains(field.name, ".")
		if field.class != Modelled || !isTopLevel || !mayBeMisspellingOf(name, field.name) {
			continue
		}
		if IntendedField(name) != field.name { // name is valid, or another field is nearer
			return ""
		}
		return field.name
	}
	return ""
}

// mayBeMisspellingOf reports whether name differs from field, but apart from case by at most maxTypos edits.
func mayBeMisspellingOf(name, field string) bool {
	lengthDifference := max(len(field)-len(name), len(name)-len(field)) // cheap, and never more than the distance
	return name != field && lengthDifference <= maxTypos && words.Distance(strings.ToLower(name), strings.ToLower(field)) <= maxTypos
}

// Misspelling is an unknown field, Name, that is probably a misspelling of the simulated field Meant. File does not set
// Meant.
type Misspelling struct{ File, Name, Meant string }

// Misspellings returns the unknown fields in the source's files that are probably misspellings of a field that ckpt
// simulates. It leaves out those whose file also has the right field.
func (s *Source) Misspellings() (all []Misspelling) {
	for _, f := range s.Files() {
		fields, _ := Fields(f.Bytes) // none, if it is malformed
		for _, name := range sorted.Keys(fields) {
			if meant := IntendedModelledField(name); meant != "" && fields[meant] == nil {
				all = append(all, Misspelling{File: f.Name, Name: name, Meant: meant})
			}
		}
	}
	return all
}

// Corrected returns a copy of the source in which a misspelt field has its right name.
func (s Source) Corrected(m Misspelling) Source {
	return s.withFiles(func(f File) File {
		fields, _ := Fields(f.Bytes)
		if f.Name != m.File || fields[m.Name] == nil {
			return f
		}
		fields[m.Meant] = fields[m.Name]
		delete(fields, m.Name)
		f.Bytes, _ = json.Marshal(fields) // they were decoded from JSON
		return f
	})
}
