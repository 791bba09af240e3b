package roundtrip

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// A plan describes how encoding/json treats a type.
type plan struct {
	typ       reflect.Type
	key, elem *plan
	fields    []field

	marshals   bool // the type has its own method for encoding
	unmarshals bool // the type has its own method for decoding
	exact      bool // copyValue gives the same result as encoding and decoding; false if in doubt
	needsFill  bool // the type may contain maps or raw messages; true if in doubt
	flat       bool // an assignment makes an independent copy
	hasData    bool // a struct with a field that is meant to be stored
	// lostMethods marks a struct that is defined from another package's type, and so lacks the JSON
	// methods that stored its hidden fields: type Memory resource.Quantity.
	lostMethods bool
}

type field struct {
	*plan
	goName, name        string
	role                role
	inline              bool // its fields are members of the outer object
	omitEmpty, omitZero bool
	simpleTag           bool // it is stored, and its tag has at most a plain name and omitempty
}

type role int

const (
	stored   role = iota
	private       // unexported
	excluded      // tagged "-"
	lock          // such as a sync.Mutex
)

var (
	plans      sync.Map // of reflect.Type to *plan
	simpleTag  = regexp.MustCompile(`^(\w[\w-]*)?(,omitempty)?$`)
	number     = reflect.TypeFor[json.Number]()
	timeType   = reflect.TypeFor[time.Time]()
	rawMessage = reflect.TypeFor[json.RawMessage]()
	locks      = []reflect.Type{reflect.TypeFor[sync.Mutex](), reflect.TypeFor[sync.RWMutex](), reflect.TypeFor[sync.Once](), reflect.TypeFor[sync.WaitGroup]()}
)

// planOf returns the description of how encoding/json treats a type. It is worked out once for each type.
func planOf(t reflect.Type) *plan {
	p, ok := plans.Load(t)
	if !ok {
		p, _ = plans.LoadOrStore(t, planner{}.plan(t))
	}
	return p.(*plan)
}

func (p *plan) newVariable() reflect.Value { return reflect.New(p.typ).Elem() }

// A planner has the plans that one call of planOf has begun, so that planning a recursive type ends.
type planner map[reflect.Type]*plan

// plan works out how encoding/json treats t and the types within it. It records each plan in known, which also ends the recursion
// for a type that contains itself. The type is marked as exact if copying a value with copyValue is sure to give the same result
// as encoding and decoding it.
func (known planner) plan(t reflect.Type) *plan {
	if p := known[t]; p != nil {
		return p
	}
	p := &plan{typ: t, needsFill: true, hasData: true}
	known[t] = p // what a recursive type sees of itself
	methods := reflect.PointerTo(t)
	// MarshalJSONTo, AppendText and UnmarshalJSONFrom count since Go 1.27.
	_, to := methods.MethodByName("MarshalJSONTo")
	_, from := methods.MethodByName("UnmarshalJSONFrom")
	p.marshals = to || implements[json.Marshaler](methods) || implements[encoding.TextMarshaler](methods) || implements[encoding.TextAppender](methods)
	p.unmarshals = from || implements[json.Unmarshaler](methods) || implements[encoding.TextUnmarshaler](methods)

	var exact bool
	switch kind := t.Kind(); kind {
	case reflect.Struct:
		exact = known.planFields(p)
	case reflect.Map:
		p.key, p.elem = known.plan(t.Key()), known.plan(t.Elem())
		exact = p.key.exact && p.elem.exact && (t.Key().Kind() == reflect.String || isInteger(t.Key().Kind()))
	case reflect.Slice, reflect.Array:
		p.elem = known.plan(t.Elem())
		exact, p.needsFill = p.elem.exact, p.elem.needsFill
	case reflect.Pointer:
		p.elem = known.plan(t.Elem())
		// A pointer to nil is written as null, and comes back as no pointer.
		exact = p.elem.exact && t.Elem().Kind() != reflect.Pointer && t.Elem().Kind() != reflect.Slice
		p.needsFill = p.elem.needsFill
	default:
		exact, p.needsFill = isScalar(kind) && t != number, false
	}
	p.exact = (exact && !p.marshals && !p.unmarshals) || t == timeType
	p.needsFill = p.needsFill || t == rawMessage
	p.flat = isFlat(t)
	return p
}

// isFlat reports whether assigning a value of type t makes an independent copy.
func isFlat(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Struct:
		for sf := range t.Fields() {
			if !isFlat(sf.Type) {
				return t == timeType // its zone never changes
			}
		}
		return true
	case reflect.Array:
		return isFlat(t.Elem())
	case reflect.Complex64, reflect.Complex128:
		return true
	}
	return isScalar(t.Kind())
}

