package checksum

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// maxDepth is the depth to which encoding/json decodes.
const maxDepth = 10_000

// Dump returns the text that is summed for v. See the package comment.
func Dump(v any, names Names) (string, error) {
	b, err := AppendDump(nil, v, names)
	return string(b), err
}

// AppendDump appends the text to dst. On error it returns dst as it was.
func AppendDump(dst []byte, v any, names Names) ([]byte, error) {
	d := dumper{names: names, out: dst}
	if err := d.dump(v); err != nil {
		return dst, err
	}
	return d.out, nil
}

// Sum returns the sum of Dump(v, names) without keeping that text in memory.
func Sum(v any, names Names) (Checksum, error) {
	d := dumper{names: names, out: make([]byte, 0, 2*chunk), summing: true, sum: fnvBasis}
	if err := d.dump(v); err != nil {
		return 0, err
	}
	return Checksum(fnv(d.sum, d.out)), nil
}

// A Part is one value in a dump: a field, an element, or an entry of a map.
type Part struct {
	Name  string // the field's or the key's, as printed; empty for an element
	Value reflect.Value
	Start int // where the name begins
	From  int // where the value begins, behind its type
	To    int
	Parts []*Part
}

// DumpParts is [Dump], and says where each part of v stands in the text.
func DumpParts(v any, names Names) (string, *Part, error) {
	root := &Part{Value: reflect.ValueOf(v)}
	d := dumper{names: names, part: root}
	err := d.dump(v)
	root.To = len(d.out)
	return string(d.out), root, err
}

// chunk is how much text gathers before it is summed.
const chunk = 1024

// A dumper prints one value, as go-spew's formatter does. What looks accidental there,
// such as which types are left out, is part of every sum on disk.
type dumper struct {
	names Names
	types map[reflect.Type]string

	out     []byte
	summing bool   // text moves from out to sum
	sum     uint32 // of the text no longer in out

	depth int
	// level counts the structs, lists and maps around the value. seen has the last pointer
	// of each level, which ForHash takes for a cycle if it meets the address further in.
	level int
	seen  []seenPointer
	// untyped says that the next value is printed without its type. A nil pointer does
	// not clear it, so that after one, as the last element of a list, the next struct
	// field has no type.
	untyped bool

	part *Part // the value being printed, if somebody asks where each stands
}

type seenPointer struct {
	address uintptr
	level   int
}

func (d *dumper) dump(v any) error {
	if v == nil {
		d.text("(interface {})<nil>")
		return nil
	}
	return withPath(d.value(reflect.ValueOf(v)))
}

func (d *dumper) text(s string) { d.out = append(d.out, s...) }

func (d *dumper) typeName(t reflect.Type) string {
	name, ok := d.types[t]
	if !ok {
		name = d.names.TypeString(t)
		if d.types == nil {
			d.types = map[reflect.Type]string{}
		}
		d.types[t] = name
	}
	return name
}

