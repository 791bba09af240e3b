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
	key, elem *plan   // the plans of a map's keys, and of the elements of a map, slice, array or pointer; otherwise nil
	fields    []field // all fields of a struct, so that fields[i] describes typ.Field(i)

	marshals   bool // the type has its own method for encoding
	unmarshals bool // the type has its own method for decoding
	exact      bool // copyValue gives the same result as encoding and decoding; false if in doubt, as for a recursive type
	needsFill  bool // the type may contain maps or raw messages; true if in doubt
	flat       bool // an assignment makes an independent copy
	hasData    bool // the type is a struct with a field that JSON stores; also true for any other kind of type
	// lostMethods marks a struct that is defined from another package's type, and so lacks the JSON
	// methods that stored its hidden fields: type Memory resource.Quantity.
	lostMethods bool
}

// A field describes how encoding/json treats one field of a struct. The embedded plan is that of the field's type.
type field struct {
	*plan
	goName, name        string // the name in Go, and the name in JSON
	role                role
	inline              bool // the field is an embedded struct whose fields become members of the outer JSON object
	omitEmpty, omitZero bool // the tag has the option omitempty, or omitzero
	simpleTag           bool // the field is stored, and its tag has at most a plain name and omitempty
}

// A role says whether JSON stores a field of a struct, or why it does not.
type role int

