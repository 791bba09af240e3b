package checksum

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// MaxDepth is how deeply a value may be nested for [Sum] and [Dump]. Package encoding/json has the same limit.
const MaxDepth = 10_000

// Dump returns the text that is summed for v. See the package comment.
func Dump(v any, names Names) (string, error) {
	b, err := AppendDump(nil, v, names)
	return string(b), err
}

// AppendDump appends the result of [Dump] to dst. On error it returns dst unchanged.
func AppendDump(dst []byte, v any, names Names) ([]byte, error) {
	d := dumper{names: names, spelling: names.spelling(), out: dst}
	if err := d.dump(v); err != nil {
		return dst, err
	}
	return d.out, nil
}

// Sum returns the sum of Dump(v, names) without keeping that text in memory.
func Sum(v any, names Names) (Checksum, error) {
	d := dumper{names: names, spelling: names.spelling()}
	return d.checksum(v)
}

func (d *dumper) checksum(v any) (Checksum, error) {
	d.out, d.summing, d.sum = make([]byte, 0, 2*chunk), true, fnvBasis
	if err := d.dump(v); err != nil {
		return 0, err
	}
	return Checksum(continueFNV(d.sum, d.out)), nil
}

// A Part is one value in a dump: a field, an element, or an entry of a map.
type Part struct {
	Name  string // the field name or map key, as printed; empty for an element
	Value reflect.Value
	Start int // the offset in the text at which the name begins
	From  int // the offset at which the value begins, after its type
	To    int // the offset at which the value ends
	Parts []*Part
}

// DumpParts is like [Dump], but also returns the position of each part of v in the text.
func DumpParts(v any, names Names) (string, *Part, error) {
	root := &Part{Value: reflect.ValueOf(v)}
	d := dumper{names: names, spelling: names.spelling(), part: root}
	err := d.dump(v)
	root.To = len(d.out)
	return string(d.out), root, err
}

// chunk is how many bytes of text are buffered before they are added to the sum.
const chunk = 1024

// A dumper prints one value exactly as go-spew's formatter does. It copies even the quirks, such as which types are left out,
// because the checksums in existing files depend on them.
type dumper struct {
	names    Names
	spelling spelling
	types    map[reflect.Type]string // the text of each type that was printed

	out     []byte
	summing bool   // text moves from out to sum
	sum     uint32 // of the text no longer in out

	// level counts the structs, lists and maps that enclose the value. seen has the last pointer of each level. ForHash assumes a
	// cycle if it meets one of these addresses again at a deeper level.
	level int
	seen  []seenPointer
	// untyped says that the next value is printed without its type. A nil pointer does
	// not clear it, so that after one, as the last element of a list, the next struct
	// field has no type.
	untyped bool

	part *Part // the part being printed; nil except in DumpParts
}

type seenPointer struct {
	address uintptr
	level   int
}

func (d *dumper) dump(v any) error {
	if v == nil {
		d.writeString("(interface {})<nil>")
		return nil
	}
	return withPath(d.value(reflect.ValueOf(v)))
}

func (d *dumper) writeString(s string) { d.out = append(d.out, s...) }

func (d *dumper) typeName(t reflect.Type) string {
	name, ok := d.types[t]
	if !ok {
		name = d.spelling.apply(d.names.TypeString(t))
		if d.types == nil {
			d.types = map[reflect.Type]string{}
		}
		d.types[t] = name
	}
	return name
}

