package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// change is a new value for a field of the configuration, or for a key or subfield of it.
type change struct {
	path  []string // such as {"systemReserved", "cpu"}
	value any      // nil removes the field or key
}

// Change adds a setting of the form NAME=VALUE that overrides the source. NAME is a field such as cpuManagerPolicy, a
// key such as systemReserved.cpu, or a flag without its dashes. A field overrides all files and flags; a flag is
// appended to the command line.
//
// VALUE is read as JSON or YAML only if it begins with a bracket, brace or quote, and null removes the field. Change
// fails if none of the releases has NAME. If releases is empty, any known release will do.
func (s *Source) Change(setting string, releases []string) error {
	name, text, _ := strings.Cut(setting, "=")
	if name == "" {
		return errors.New("the field has no name")
	}
	known := knownSettings(releases)
	if hasSecondSetting(name, text, known) {
		if key, _, _ := strings.Cut(text, "="); strings.HasPrefix(known[name], "map[") && !strings.ContainsAny(key, "{,") {
			return fmt.Errorf("give each key of %s separately, as in %[1]s.%.64s=VALUE", name, key)
		}
		return errors.New("the value contains another setting; give each setting separately")
	}
	goType, isKnown := known[name]
	if isFlag := isKnown && goType == ""; isFlag { // only fields have a type
		s.Line = s.Line.With("--" + setting)
		return nil
	}
	c, err := parseChange(name, text, known)
	if err != nil {
		return err
	}
	s.changes = append(slices.Clip(s.changes), c)
	return nil
}

// laterName matches what would be the name of a further setting in a value.
var laterName = lazyregexp.New(`[,;\s]-*([\w./-]+)=`)

// kindsWithPairs are the kinds of flags whose value has KEY=VALUE of its own.
var kindsWithPairs = []string{"gates", "headers", "labels", "pair", "pairs", "reserved-memory", "taints", "vmodule"}

// kindsWithAnyKey are those among kindsWithPairs whose keys the user chooses, so that a key may be named like a setting.
var kindsWithAnyKey = []string{"headers", "labels", "taints", "vmodule"}

// managerSetting matches the name of a setting of the resource managers, which nobody chooses as such a key.
var managerSetting = lazyregexp.New(`(?i)manager|reserved`)

// hasSecondSetting reports whether text, the value for the field or flag name, runs on into another setting, as in
// a=x,b=y. If the value has pairs of its own, only a known name starts another setting. JSON is always one value.
func hasSecondSetting(name, text string, known map[string]string) bool {
	if json.Valid([]byte(text)) {
		return false
	}
	kind := flagTable().find(name).kind
	hasOwnPairs := slices.Contains(kindsWithPairs, kind) || strings.IndexAny(text, "[{") == 0
	return slices.ContainsFunc(laterName().FindAllStringSubmatch(text, -1), func(match []string) bool {
		field, _, _ := strings.Cut(match[1], ".")
		_, isKnown := known[field]
		if slices.Contains(kindsWithAnyKey, kind) {
			return isKnown && managerSetting().MatchString(field)
		}
		return isKnown || !hasOwnPairs
	})
}

// parseChange returns the change that sets name, a field or a key such as "systemReserved.cpu", to the value in text.
// goTypeOf has the Go type of each valid field, as knownSettings returns it. A flag or an unknown name is an error.
func parseChange(name, text string, goTypeOf map[string]string) (change, error) {
	if goType := goTypeOf[name]; goType != "" { // name is a field
		value, err := parseValue(text, goType)
		return change{path: strings.Split(name, "."), value: value}, err
	}
	fieldAndKey := strings.SplitN(name, ".", 2) // the key of a map may contain dots
	elemType, isMap := strings.CutPrefix(goTypeOf[fieldAndKey[0]], "map[string]")
	if !isMap {
		return change{}, unknownNameError(name, goTypeOf)
	}
	value, err := parseValue(text, elemType)
	return change{path: fieldAndKey, value: value}, err
}

// asPatch returns the change as a JSON merge patch: its value, nested in one object for each key of its path. The path
// must not be empty.
func (c change) asPatch() map[string]any {
	patch := c.value
	for _, key := range slices.Backward(c.path) {
		patch = map[string]any{key: patch}
	}
	return patch.(map[string]any)
}

// knownSettings returns the valid names of settings in any of the releases, or in all known releases if the list is empty. The
// name of a field maps to its Go type, and the name of a flag to "".
func knownSettings(releases []string) map[string]string {
	fields, flags := fieldTable(), flagTable()
	if len(releases) > 0 {
		fields, flags = fields.in(releases...), flags.in(releases...)
	}
	known := map[string]string{}
	for _, f := range fields {
		known[f.name] = f.kind
	}
	for _, f := range flags {
		known[f.name] = ""
	}
	return known
}

// parseValue converts text, as an operator types it, to a JSON value for a field of the type goType. "null" gives nil,
// which removes the field. Text that begins with a bracket, brace or double quote is read as JSON or YAML, whatever the
// type is. A boolean field needs a boolean. Any other text stays a string, unless it is valid JSON for a numeric field.
func parseValue(text, goType string) (any, error) {
	isListObjectOrQuoted := text != "" && strings.Contains(`[{"`, text[:1])
	switch {
	case text == "null":
		return nil, nil
	case isListObjectOrQuoted:
		var value any
		if doc, err := toJSON([]byte(text)); err != nil || json.Unmarshal(doc, &value) != nil {
			return nil, fmt.Errorf("%.64q is not JSON", text)
		}
		return value, nil
	case goType == "bool":
		value, err := strconv.ParseBool(text)
		if err != nil {
			return nil, fmt.Errorf("%.64q is neither true nor false", text)
		}
		return value, nil
	case isNumberType(goType) && json.Valid([]byte(text)):
		return json.RawMessage(text), nil
	}
	return text, nil
}

