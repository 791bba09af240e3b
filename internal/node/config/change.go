package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/words"
)

// change sets a field of the configuration, or one within it.
type change struct {
	path  []string
	value any // nil removes
}

// Change adds field=value to what the source says: after all else for a field,
// such as cpuManagerPolicy, or a key of one, such as systemReserved.cpu; or at the
// end of the command line for a flag. Only a value in brackets, braces or quotes is
// taken for JSON or YAML; null removes. A name that none of the releases has is an error;
// no releases are all.
func (s *Source) Change(setting string, releases []string) (err error) {
	name, text, _ := strings.Cut(setting, "=")
	if name == "" {
		return errors.New("the field has no name")
	}
	known := map[string]string{} // the types of fields, and "" for flags
	for _, f := range fieldTable() {
		if len(releases) == 0 || slices.ContainsFunc(releases, f.span.Has) {
			known[f.path] = f.goType
		}
	}
	for _, f := range flagTable() {
		if len(releases) == 0 || slices.ContainsFunc(releases, f.span.Has) {
			known[f.name] = ""
		}
	}
	goType, whole := known[name]
	if whole && goType == "" {
		s.Line = s.Line.With("--" + setting)
		return nil
	}
	c := change{path: strings.Split(name, ".")}
	if !whole {
		if goType = known[c.path[0]]; !strings.HasPrefix(goType, "map[string]") {
			return unknownName(name, known)
		}
		c.path = strings.SplitN(name, ".", 2)
		goType = strings.TrimPrefix(goType, "map[string]")
	}
	switch {
	case text == "null":
	case text != "" && strings.Contains(`[{"`, text[:1]):
		if doc, err := toJSON([]byte(text)); err != nil || json.Unmarshal(doc, &c.value) != nil {
			return fmt.Errorf("%.64q is not JSON", text)
		}
	case goType == "bool":
		if c.value, err = strconv.ParseBool(text); err != nil {
			return fmt.Errorf("%.64q is neither true nor false", text)
		}
	case strings.Contains(goType, "int") && json.Valid([]byte(text)):
		c.value = json.RawMessage(text)
	default:
		c.value = text
	}
	s.changes = append(slices.Clip(s.changes), c)
	return nil
}

// Literal returns a value as a line of the configuration has it: text that YAML takes
// for a number or the like is in quotes.
func (*Source) Literal(name, value string) string {
	group, _, _ := strings.Cut(name, ".")
	isText := slices.ContainsFunc(fieldTable(), func(f field) bool {
		return (f.path == name || f.path == group) && strings.HasSuffix(f.goType, "string")
	})
	if doc, err := toJSON([]byte(value)); isText && err == nil && !strings.Contains("\"[{", string(doc[:1])) {
		return strconv.Quote(value)
	}
	return value
}

// unknownName names what is nearest to a name that is not known, if anything is near.
func unknownName(name string, known map[string]string) error {
	if field, _, _ := strings.Cut(name, "."); known[field] == "" {
		name = field
	}
	if near := nearest(name, slices.Sorted(maps.Keys(known))); near != "" {
		return fmt.Errorf("the kubelet has no field or flag %.64q; the nearest is %s", name, near)
	}
	return fmt.Errorf("the kubelet has no field or flag %.64q", name)
}

// nearest returns which of the known names is probably meant; "": none is near.
func nearest(name string, known []string) (near string) {
	least := len(name)/3 + 1
	for _, k := range known {
		if len(name)-len(k) >= least {
			continue
		}
		if d := words.Distance(strings.ToLower(name), strings.ToLower(k)); d < least {
			near, least = k, d
		}
	}
	return near
}

// override sets what flags say over what the files say.
func (l *loader) override(flags map[string]any) error {
	tree, err := l.c.tree()
	if err != nil {
		return err
	}
	for _, row := range flagTable() {
		value, given := flags[row.name]
		switch {
		case !given || row.field == "":
		case row.name == "feature-gates":
			tree[row.field] = over(l.c.FeatureGates, l.gates)
		default:
			tree[row.field] = value
		}
	}
	return l.hold(tree)
}

// change sets what is only thought of.
func (l *loader) change(changes []change) error {
	tree, err := l.c.tree()
	if err != nil {
		return err
	}
	for _, c := range changes {
		if len(c.path) == 1 {
			tree[c.path[0]] = c.value
			continue
		}
		patch := c.value
		for _, key := range slices.Backward(c.path) {
			patch = map[string]any{key: patch}
		}
		mergePatch(tree, patch.(map[string]any))
	}
	if err := l.hold(tree); err != nil {
		return err
	}
	if slices.ContainsFunc(changes, func(c change) bool { return c.value == nil }) {
		l.setDefaults()
	}
	return nil
}

// over returns the entries of both, those of above where both have one.
func over[V any](below, above map[string]V) map[string]V {
	all := map[string]V{}
	for _, m := range []map[string]V{below, above} {
		for name, value := range m {
			all[name] = value
		}
	}
	return all
}