func (d *dumper) value(v reflect.Value) error {
	if d.summing && len(d.out) >= chunk {
		d.sum = continueFNV(d.sum, d.out)
		d.out = d.out[:0]
	}
	switch v.Kind() {
	case reflect.Pointer:
		return d.pointer(v)
	case reflect.Slice, reflect.Array, reflect.Map, reflect.Struct:
		if d.level == MaxDepth {
			return unsoundError(v, TooDeep)
		}
		d.level++
		defer func() { d.level-- }()
	}
	if !d.untyped {
		d.writeString("(")
		d.writeString(d.typeName(v.Type()))
		d.writeString(")")
	}
	d.untyped = false
	d.markValueStart()
	switch v.Kind() {
	case reflect.Bool:
		d.out = strconv.AppendBool(d.out, v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		d.out = strconv.AppendInt(d.out, v.Int(), 10)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		d.out = strconv.AppendUint(d.out, v.Uint(), 10)
	case reflect.Float32, reflect.Float64:
		d.out = strconv.AppendFloat(d.out, v.Float(), 'g', -1, v.Type().Bits())
	case reflect.Complex64, reflect.Complex128:
		c, bits, sign := v.Complex(), v.Type().Bits()/2, ""
		if imag(c) >= 0 { // also before "+Inf" and "-0"
			sign = "+"
		}
		d.writeString("(" + strconv.FormatFloat(real(c), 'g', -1, bits) + sign + strconv.FormatFloat(imag(c), 'g', -1, bits) + "i)")
	case reflect.String:
		d.writeString(v.String())
	case reflect.Slice:
		if v.IsNil() {
			d.writeString("<nil>")
			return nil
		}
		return d.elements(v)
	case reflect.Array:
		return d.elements(v)
	case reflect.Map:
		return d.mapping(v)
	case reflect.Struct:
		return d.structure(v)
	case reflect.Interface: // a nil one, see nestedValue
		d.writeString("<nil>")
	default: // a channel, function, unsafe.Pointer or uintptr
		if !v.IsZero() {
			return unsoundError(v, Address)
		}
		if d.names.hiddenIn(v.Type()) {
			return unsoundError(v, RenamedInside)
		}
		d.writeString("<nil>")
	}
	return nil
}

// pointer prints what v points to, through further pointers and the interfaces between them.
func (d *dumper) pointer(v reflect.Value) error {
	if v.IsNil() && d.untyped {
		d.writeString("<nil>")
		return nil
	}
	for len(d.seen) > 0 && d.seen[len(d.seen)-1].level >= d.level {
		d.seen = d.seen[:len(d.seen)-1]
	}
	above := d.seen
	target := v
	stars := 0 // the number of pointers followed
	end := ""  // printed instead of the target if that is nil or already shown
	for end == "" && (target.Kind() == reflect.Pointer || target.Kind() == reflect.Interface) {
		switch {
		case target.IsNil():
			end = "<nil>"
		case target.Kind() == reflect.Interface:
			target = target.Elem()
		case stars == MaxDepth:
			return unsoundError(v, EndlessPointer)
		case slices.ContainsFunc(above, func(p seenPointer) bool { return p.address == target.Pointer() }):
			end = "<shown>"
		default:
			d.seen = append(d.seen, seenPointer{target.Pointer(), d.level})
			target, stars = target.Elem(), stars+1
		}
	}
	if d.untyped {
		if end != "" {
			stars += strings.Count(d.typeName(target.Type()), "*")
		}
		d.writeString("<" + strings.Repeat("*", stars) + ">")
	} else {
		d.writeString("(" + strings.Repeat("*", stars))
		d.writeString(d.typeName(target.Type()))
		d.writeString(")")
		d.markValueStart()
	}
	if end != "" {
		d.writeString(end)
		return nil
	}
	d.untyped = true
	return d.value(target)
}

func (d *dumper) elements(v reflect.Value) error {
	d.writeString("[")
	if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
		for i, c := range v.Bytes() {
			text := decimals[c]
			if i == 0 {
				text = text[1:]
			}
			d.writeString(text)
		}
		d.writeString("]")
		return nil
	}
	for i := range v.Len() {
		if i > 0 {
			d.writeString(" ")
		}
		d.untyped = true
		if err := d.nestedValue(len(d.out), v.Index(i)); err != nil {
			return addPathStep(err, v, "["+strconv.Itoa(i)+"]")
		}
	}
	d.writeString("]")
	return nil
}

func (d *dumper) structure(v reflect.Value) error {
	d.writeString("{")
	for i := range v.NumField() {
		if i > 0 {
			d.writeString(" ")
		}
		start := len(d.out)
		d.writeString(v.Type().Field(i).Name)
		d.writeString(":")
		if err := d.nestedValue(start, v.Field(i)); err != nil {
			return addPathStep(err, v, "."+v.Type().Field(i).Name)
		}
	}
	d.writeString("}")
	return nil
}

func (d *dumper) mapping(v reflect.Value) error {
	if v.IsNil() {
		d.writeString("<nil>")
		return nil
	}
	keys := v.MapKeys()
	if kind := v.Type().Key().Kind(); kind == reflect.String || (reflect.Int <= kind && kind <= reflect.Uint64) {
		slices.SortFunc(keys, compareKeys)
	} else if why := d.sortKeys(v, keys); why != "" {
		return unsoundError(v, why)
	}
	d.writeString("map[")
	for i, key := range keys {
		if i > 0 {
			d.writeString(" ")
		}
		start, part := len(d.out), d.part
		d.untyped, d.part = true, nil
		if err := d.nestedValue(start, key); err != nil {
			return err
		}
		d.writeString(":")
		d.untyped, d.part = true, part
		if err := d.nestedValue(start, v.MapIndex(key)); err != nil {
			return addPathStep(err, v, keyStep(key))
		}
	}
	d.writeString("]")
	return nil
}

// nestedValue prints a value that is part of another, and whose name begins at start.
func (d *dumper) nestedValue(start int, v reflect.Value) error {
	if v.Kind() == reflect.Interface {
		d.untyped = false // a value in an interface is always printed with its type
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

// markValueStart notes that the value itself follows.
func (d *dumper) markValueStart() {
	if d.part != nil {
		d.part.From = len(d.out)
	}
}
