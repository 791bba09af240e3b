package config

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// An operator who cannot edit a file can often override its field in a flag or in a later drop-in. The result is not always the
// same: a flag replaces a whole map, and a drop-in is merged into the maps and, before 1.32, into the lists of earlier files.

// CanOverride reports whether an edit of a file has the same result if it is made at the place to instead. A flag qualifies
// only if one word can hold its whole value.
func (s Source) CanOverride(e Edit, to Place, release string) bool {
	override := Edit{Place: to, Field: e.Field, Value: e.Value}
	if to.Flag != "" {
		override.Initial = s.mapAfter(override, release) // with the planned changes, which end up in the same flag
		line := Line{}.Edited(override)
		if line.Repeats(to.Flag) || strings.ContainsFunc(line.Flag(to.Flag), unicode.IsSpace) {
			return false
		}
		override.Initial = s.InitialValue(override, release)
	}
	// A refused flag would hide all fields, and a planned change would hide the difference between the two edits.
	s.Line, s.changes = Line{}, nil
	want, got := s.configAfter(e, release), s.configAfter(override, release)
	if want.Unreadable { // another step corrects that file, but a flag may need the file's values now
		return to.Flag == ""
	}
	if got.Unreadable || len(got.Refusals) > len(want.Refusals) {
		return false
	}
	name, _, _ := strings.Cut(e.Field, ".")
	return reflect.DeepEqual(want.valueOf(name), got.valueOf(name))
}

// FilesToRepeat returns the other files that need the same edit for it to take effect. A removal uncovers the value of an earlier
// file. A map in a drop-in keeps the keys of earlier files. Only files for which canEdit is true are considered.
func (s Source) FilesToRepeat(e Edit, release string, canEdit func(file string) bool) (files []string) {
	if isPlainValue := e.Value != "null" && strings.IndexAny(e.Value, "{[") != 0; isPlainValue {
		return nil
	}
	edits := []Edit{e}
	name, key, _ := strings.Cut(e.Field, ".")
	for _, f := range slices.Backward(s.Files()) {
		isMain := s.Main != nil && f.Name == s.Main.Name // if it lacks the field, it supplies the default
		if f.Name != e.Place.File && canEdit(f.Name) && (isMain || f.setsField(name, key)) {
			edits = append(edits, Edit{Place: Place{File: f.Name}, Field: e.Field, Value: e.Value})
		}
	}
	valueAfter := func(edits []Edit) any {
		c := s.Edited(edits, []string{release}).Config().In(release)
		if c.Unreadable { // loading has stopped at a fault, so the value is incomplete
			return nil
		}
		return c.valueOf(name)
	}
	want := valueAfter(edits)
	for i := 1; i < len(edits); i++ {
		withoutIt := slices.Concat(edits[:i], edits[i+1:])
		if !reflect.DeepEqual(valueAfter(withoutIt), want) {
			files = append(files, edits[i].Place.File)
		}
	}
	return files
}

// InitialValue returns the value for [Edit.Initial], with which a new flag keeps the other keys of the files. It is "" unless
// the edit sets one key in a flag that replaces a whole map.
func (s Source) InitialValue(e Edit, release string) string {
	s.changes = nil // each planned change gets an edit of its own
	return s.mapAfter(e, release)
}

// mapAfter returns the whole value of a map flag, such as --kube-reserved. The value has the key that e sets, and the other
// keys of the configuration files.
func (s Source) mapAfter(e Edit, release string) string {
	group, _, isKey := e.Place.Split(e.Field)
	if !isKey || group == "featureGates" { // that flag adds to the gates of the files
		return ""
	}
	s.Line = Line{}
	edited := s.configAfter(Edit{Place: s.Place(e.Field), Field: e.Field, Value: e.Value}, release)
	value, _ := json.Marshal(edited.valueOf(group)) // it was decoded from JSON
	return FlagValue(e.Place.Flag, string(value))
}

func (s Source) configAfter(e Edit, release string) Config {
	return s.Edited([]Edit{e}, []string{release}).Config().In(release)
}

// valueOf returns a top-level field as generic JSON, or nil if it is not set.
func (c *Config) valueOf(name string) any {
	tree, _ := c.jsonTree() // an error leaves all fields unset
	return tree[name]
}

// withDropIn returns a copy of the source that has the drop-in file name. A new file has only its apiVersion and kind.
func (s Source) withDropIn(name string) Source {
	if s.HasFile(name) || s.Dir == nil || !strings.HasPrefix(name, s.Dir.Name) {
		return s
	}
	added := File{Name: name, Bytes: []byte("apiVersion: " + apiVersion + "\nkind: " + kind + "\n")}
	at := slices.IndexFunc(s.DropIns, func(f File) bool { return f.Name > name })
	if at < 0 {
		at = len(s.DropIns)
	}
	s.DropIns = slices.Insert(slices.Clone(s.DropIns), at, added)
	return s
}

// HasFile reports whether name is the main file or one of the drop-ins.
func (s Source) HasFile(name string) bool {
	return slices.ContainsFunc(s.Files(), func(f File) bool { return f.Name == name })
}