// planFields adds the fields of a struct to its plan p. It reports whether the struct is exact, which means that copying it with
// copyValue gives the same result as encoding and decoding it.
//
// A struct is not exact if one of its fields is not, or if it has only unexported data. Nor is it exact if it lacks the JSON
// methods of the type that it is defined from, or if two members have the same name apart from case.
func (known planner) planFields(p *plan) (exact bool) {
	exact = true
	var needsFill, hasData, hasPrivate bool
	for sf := range p.typ.Fields() {
		f, fieldIsExact := known.planField(sf)
		exact = exact && fieldIsExact
		hasData = hasData || f.role == stored
		hasPrivate = hasPrivate || f.role == private
		needsFill = needsFill || (f.needsFill && (sf.IsExported() || isEmbeddedStruct(sf)))
		p.fields = append(p.fields, f)
	}
	p.needsFill, p.hasData = needsFill, hasData
	p.lostMethods = !p.marshals && hidesForeignData(p.typ)
	if !exact || p.lostMethods || (hasPrivate && !hasData) {
		return false
	}
	names := map[string]bool{}
	for _, f := range p.members() {
		if names[strings.ToLower(f.name)] {
			return false
		}
		names[strings.ToLower(f.name)] = true
	}
	return true
}

// planField describes one field of a struct. exact is false if copyValue may treat the field differently from encoding/json, as
// with an unusual tag or an embedded pointer.
func (known planner) planField(sf reflect.StructField) (f field, exact bool) {
	tag := sf.Tag.Get("json")
	parts := strings.Split(tag, ",")
	target, embedded := pointedTo(sf.Type), isEmbeddedStruct(sf)
	f = field{
		plan: known.plan(sf.Type), goName: sf.Name, name: cmp.Or(parts[0], sf.Name), inline: embedded && parts[0] == "",
		omitEmpty: slices.Contains(parts[1:], "omitempty"), omitZero: slices.Contains(parts[1:], "omitzero"),
	}
	switch {
	case tag == "-":
		f.role, exact = excluded, true
	case slices.Contains(locks, target):
		f.role, exact = lock, !sf.IsExported()
	case !sf.IsExported() && (!embedded || !known.plan(target).hasData):
		f.role, exact = private, !embedded
	default:
		plainEmbedding := sf.Type == target && !f.marshals
		f.simpleTag = simpleTag.MatchString(tag)
		exact = f.exact && f.simpleTag && (!embedded || plainEmbedding)
	}
	return f, exact
}

func pointedTo(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

func isEmbeddedStruct(sf reflect.StructField) bool {
	return sf.Anonymous && pointedTo(sf.Type).Kind() == reflect.Struct
}

// hidesForeignData reports whether a struct has a field that JSON skips, although the author of the
// struct never chose that: an unexported field of another package, or the Raw of a runtime.RawExtension,
// which is tagged "-" but has a protobuf tag.
func hidesForeignData(t reflect.Type) bool {
	if _, isMessage := t.FieldByName("sizeCache"); isMessage { // generated by protoc, with caches only
		return false
	}
	for sf := range t.Fields() {
		foreign := !sf.IsExported() && t.PkgPath() != "" && sf.PkgPath != t.PkgPath()
		raw := sf.Name == "Raw" && sf.Tag.Get("json") == "-" && sf.Tag.Get("protobuf") != ""
		if foreign || raw {
			return true
		}
	}
	return false
}

// members returns the fields that may be members of a struct's object: its own, then those of embedded structs. Callers omit
// outer. It has the enclosing types during the recursion, so that a struct that embeds itself ends it.
func (p *plan) members(outer ...*plan) []field {
	if slices.Contains(outer, p) {
		return nil
	}
	if p.typ.Kind() == reflect.Pointer {
		return p.elem.members(append(outer, p)...)
	}
	var own, promoted []field
	for _, f := range p.fields {
		if f.role == stored && f.inline {
			promoted = append(promoted, f.members(append(outer, p)...)...)
		} else if f.role == stored {
			own = append(own, f)
		}
	}
	return append(own, promoted...)
}

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeFor[I]()) }

func isInteger(k reflect.Kind) bool { return reflect.Int <= k && k <= reflect.Uintptr }

func isScalar(k reflect.Kind) bool {
	return (reflect.Bool <= k && k <= reflect.Float64) || k == reflect.String
}