func (d *dumper) value(v reflect.Value) error {
	if d.summing && len(d.out) >= chunk {
		d.sum, d.out = fnv(d.sum, d.out), d.out[:0]
	}
	if d.depth++; d.depth > maxDepth {
		return &UnsoundError{Type: v.Type().String(), Reason: TooDeep}
	}
	defer func(level int) { d.depth, d.level = d.depth-1, level }(d.level)
	if v.Kind() == reflect.Pointer {
		return d.pointer(v)
	}
	d.level++
	if !d.untyped {
		d.text("(")
		d.text(d.typeName(v.Type()))
		d.text(")")
	}
	d.untyped = false
	d.begins()
	switch v.Kind() {
	case reflect.Bool:
		d.out = strconv.AppendBool(d.out, v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		d.out = strconv.AppendInt(d.out, v.Int(), 10)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		d.out = strconv.AppendUint(d.out, v.Uint(), 10)
	case reflect.Float32, reflect.Float64:
		d.out = strconv.AppendFloat(d.out, v.Float(), 'g', -1, v.Type().Bits())
	case reflect.String:
		d.text(v.String())
	case reflect.Slice:
		if v.IsNil() {
			d.text("<nil>")
			return nil
		}
		return d.elements(v)
	case reflect.Array:
		return d.elements(v)
	case reflect.Map:
		return d.mapping(v)
	case reflect.Struct:
		return d.structure(v)
	case reflect.Interface: // a nil one, see inside
		d.text("<nil>")
	default:
		return unsupported(v)
	}
	return nil
}

func (d *dumper) pointer(v reflect.Value) error {
	elem := v.Type().Elem()
	switch {
	case elem.Kind() == reflect.Pointer || elem.Kind() == reflect.Interface:
		return unsupported(v)
	case v.IsNil() && d.untyped:
		d.text("<nil>")
		return nil
	}
	for len(d.seen) > 0 && d.seen[len(d.seen)-1].level >= d.level {
		d.seen = d.seen[:len(d.seen)-1]
	}
	shown := slices.ContainsFunc(d.seen, func(p seenPointer) bool { return p.address == v.Pointer() })
	switch {
	case v.IsNil():
		d.text("(" + d.typeName(v.Type()) + ")")
		d.begins()
		d.text("<nil>")
		return nil
	case shown && d.untyped:
		d.text("<" + strings.Repeat("*", strings.Count(v.Type().String(), "*")) + "><shown>")
		return nil
	case shown:
		d.text("(" + d.typeName(v.Type()) + ")")
		d.begins()
		d.text("<shown>")
		return nil
	case d.untyped:
		d.text("<*>")
	default:
		d.text("(*")
		d.text(d.typeName(elem))
		d.text(")")
	}
	d.untyped = true
	d.seen = append(d.seen, seenPointer{v.Pointer(), d.level})
	return d.value(v.Elem())
}

func (d *dumper) elements(v reflect.Value) error {
	d.text("[")
	if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
		for i, c := range v.Bytes() {
			text := decimals[c]
			if i == 0 {
				text = text[1:]
			}
			d.text(text)
		}
		d.text("]")
		return nil
	}
	for i := range v.Len() {
		if i > 0 {
			d.text(" ")
		}
		d.untyped = true
		if err := d.inside(len(d.out), v.Index(i)); err != nil {
			return within(err, v, "["+strconv.Itoa(i)+"]")
		}
	}
	d.text("]")
	return nil
}

func (d *dumper) structure(v reflect.Value) error {
	d.text("{")
	for i := range v.NumField() {
		if i > 0 {
			d.text(" ")
		}
		start := len(d.out)
		d.text(v.Type().Field(i).Name)
		d.text(":")
		if err := d.inside(start, v.Field(i)); err != nil {
			return within(err, v, "."+v.Type().Field(i).Name)
		}
	}
	d.text("}")
	return nil
}

func (d *dumper) mapping(v reflect.Value) error {
	if v.IsNil() {
		d.text("<nil>")
		return nil
	}
	keys := v.MapKeys()
	switch key := v.Type().Key(); key.Kind() {
	case reflect.String:
		slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) })
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.Int(), b.Int()) })
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.Uint(), b.Uint()) })
	default:
		return unsupported(v)
	}
	d.text("map[")
	for i, key := range keys {
		if i > 0 {
			d.text(" ")
		}
		start, part := len(d.out), d.part
		d.untyped, d.part = true, nil
		if err := d.value(key); err != nil {
			return err
		}
		d.text(":")
		d.untyped, d.part = true, part
		if err := d.inside(start, v.MapIndex(key)); err != nil {
			return within(err, v, keyStep(key))
		}
	}
	d.text("]")
	return nil
}

// inside prints a value that is part of another, and whose name begins at start.
func (d *dumper) inside(start int, v reflect.Value) error {
	if v.Kind() == reflect.Interface {
		d.untyped = false // what is in one always carries its type
		if !v.IsNil() {
			v = v.Elem()
		}
	}
	up := d.part
	if up == nil {
		return d.value(v)
	}
	p := &Part{Value: v, Start: start, From: len(d.out)}
	if start < len(d.out) {
		p.Name = string(d.out[start : len(d.out)-1])
	}
	up.Parts = append(up.Parts, p)
	d.part = p
	err := d.value(v)
	p.To = len(d.out)
	d.part = up
	return err
}

// begins notes that the value itself follows.
func (d *dumper) begins() {
	if d.part != nil {
		d.part.From = len(d.out)
	}
}
