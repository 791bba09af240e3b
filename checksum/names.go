package checksum

import (
	"maps"
	"reflect"
	"strings"
)

// Names maps Go types to the names under which they are printed in a dump. Use it when a type now has a different name or package
// than in the program that wrote the file. A nil map renames nothing.
//
// A renamed type is also renamed within pointers, slices, arrays and maps. So with
//
//	Name[Table]("state.MemoryTable")
//
// the type map[string]*Table is printed as "map[string]*state.MemoryTable". In three places the new name stays, which changes the
// checksum without an error:
//
//   - The type arguments of a generic type. Rename the instantiated type instead, as in Name[Set[string]]("sets.Set[string]").
//   - The name of an embedded field. Declare an alias with the old name, such as type MemoryTable = Table, and embed the alias.
//   - The fields in the text of an unnamed struct type. Give the struct a name, and rename that type to the old text.
type Names map[reflect.Type]string

// Name returns a Names with one entry, which gives T the name printed, such as "state.Block".
func Name[T any](printed string) Names {
	return Names{reflect.TypeFor[T](): printed}
}

// Merge combines several Names into a new map. If a type occurs more than once, the last entry wins.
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
