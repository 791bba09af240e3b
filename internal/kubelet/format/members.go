package format

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// member is a field of a struct as a member of a JSON object.
type member struct {
	name      string
	index     []int
	typ       reflect.Type
	omitEmpty bool
}

var knownMembers sync.Map // of types

// membersOf returns the members of a struct in the order of their names, those of
// embedded structs included.
func membersOf(t reflect.Type) []member {
	if known, ok := knownMembers.Load(t); ok {
		return known.([]member)
	}
	var all []member
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.IsExported() && !f.Anonymous && name != "-" {
			all = append(all, member{cmp.Or(name, f.Name), f.Index, f.Type, options == "omitempty"})
		}
	}
	slices.SortFunc(all, func(a, b member) int { return strings.Compare(a.name, b.name) })
	knownMembers.Store(t, all)
	return all
}

// memberOf returns the member that encoding/json fills from a name: the exact one,
// or else one that differs in letter case only. It is nil if there is none.
func memberOf(t reflect.Type, name string) *member {
	all := membersOf(t)
	if i := slices.IndexFunc(all, func(m member) bool { return m.name == name }); i >= 0 {
		return &all[i]
	}
	if i := slices.IndexFunc(all, func(m member) bool { return strings.EqualFold(m.name, name) }); i >= 0 {
		return &all[i]
	}
	return nil
}

// memberAt returns the member that the i-th field of a struct is.
func memberAt(t reflect.Type, i int) member {
	all := membersOf(t)
	return all[slices.IndexFunc(all, func(m member) bool { return slices.Equal(m.index, []int{i}) })]
}

// copyMembers sets the members of the struct into to what the struct from says. What
// from does not say stays as it is. Of a member that has another type there,
// it calls differs.
func copyMembers(into, from reflect.Value, differs func(name string, said reflect.Value)) {
	for _, m := range membersOf(from.Type()) {
		to := memberOf(into.Type(), m.name)
		if to == nil {
			continue
		}
		switch said := from.FieldByIndex(m.index); {
		case said.Kind() == reflect.Map && said.Len() == 0 && !said.IsNil():
		case m.typ == to.typ:
			into.FieldByIndex(to.index).Set(said)
		case said.CanUint() && into.FieldByIndex(to.index).CanUint() && !into.FieldByIndex(to.index).OverflowUint(said.Uint()):
			into.FieldByIndex(to.index).SetUint(said.Uint())
		default:
			differs(m.name, said)
		}
	}
}

// firstEntriesOnly returns v with no more than the first entry of each list and map in it.
func firstEntriesOnly(v reflect.Value) reflect.Value {
	switch {
	case v.Kind() == reflect.Slice && v.Len() > 0 && !isBytes(v):
		return v.Slice(0, 1)
	case v.Kind() == reflect.Map && v.Len() > 0 && v.Type().Key().Kind() == reflect.String:
		var first reflect.Value
		for it := v.MapRange(); it.Next(); {
			if key := it.Key(); (!first.IsValid() || key.String() < first.String()) && hasContent(it.Value()) {
				first = key
			}
		}
		one := reflect.MakeMap(v.Type())
		if first.IsValid() {
			one.SetMapIndex(first, v.MapIndex(first))
		}
		return one
	case v.Kind() == reflect.Struct && !isMarshaler(v.Type()):
		c := reflect.New(v.Type()).Elem()
		for _, m := range membersOf(v.Type()) {
			c.FieldByIndex(m.index).Set(firstEntriesOnly(v.FieldByIndex(m.index)))
		}
		return c
	}
	return v
}
