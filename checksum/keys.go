package checksum

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/davecgh/go-spew/spew"
)

// sortKeys sorts the keys of m, which are neither strings nor integers, as go-spew does. If that order is not reproducible, it
// returns the reason.
func (d *dumper) sortKeys(m reflect.Value, keys []reflect.Value) (why Reason) {
	for _, key := range keys {
		if bad := badKey(key, d.level); bad != "" {
			why = min(cmp.Or(why, bad), bad) // the smallest reason, so that the result does not depend on the map's order
		}
	}
	kind := m.Type().Key().Kind()
	byText := kind == reflect.Struct || kind == reflect.Interface || kind == reflect.Complex64 || kind == reflect.Complex128
	switch {
	case why != "" || len(keys) == 0:
		return why
	case !m.CanInterface() && (byText || (kind == reflect.Array && len(keys) > 1)):
		return UnexportedKeys // go-spew panics
	}
	type sorted struct{ key, by reflect.Value }
	all := make([]sorted, len(keys))
	for i, key := range keys {
		all[i] = sorted{key, key}
		if !byText {
			continue
		}
		text := spew.Sprintf("%#v", key.Interface())
		if strings.Contains(text, "(PANIC=") {
			return UnorderedKeys
		}
		if d.hasRenamedType(key) {
			return RenamedInside
		}
		all[i].by = reflect.ValueOf(text)
	}
	slices.SortFunc(all, func(a, b sorted) int { return compareKeys(a.by, b.by) })
	for i := range all {
		keys[i] = all[i].key
		if i > 0 && compareKeys(all[i-1].by, all[i].by) == 0 {
			return UnorderedKeys
		}
	}
	return ""
}

// hasRenamedType reports whether the text of a key has a renamed type. go-spew would sort it by the
// wrong name.
func (d *dumper) hasRenamedType(key reflect.Value) bool {
	if len(d.names) == 0 {
		return false
	}
	renamed := dumper{names: d.names, untyped: true}
	plain := dumper{untyped: true}
	if renamed.nestedValue(0, key) != nil || plain.nestedValue(0, key) != nil {
		return false
	}
	return !bytes.Equal(renamed.out, plain.out)
}

// badKey returns the reason why a map key cannot be sorted reproducibly, or "" if it can.
func badKey(key reflect.Value, level int) (why Reason) {
	switch kind := key.Kind(); {
	case level > MaxDepth:
		return TooDeep
	case (key.CanFloat() || key.CanComplex()) && !key.Equal(key):
		return NaNKey
	case kind == reflect.Pointer || kind == reflect.Chan || kind == reflect.UnsafePointer:
		return PointerKey
	case kind == reflect.Interface:
		return badKey(key.Elem(), level)
	case kind == reflect.Array:
		for i := range key.Len() {
			why = cmp.Or(why, badKey(key.Index(i), level+1))
		}
	case kind == reflect.Struct:
		for _, field := range key.Fields() {
			why = cmp.Or(why, badKey(field, level+1))
		}
	}
	return why
}

// compareKeys returns 0 for values that go-spew cannot order.
func compareKeys(a, b reflect.Value) (order int) {
	switch kind := a.Kind(); {
	case kind == reflect.String:
		return cmp.Compare(a.String(), b.String())
	case kind == reflect.Bool:
		return cmp.Compare(strconv.FormatBool(a.Bool()), strconv.FormatBool(b.Bool()))
	case a.CanInt():
		return cmp.Compare(a.Int(), b.Int())
	case a.CanUint():
		return cmp.Compare(a.Uint(), b.Uint())
	case a.CanFloat():
		return cmp.Compare(a.Float(), b.Float())
	case kind == reflect.Array:
		for i := 0; i < a.Len() && order == 0; i++ {
			order = compareKeys(a.Index(i), b.Index(i))
		}
	}
	return order
}