const (
	stored   role = iota // the field has data that JSON stores
	private              // the field is unexported
	excluded             // the field is tagged "-"
	lock                 // the field has one of the types in locks, such as sync.Mutex, and so holds no data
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

// plan works out how encoding/json treats t and the types within it, and records each result in known.
//
// A type is marked as exact if a plain deep copy of a value is sure to equal the result of encoding and decoding it. That is so
// for a struct of strings and numbers, for example. For such a type, Marshal can skip the slow step of decoding its own output.
func (known planner) plan(t reflect.Type) *plan {
	if p := known[t]; p != nil {
		return p
	}
	// A type that contains itself finds this unfinished plan, so the plan starts with cautious values.
	p := &plan{typ: t, needsFill: true, hasData: true}
	known[t] = p
	p.marshals, p.unmarshals = hasMarshaler(t), hasUnmarshaler(t)
	partsAreExact := known.planParts(p)
	usesOwnMethods := p.marshals || p.unmarshals
	p.exact = (partsAreExact && !usesOwnMethods) || t == timeType // copyTime imitates the methods of a time.Time
	if t == rawMessage {
		p.needsFill = true // it has no maps, but Fill empties it if it contains null
	}
	p.flat = isFlat(t)
	return p
}

// planParts adds to p the plans of its type's fields, keys or elements. It also works out p.needsFill, which says whether a value
// of the type may contain nil maps that [Fill] has to replace.
//
// It reports whether the parts are exact: whether a deep copy of them is sure to equal the result of encoding and decoding them.
// The caller checks whether the type has JSON methods of its own.
func (known planner) planParts(p *plan) (exact bool) {
	t := p.typ
	switch t.Kind() {
	case reflect.Struct:
		return known.planFields(p)
	case reflect.Map: // p.needsFill stays true, because the map itself may be nil
		p.key, p.elem = known.plan(t.Key()), known.plan(t.Elem())
		hasPlainKeys := t.Key().Kind() == reflect.String || isInteger(t.Key().Kind())
		return hasPlainKeys && p.key.exact && p.elem.exact
	case reflect.Slice, reflect.Array:
		p.elem = known.plan(t.Elem())
		p.needsFill = p.elem.needsFill
		return p.elem.exact
	case reflect.Pointer:
		p.elem = known.plan(t.Elem())
		p.needsFill = p.elem.needsFill
		// A pointer to a nil pointer or slice is written as null, and comes back as a nil pointer.
		mayPointToNil := t.Elem().Kind() == reflect.Pointer || t.Elem().Kind() == reflect.Slice
		return p.elem.exact && !mayPointToNil
	}
	p.needsFill = false
	return isScalar(t.Kind()) && t != number // an empty json.Number comes back as 0
}

// hasMarshaler reports whether t or a pointer to t has a method with which encoding/json lets it encode itself. MarshalJSONTo and
// AppendText count since Go 1.27.
func hasMarshaler(t reflect.Type) bool {
	pointer := reflect.PointerTo(t)
	_, hasMarshalJSONTo := pointer.MethodByName("MarshalJSONTo")
	return hasMarshalJSONTo || implements[json.Marshaler](pointer) ||
		implements[encoding.TextMarshaler](pointer) || implements[encoding.TextAppender](pointer)
}

// hasUnmarshaler reports whether a pointer to t has a method with which encoding/json lets it decode itself. UnmarshalJSONFrom
// counts since Go 1.27.
func hasUnmarshaler(t reflect.Type) bool {
	pointer := reflect.PointerTo(t)
	_, hasUnmarshalJSONFrom := pointer.MethodByName("UnmarshalJSONFrom")
	return hasUnmarshalJSONFrom || implements[json.Unmarshaler](pointer) || implements[encoding.TextUnmarshaler](pointer)
}

// isFlat reports whether assigning a value of type t makes an independent copy.
func isFlat(t reflect.Type) bool {
	if t == timeType { // it points to its zone, but a zone never changes
		return true
	}
	switch t.Kind() {
	case reflect.Struct:
		for sf := range t.Fields() {
			if !isFlat(sf.Type) {
				return false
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

// planFields adds the fields of a struct to its plan p, and sets the flags of p that depend on them. It reports whether the struct
// is exact, which means that a deep copy of its stored fields equals the result of encoding and decoding it.
func (known planner) planFields(p *plan) (exact bool) {
	allFieldsExact := true
	var needsFill, hasStored, hasPrivate bool
	for structField := range p.typ.Fields() {
		f, fieldIsExact := known.planField(structField)
		p.fields = append(p.fields, f)
		allFieldsExact = allFieldsExact && fieldIsExact
		hasStored = hasStored || f.role == stored
		hasPrivate = hasPrivate || f.role == private
		reachableByReflection := structField.IsExported() || isEmbeddedStruct(structField)
		if f.needsFill && reachableByReflection {
			needsFill = true
		}
	}
	p.needsFill, p.hasData = needsFill, hasStored
	// A definition such as "type Memory resource.Quantity" keeps the hidden fields, but drops the methods that store them.
	p.lostMethods = !p.marshals && hidesForeignData(p.typ)
	// Beside stored fields, unexported ones are assumed to be caches. If there is no stored field, they are the data, and JSON has {}.
	hasOnlyHiddenData := hasPrivate && !hasStored
	mayLoseHiddenData := p.lostMethods || hasOnlyHiddenData
	return allFieldsExact && !mayLoseHiddenData && !p.hasClashingNames()
}

// hasClashingNames reports whether two fields of the struct that p describes have the same JSON name, apart from case.
func (p *plan) hasClashingNames() bool {
	seen := map[string]bool{}
	for _, f := range p.members() {
		name := strings.ToLower(f.name)
		if seen[name] {
			return true
		}
		seen[name] = true
	}
	return false
}

// planField describes how encoding/json treats one field of a struct. exact is false if a deep copy of the field may differ from
// the result of encoding and decoding it, as with an unusual tag or an embedded pointer.
func (known planner) planField(sf reflect.StructField) (f field, exact bool) {
	tag := sf.Tag.Get("json")
	tagParts := strings.Split(tag, ",")
	tagName, options := tagParts[0], tagParts[1:]
	embedded := isEmbeddedStruct(sf)
	f = field{
		plan:      known.plan(sf.Type),
		goName:    sf.Name,
		name:      cmp.Or(tagName, sf.Name),
		inline:    embedded && tagName == "",
		omitEmpty: slices.Contains(options, "omitempty"),
		omitZero:  slices.Contains(options, "omitzero"),
		role:      known.roleOf(sf),
	}
	switch f.role {
	case excluded:
		return f, true
	case lock:
		return f, !sf.IsExported() // encoding/json skips an unexported lock, but writes an exported one as {}
	case private:
		return f, !embedded // encoding/json skips an unexported field, but not an embedded struct, which it may write as {}
	}
	f.simpleTag = simpleTag.MatchString(tag)
	unusualEmbedding := embedded && (sf.Type.Kind() == reflect.Pointer || f.plan.marshals)
	return f, f.plan.exact && f.simpleTag && !unusualEmbedding
}

// roleOf returns whether a field of a struct holds data that JSON stores, or else what kind of field it is.
func (known planner) roleOf(sf reflect.StructField) role {
	fieldType := pointedTo(sf.Type)
	switch {
	case sf.Tag.Get("json") == "-":
		return excluded
	case slices.Contains(locks, fieldType):
		return lock
	case sf.IsExported():
		return stored
	case isEmbeddedStruct(sf) && known.plan(fieldType).hasData: // JSON stores the exported fields of an unexported embedded struct
		return stored
	}
	return private
}

// pointedTo returns the type that t points to, or t itself if it is not a pointer.
func pointedTo(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

func isEmbeddedStruct(sf reflect.StructField) bool {
	return sf.Anonymous && pointedTo(sf.Type).Kind() == reflect.Struct
}

// hidesForeignData reports whether the struct t was defined from another package's type, as in "type Memory resource.Quantity",
// and so has inherited a field with data that JSON skips.
func hidesForeignData(t reflect.Type) bool {
	if _, isProtobufMessage := t.FieldByName("sizeCache"); isProtobufMessage { // its unexported fields are only caches
		return false
	}
	isNamed := t.PkgPath() != ""
	for sf := range t.Fields() {
		unexportedByOtherPackage := isNamed && !sf.IsExported() && sf.PkgPath != t.PkgPath()
		// runtime.RawExtension keeps its data in Raw, which is tagged "-" because the type's own marshaler stores it.
		isRawOfRawExtension := sf.Name == "Raw" && sf.Tag.Get("json") == "-" && sf.Tag.Get("protobuf") != ""
		if unexportedByOtherPackage || isRawOfRawExtension {
			return true
		}
	}
	return false
}

// members returns the fields that can appear in the JSON object of the struct that p describes: first its own, then those of its
// embedded structs. Callers pass no argument. The recursion passes the enclosing types, to stop at a struct that embeds itself.
func (p *plan) members(enclosing ...*plan) []field {
	if slices.Contains(enclosing, p) {
		return nil
	}
	if p.typ.Kind() == reflect.Pointer {
		return p.elem.members(append(enclosing, p)...)
	}
	var own, promoted []field
	for _, f := range p.fields {
		if f.role != stored {
			continue
		}
		if f.inline {
			embeddedMembers := f.members(append(enclosing, p)...)
			promoted = append(promoted, embeddedMembers...)
		} else {
			own = append(own, f)
		}
	}
	return append(own, promoted...)
}

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeFor[I]()) }

// isInteger reports whether k is a signed or unsigned integer. Package reflect numbers those kinds from Int to Uintptr.
func isInteger(k reflect.Kind) bool { return reflect.Int <= k && k <= reflect.Uintptr }

// isScalar reports whether k is a bool, an integer, a float or a string. Package reflect numbers the first three from Bool to Float64.
func isScalar(k reflect.Kind) bool {
	return (reflect.Bool <= k && k <= reflect.Float64) || k == reflect.String
}