func isNumberType(goType string) bool { return strings.Contains(goType, "int") || goType == "float64" }

// Literal returns value as it must be written in YAML for the named field. It adds quotes if the field takes a string,
// and YAML would read the bare value as a number, a boolean or null.
func (*Source) Literal(name, value string) string {
	// This matches string, and also lists and maps of strings, such as the map[string]string of "systemReserved.cpu".
	takesString := strings.HasSuffix(fieldOf(name).kind, "string")
	doc, err := toJSON([]byte(value))
	if !takesString || err != nil {
		return value
	}
	// doc is the bare value as YAML reads it, converted to JSON. Its first character shows its type.
	// doc is never empty, because an empty value becomes null.
	if isStringListOrObject := doc[0] == '"' || doc[0] == '[' || doc[0] == '{'; isStringListOrObject {
		return value
	}
	return strconv.Quote(value)
}

// unknownNameError returns the error for an unknown field or flag, with the nearest name if one is near.
func unknownNameError(name string, known map[string]string) error {
	if field, _, _ := strings.Cut(name, "."); known[field] == "" {
		name = field // the part before the dot is wrong already, so report only that
	}
	if near := NearestName(name, sorted.Keys(known)); near != "" {
		return fmt.Errorf("the kubelet has no field or flag %.64q; the closest name is %s", name, near)
	}
	return fmt.Errorf("the kubelet has no field or flag %.64q", name)
}

// NearestName returns the known name with the smallest edit distance to name, ignoring case. It returns "" if even that
// distance is more than a third of the length of name.
func NearestName(name string, known []string) (nearest string) {
	distanceToBeat := len(name)/3 + 1
	for _, candidate := range known {
		// The distance is at least the difference in length, so a much shorter candidate cannot be nearer.
		if len(name)-len(candidate) >= distanceToBeat {
			continue
		}
		if distance := words.Distance(strings.ToLower(name), strings.ToLower(candidate)); distance < distanceToBeat {
			nearest, distanceToBeat = candidate, distance
		}
	}
	return nearest
}

// applyFlags overrides the fields that the files have set with the values of flags, which are by name. Flags whose
// field does not matter to ckpt are skipped.
func (l *loader) applyFlags(flags map[string]any) error {
	tree, err := l.config.jsonTree()
	if err != nil {
		return err
	}
	for _, row := range flagTable() {
		value, given := flags[row.name]
		if !given || row.field == "" {
			continue
		}
		if row.name == "feature-gates" { // this flag adds to the gates of the files instead of replacing them
			tree[row.field] = mergeMaps(l.config.FeatureGates, l.flagGates)
			continue
		}
		change{path: strings.Split(row.field, "."), value: value}.applyTo(tree)
	}
	return l.decodeLayers(tree)
}

// applyTo makes the change in tree, a decoded configuration. A change of a top-level field replaces the whole field. A change of a
// key within a field leaves the other keys as they are. If it removes the last key, the field is removed too.
func (c change) applyTo(tree map[string]any) {
	// A merge patch would keep the old keys of a map, so remove the old field first.
	if len(c.path) == 1 {
		delete(tree, c.path[0])
	}
	mergePatch(tree, c.asPatch())
	if group, isMap := tree[c.path[0]].(map[string]any); isMap && len(group) == 0 && c.value == nil {
		delete(tree, c.path[0])
	}
}

// splitChanges divides the source's changes by where an operator would make them. ofMain are those that belong in the
// main file. The loader applies them before it fills in that file's defaults, as if the file had been edited. others are
// the rest, which the loader applies last. For example, a change of a field that a drop-in sets is among others, since
// the drop-in would override an edit of the main file.
func (s *Source) splitChanges() (ofMain, others []change) {
	for _, c := range s.changes {
		topLevelField, wholePath := c.path[0], strings.Join(c.path, ".")
		mainDecidesField := s.Main != nil && s.Place(topLevelField) == (Place{File: s.Main.Name})
		// Even then, a flag may set just the key or subfield that the change is about.
		if mainDecidesField && s.Place(wholePath).Flag == "" {
			ofMain = append(ofMain, c)
		} else {
			others = append(others, c)
		}
	}
	return ofMain, others
}

// applyChanges sets or removes fields of the loader's configuration as the changes say, and decodes the result again. It fails if
// a new value does not fit the type of its field.
func (l *loader) applyChanges(changes []change) error {
	if len(changes) == 0 {
		return nil
	}
	tree, err := l.config.jsonTree()
	if err != nil {
		return err
	}
	for _, c := range changes {
		c.applyTo(tree)
	}
	return l.decodeLayers(tree)
}

// mergeMaps returns the entries of both maps; above wins where both have a key.
func mergeMaps[V any](below, above map[string]V) map[string]V {
	all := map[string]V{}
	maps.Copy(all, below)
	maps.Copy(all, above)
	return all
}
