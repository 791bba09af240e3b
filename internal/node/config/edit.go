package config

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
)

// Edit is a change that an operator makes in a file or on the command line.
type Edit struct {
	Place Place
	// Field and Value are as [Source.Change] takes them.
	Field, Value string
	// Initial is the value with which the edit adds its flag if the command line lacks that flag. See [Source.InitialValue].
	Initial string
}

// Edited returns a copy of the source in which each edit is made at its place, which is a file or a flag. The other
// files and flags still apply as usual: if an edit removes a flag, the value in the file takes effect. An edit without
// a place overrides all files and flags. An edit is skipped if none of the releases has its field, or if its value
// cannot be parsed. A missing drop-in is created. Whether the kubelet accepts the value is not checked here.
func (s Source) Edited(edits []Edit, releases []string) Source {
	byFile := map[string][]change{}
	known := knownSettings(releases)
	for _, e := range edits {
		c, err := parseChange(e.Field, e.Value, known)
		if err != nil {
			continue // no kubelet would accept this edit
		}
		switch {
		case e.Place.Flag != "":
			s.Line = s.Line.Edited(e)
		case e.Place.File != "":
			s = s.withDropIn(e.Place.File)
			byFile[e.Place.File] = append(byFile[e.Place.File], c)
		}
		// s.changes override all files and flags, so an edit without a place goes there. If an earlier entry of
		// s.changes sets the same field, it would hide the edit, so the edit is appended there too.
		hasNoPlace := e.Place == (Place{})
		if hasNoPlace || slices.ContainsFunc(s.changes, c.overlaps) {
			s.changes = append(slices.Clip(s.changes), c)
		}
	}
	return s.withFiles(func(f File) File { return f.edited(byFile[f.Name]) })
}

// EmptiedMap returns the name of the map that a removal leaves empty in a drop-in, once the earlier edits are made too. It returns ""
// if there is none. YAML reads a name with nothing under it as null, and that erases the keys that earlier files have set.
func (s Source) EmptiedMap(removal Edit, earlier []Edit, release string) string {
	isEditedFile := func(f File) bool { return f.Name == removal.Place.File }
	if !slices.ContainsFunc(s.DropIns, isEditedFile) {
		return ""
	}
	dropIns := s.Edited(append(slices.Clip(earlier), removal), []string{release}).DropIns
	name, _, _ := strings.Cut(removal.Field, ".")
	if dropIns[slices.IndexFunc(dropIns, isEditedFile)].setsField(name, "") { // Edited removes a map with its last key
		return ""
	}
	return name
}

// MainOnly returns the source without its flags and drop-ins. It also drops each planned change that would be made in a
// flag or a drop-in.
func (s Source) MainOnly() Source {
	s.changes = slices.DeleteFunc(slices.Clone(s.changes), func(c change) bool {
		place := s.Place(strings.Join(c.path, "."))
		if place.Flag == "" {
			return s.Main != nil && place.File != s.Main.Name
		}
		value, _ := LastValue(s.Line.words, strings.TrimPrefix(place.Flag, "--"))
		return c.value != value
	})
	s.Line, s.Dir, s.DropIns = Line{}, nil, nil
	return s
}

// withFiles returns a copy of the source in which each file is replaced by what edit returns for it.
func (s Source) withFiles(edit func(File) File) Source {
	if s.Main != nil {
		s.Main = new(edit(*s.Main))
	}
	s.DropIns = collections.MapSlice(s.DropIns, edit)
	return s
}

// overlaps reports whether one change sets a field that the other sets too, in whole or in part.
func (c change) overlaps(other change) bool {
	n := min(len(c.path), len(other.path))
	return slices.Equal(c.path[:n], other.path[:n])
}

// edited returns a copy of the file with the changes applied, as JSON. A file that cannot be decoded is returned
// unchanged.
func (f File) edited(changes []change) File {
	if len(changes) == 0 {
		return f
	}
	tree := f.tree()
	if tree == nil {
		return f
	}
	for _, c := range changes {
		c.applyTo(tree)
	}
	if blob, err := json.Marshal(tree); err == nil {
		f.Bytes = blob
	}
	return f
}

// tree returns the fields of a file; nil if it cannot be decoded.
func (f File) tree() (tree map[string]any) {
	doc, err := toJSON(f.Bytes)
	if err != nil || json.Unmarshal(doc, &tree) != nil {
		return nil
	}
	return tree
}

// Has reports whether a setting of the form NAME=VALUE is already in effect for the kubelet of a release, so that
// [Source.Change] would change nothing.
func (s Source) Has(setting, release string) bool {
	name, text, _ := strings.Cut(setting, "=")
	c, err := parseChange(name, text, knownSettings([]string{release}))
	if err != nil { // name is not a field, or text is not a value for it, so only a flag can match
		value, given := LastValue(s.Line.words, name)
		return given && value == text
	}
	before := s.Config().In(release)
	fieldsBefore, err := before.jsonTree()
	_, isLoaded := fieldsBefore[c.path[0]]
	if err != nil || before.Unreadable || !isLoaded { // the loaded configuration cannot tell, so look only at the files
		return s.filesHave(c)
	}
	// Load the configuration again with the change, and compare.
	s.changes = append(slices.Clip(s.changes), c)
	after := s.Config().In(release)
	fieldsAfter, err := after.jsonTree()
	return err == nil && !after.Unreadable && reflect.DeepEqual(fieldsBefore, fieldsAfter)
}

// filesHave reports whether the merged files already say what c sets, so that applying it changes nothing.
func (s Source) filesHave(c change) bool {
	merged := map[string]any{}
	for _, f := range s.Files() {
		mergePatch(merged, f.tree())
	}
	// Keep only the top-level field that c is about, and compare it before and after the change.
	maps.DeleteFunc(merged, func(name string, _ any) bool { return name != c.path[0] })
	before, _ := json.Marshal(merged)
	c.applyTo(merged)
	after, err := json.Marshal(merged)
	return err == nil && string(before) == string(after)
}
