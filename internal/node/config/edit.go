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
}

// SourceOf returns a source that has no files and no flags, and yields the fields of c. It lets callers change a
// configuration whose origin is not known.
func SourceOf(c Config) Source { return Source{fields: &c} }

// Edited returns a copy of the source in which each edit is made at its place, which is a file or a flag. The other
// files and flags still apply as usual: if an edit removes a flag, the value in the file takes effect. An edit without
// a place overrides all files and flags. An edit is skipped if none of the releases has its field, or if its value
// cannot be parsed. Whether the kubelet accepts the value is not checked here.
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
			s.Line = s.Line.edited(e)
		case e.Place.File != "":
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
// unchanged. If a change removes the last key of a top-level field, the field is removed too.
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
		group, isMap := tree[c.path[0]].(map[string]any)
		removedLastKey := c.value == nil && isMap && len(group) == 0
		if removedLastKey {
			delete(tree, c.path[0])
		}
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

// edited returns the command line with an edit applied to its flag. The edit sets the whole flag or one key of it, or
// removes that if its value is "null". What is left of the flag moves to the end of the line.
func (l Line) edited(e Edit) Line {
	flag := e.Place.Flag
	removes := e.Value == "null"
	_, key, isKey := e.Place.Split(e.Field)
	var values []string
	switch {
	case isKey && removes:
		values = l.pairsWithout(flag, key)
	case isKey:
		values = append(l.pairsWithout(flag, key), FlagPair(flag, key, e.Value))
	case removes:
		return l.Without(flag)
	default:
		values = []string{FlagValue(flag, e.Value)}
	}
	l = l.Without(flag)
	if len(values) == 0 { // the edit removed the only key
		return l
	}
	return l.With(flag + "=" + strings.Join(values, ","))
}

// pairsWithout returns the key=value pairs that the line gives to a flag such as "--system-reserved", except those for
// key.
func (l Line) pairsWithout(flag, key string) (pairs []string) {
	keyAndSeparator := FlagPair(flag, key, "") // such as "cpu="
	for _, f := range l.Flags() {
		if "--"+f.Name != flag {
			continue
		}
		for pair := range strings.SplitSeq(f.Value, ",") {
			if pair != "" && !strings.HasPrefix(strings.TrimSpace(pair), keyAndSeparator) {
				pairs = append(pairs, pair)
			}
		}
	}
	return pairs
}

// Without returns the command line without arg. If arg names a flag, such as "--max-pods", or is the value of one, the
// whole flag is removed with its value.
func (l Line) Without(arg string) Line {
	involvesArg := func(f Flag) bool { return f.IsNamed(arg) || slices.Contains(l.words[f.Start:f.End], arg) }
	rest := l.withoutFlags(involvesArg)
	rest.words = slices.DeleteFunc(rest.words, func(word string) bool { return word == arg }) // where it is no part of a flag
	return rest
}

// withoutFlags returns a copy of the line without the flags that match, and without their values.
func (l Line) withoutFlags(match func(Flag) bool) Line {
	l.words = slices.Clone(l.words)
	for _, f := range slices.Backward(l.Flags()) {
		if match(f) {
			l.words = slices.Delete(l.words, f.Start, f.End)
		}
	}
	return l
}

// Unquoted returns the line without the quotes around the values of a flag such as "--max-pods", and whether there were
// any. Such quotes reach the kubelet if no shell removes them, as with flags in the YAML file of k3s.
func (l Line) Unquoted(flag string) (_ Line, hadQuotes bool) {
	l.words = slices.Clone(l.words)
	for _, f := range l.Flags() {
		bare := strings.Trim(f.Value, `"'`)
		isQuoted := f.Value == `"`+bare+`"` || f.Value == `'`+bare+`'`
		if f.IsNamed(flag) && isQuoted {
			lastWord := &l.words[f.End-1] // either VALUE or --flag=VALUE
			*lastWord = strings.TrimSuffix(*lastWord, f.Value) + bare
			hadQuotes = true
		}
	}
	return l, hadQuotes
}

// Renamed returns a copy of the line in which each occurrence of flag is called newName instead. Both names include
// their dashes.
func (l Line) Renamed(flag, newName string) Line {
	l.words = slices.Clone(l.words)
	for _, f := range l.Flags() {
		if f.IsNamed(flag) {
			afterName := l.words[f.Start][len(flag):] // "=VALUE", or nothing
			l.words[f.Start] = newName + afterName
		}
	}
	return l
}

// IsNamed reports whether f is a flag such as "--max-pods", which may be written with underscores.
func (f Flag) IsNamed(flag string) bool { return "--"+f.Name == strings.ReplaceAll(flag, "_", "-") }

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
