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

// IntendedModelledField returns the field that name is probably a misspelling of, if that is a top-level field whose effect ckpt
// simulates. Otherwise it returns "".
func IntendedModelledField(name string) string {
	mayBeMeant := func(f row) bool { // a cheap test, since a file can have thousands of unknown fields
		isClose := max(len(f.name)-len(name), len(name)-len(f.name)) <= maxTypos
		return f.class == Modelled && isClose && f.name != name && !strings.Contains(f.name, ".") &&
			words.Distance(strings.ToLower(name), strings.ToLower(f.name)) <= maxTypos
	}
	if i := slices.IndexFunc(fieldTable(), mayBeMeant); i >= 0 && IntendedField(name) == fieldTable()[i].name {
		return fieldTable()[i].name
	}
	return ""
}

// Misspelling is an unknown field, Name, that is probably a misspelling of the simulated field Meant. File does not set
// Meant.
type Misspelling struct{ File, Name, Meant string }

// Misspellings returns the misspelt fields in all files of the source.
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
