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

// A plan is what encoding/json does with a type.
type plan struct {
	typ       reflect.Type
	key, elem *plan
	fields    []field

	marshals bool // by a method of its own
	exact    bool // copyValue gives what encoding and decoding would; in doubt false
	hasMaps  bool // in doubt true
	hasData  bool // a struct with a field that is meant to be stored
}

type field struct {
	*plan
	goName, name        string
	role                role
	inline              bool // its fields are members of the outer object
	omitEmpty, omitZero bool
}

type role int

const (
	stored   role = iota
	private       // unexported
	excluded      // tagged "-"
	lock          // such as a sync.Mutex
)

var (
	plans     sync.Map // of reflect.Type to *plan
	simpleTag = regexp.MustCompile(`^(\w[\w-]*)?(,omitempty)?$`)
	number    = reflect.TypeFor[json.Number]()
	timeType  = reflect.TypeFor[time.Time]()
	locks     = []reflect.Type{reflect.TypeFor[sync.Mutex](), reflect.TypeFor[sync.RWMutex](), reflect.TypeFor[sync.Once](), reflect.TypeFor[sync.WaitGroup]()}
)

func planOf(t reflect.Type) *plan {
	p, ok := plans.Load(t)
	if !ok {
		p, _ = plans.LoadOrStore(t, planner{}.plan(t))
	}
	return p.(*plan)
}

type planner map[reflect.Type]*plan

func (known planner) plan(t reflect.Type) *plan {
	if p := known[t]; p != nil {
		return p
	}
	p := &plan{typ: t, hasMaps: true, hasData: true}
	known[t] = p // what a recursive type sees of itself
	methods := reflect.PointerTo(t)
	// MarshalJSONTo, AppendText and UnmarshalJSONFrom count since Go 1.27.
	_, to := methods.MethodByName("MarshalJSONTo")
	_, from := methods.MethodByName("UnmarshalJSONFrom")
	p.marshals = to || implements[json.Marshaler](methods) || implements[encoding.TextMarshaler](methods) || implements[encoding.TextAppender](methods)
	unmarshals := from || implements[json.Unmarshaler](methods) || implements[encoding.TextUnmarshaler](methods)

	var exact bool
	switch kind := t.Kind(); kind {
	case reflect.Struct:
		exact = known.planFields(p)
	case reflect.Map:
		p.key, p.elem = known.plan(t.Key()), known.plan(t.Elem())
		exact = p.key.exact && p.elem.exact && (t.Key().Kind() == reflect.String || isInteger(t.Key().Kind()))
	case reflect.Slice, reflect.Array:
		p.elem = known.plan(t.Elem())
		exact, p.hasMaps = p.elem.exact, p.elem.hasMaps
	case reflect.Pointer:
		p.elem = known.plan(t.Elem())
		// A pointer to nil is written as null, and comes back as no pointer.
		exact = p.elem.exact && t.Elem().Kind() != reflect.Pointer && t.Elem().Kind() != reflect.Slice
		p.hasMaps = p.elem.hasMaps
	default:
		exact, p.hasMaps = isScalar(kind) && t != number, false
	}
	p.exact = exact && !p.marshals && !unmarshals || t == timeType
	return p
}

func (known planner) planFields(p *plan) (exact bool) {
	exact = true
	var hasMaps, hasData, hasPrivate bool
	for i := range p.typ.NumField() {
		sf := p.typ.Field(i)
		tag := sf.Tag.Get("json")
		parts := strings.Split(tag, ",")
		f := field{plan: known.plan(sf.Type), goName: sf.Name, name: cmp.Or(parts[0], sf.Name),
			omitEmpty: slices.Contains(parts[1:], "omitempty"), omitZero: slices.Contains(parts[1:], "omitzero")}
		target := sf.Type
		if target.Kind() == reflect.Pointer {
			target = target.Elem()
		}
		embedded := sf.Anonymous && target.Kind() == reflect.Struct
		f.inline = embedded && parts[0] == ""
		switch {
		case tag == "-":
			f.role = excluded
		case slices.Contains(locks, target):
			f.role, exact = lock, exact && !sf.IsExported()
		case !sf.IsExported() && (!embedded || !known.plan(target).hasData):
			f.role, hasPrivate, exact = private, true, exact && !embedded
		default:
			hasData = true
			exact = exact && f.exact && simpleTag.MatchString(tag) && (!embedded || sf.Type == target && !f.marshals)
		}
		hasMaps = hasMaps || f.hasMaps && (sf.IsExported() || embedded)
		p.fields = append(p.fields, f)
	}
	p.hasMaps, p.hasData = hasMaps, hasData
	if !exact || hasPrivate && !hasData {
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

// members returns the fields that may be members of a struct's object, the outermost first.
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
	return reflect.Bool <= k && k <= reflect.Float64 || k == reflect.String
}
