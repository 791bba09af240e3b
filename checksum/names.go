package checksum

import (
	"maps"
	"reflect"
	"strings"
)

// Names says under which name a Go type is printed in a dump, for documents whose types
// have other names than in the program that wrote them. The nil map renames nothing.
//
// A renamed type is renamed wherever it occurs, so with
//
//	Name[Table]("state.MemoryTable")
//
// the type map[string]*Table is printed as "map[string]*state.MemoryTable". Only the
// arguments of a generic type are not looked at: rename the instance, as in
// Name[Set[string]]("sets.Set[string]").
type Names map[reflect.Type]string

// Name returns the Names that print T as printed, such as "state.Block".
func Name[T any](printed string) Names {
	return Names{reflect.TypeFor[T](): printed}
}

// Merge returns a new map with all entries of all; later ones win.
func Merge(all ...Names) Names {
	merged := Names{}
	for _, names := range all {
		maps.Copy(merged, names)
	}
	return merged
}

// TypeString returns the text of t with renamed types under their printed names, as error
// messages of encoding/json would show it.
func (names Names) TypeString(t reflect.Type) string {
	if t.Name() != "" {
		if name, ok := names[t]; ok {
			return name
		}
		return t.String()
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return strings.TrimSuffix(t.String(), t.Elem().String()) + names.TypeString(t.Elem())
	case reflect.Map:
		return "map[" + names.TypeString(t.Key()) + "]" + names.TypeString(t.Elem())
	}
	return t.String()
}

// hiddenIn reports whether a function or channel type may mention a renamed type, which
// TypeString would not rename.
func (names Names) hiddenIn(t reflect.Type) bool {
	for renamed := range names {
		if t.Name() == "" && strings.Contains(t.String(), renamed.String()) {
			return true
		}
	}
	return false
}
