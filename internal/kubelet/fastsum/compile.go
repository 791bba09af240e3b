package fastsum

import (
	"reflect"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// kind says which sort of JSON value a node expects. The Scanner has a method of the same name for most kinds.
type kind uint8

const (
	never kind = iota // the Go type is not supported, so every input is refused
	str
	integer
	object  // a struct
	mapping // a map
	list
	octets // a []byte, which the file has as base64
	leaf   // a type that decodes itself from a string; see [Leaf]
	pointer
)

// node describes the JSON value that the scanner expects in one place, and the constant texts that are hashed with it. The
// constant text before the value, such as a field's name, is a part of the node. It can then be hashed in one step with the
// bracket that opens the value.
type node struct {
	kind         kind
	prefix       fragment // hashed before the content of the value, unless empty or null applies
	empty        fragment // hashed for an empty list or map
	null         fragment // hashed for null; if it has no text, null is refused
	closingQuote byte     // hashed after a string or a map key; 0 if the checksum covers a dump, which has no quotes
	closing      byte     // the bracket that is hashed after a struct, list or map

	fields           []field // the fields of a struct, in the order of the JSON
	firstFieldVaries bool    // the first field may be absent, so the scanner hashes the brace and the commas itself

	sep           fragment // hashed between two entries of a map
	elem          *node    // the values of a map, the first element of a list, or the target of a pointer
	rest          *node    // the elements of a list after the first
	numericKeys   bool     // the keys of the map are integers
	sortedByValue bool     // the keys are hashed in numeric order, and not in the order of their text

	signed     bool // the integer may be negative
	leaf       *Leaf
	byteTables *byteTables // for octets; nil in a program without lookup tables
}

// hashesJSON reports whether the string or leaf n is hashed as it stands in the JSON, with its quotes.
func (n *node) hashesJSON() bool { return n.closingQuote != 0 }

// field is one member of a nested object.
type field struct {
	name     string   // the name as it stands in the file, with quotes and colon
	optional bool     // the field is tagged omitempty
	absent   fragment // hashed if the file omits the field
	node     *node
}

// compiler turns the Go types of a Document into nodes.
type compiler struct {
	doc         *Document
	buildTables bool                // give each fragment a lookup table
	built       map[string]fragment // the fragments that have a table, by their text
	hashesJSON  bool                // the checksum covers the JSON text itself, and not a dump of the Go value
	escaped     bool                // the JSON is embedded in a string, so each quote has a backslash
}

// fragment prepares a constant text for hashing, with a lookup table if c.buildTables is set. Equal texts share one table,
// which helps to keep it in the processor's cache.
func (c *compiler) fragment(text string) fragment {
	if !c.buildTables || text == "" {
		return fragment{text: text}
	}
	f, ok := c.built[text]
	if !ok {
		f.text = text
		f.build()
		c.built[text] = f
	}
	return f
}

// setBrackets sets the constant texts that are hashed for the list or map n: for its start and its end, for an empty one,
// and for null. pre is the constant text that comes before the value.
func (c *compiler) setBrackets(n *node, pre, open, closing string) {
	n.prefix = c.fragment(pre + open)
	n.empty = c.fragment(pre + open + closing)
	if c.hashesJSON {
		n.null = c.fragment(pre + "null")
	} else {
		n.null = c.fragment(pre + "<nil>")
	}
	n.closing = closing[0]
}

// value returns the node with which the scanner checks and hashes a JSON value of the Go type t. pre is the constant text
// that is hashed before the value. For an unsupported type, it returns an empty node, which refuses every input.
func (c *compiler) value(t reflect.Type, pre string) *node {
	// A leaf is a type that decodes itself from a string, such as a cpuset. Its Dump prints the decoded Go value.
	if described, isLeaf := c.doc.Leaves[t]; isLeaf && (c.hashesJSON || described.Dump != nil) {
		return c.quoted(&node{kind: leaf, leaf: &described}, pre)
	}
	if hasCustomJSON(t) && !c.doc.Transparent[t] { // a transparent type decodes itself, but just as its fields and tags say
		return &node{}
	}
	switch t.Kind() {
	case reflect.String:
		return c.quoted(&node{kind: str}, pre)
	case reflect.Int, reflect.Int64:
		return &node{kind: integer, prefix: c.fragment(pre), signed: true}
	case reflect.Uint, reflect.Uint64:
		return &node{kind: integer, prefix: c.fragment(pre)}
	case reflect.Struct:
		return c.object(t, pre)
	case reflect.Map:
		return c.mapping(t, pre)
	case reflect.Slice:
		return c.list(t, pre)
	case reflect.Pointer:
		return c.pointer(t, pre)
	}
	return &node{}
}

// pointer returns the node for a value of the pointer type t. pre is the constant text that is hashed before the value.
// For a pointer to a pointer, it returns an empty node, which refuses every input.
func (c *compiler) pointer(t reflect.Type, pre string) *node {
	if t.Elem().Kind() == reflect.Pointer {
		return &node{}
	}
	if c.hashesJSON {
		return &node{kind: pointer, null: c.fragment(pre + "null"), elem: c.value(t.Elem(), pre)}
	}
	// The kubelet prints a pointer as <*> and its target. A nil pointer is printed as <nil>, but it can also make the next
	// field lose its type, as in Name:value for Name:(string)value. So node.null stays unset, and the scanner refuses null.
	return &node{kind: pointer, elem: c.value(t.Elem(), pre+"<*>")}
}

// fieldValue returns the node for the value of a struct field of type t. pre is the constant text that is hashed before
// it. If the checksum covers the printed Go value rather than JSON, the type is hashed too, as in Name:(string)value.
func (c *compiler) fieldValue(t reflect.Type, pre string) *node {
	if c.hashesJSON {
		return c.value(t, pre)
	}
	pre += "(" + c.doc.Names.TypeString(t) + ")"
	// A pointer is printed as (*T){...} in a field, but as <*>{...} in a list or map. c.value would add that <*>, so it gets
	// only the pointer's target. A pointer to a pointer is not supported, and is left for c.value to refuse.
	if t.Kind() == reflect.Pointer && t.Elem().Kind() != reflect.Pointer {
		return &node{kind: pointer, elem: c.value(t.Elem(), pre)}
	}
	return c.value(t, pre)
}

// quoted sets the constant texts that are hashed before and after the string n, and returns n. pre is the text that
// comes before the value. The quotation marks are hashed only if the checksum covers JSON (c.hashesJSON), because a printed
// Go value has none.
func (c *compiler) quoted(n *node, pre string) *node {
	if c.hashesJSON {
		pre += `"`
		n.closingQuote = '"'
	}
	n.prefix = c.fragment(pre)
	return n
}

// list returns the node for a value of the slice type t. pre is the constant text that is hashed before the value. For
// an unsupported type, it returns an empty node, which refuses every input.
func (c *compiler) list(t reflect.Type, pre string) *node {
	if t.Elem().Kind() == reflect.Uint8 {
		// A []byte is base64 in the file. It is supported only if the checksum covers the printed Go value.
		if c.hashesJSON || hasCustomJSON(t.Elem()) {
			return &node{}
		}
		n := &node{kind: octets}
		if c.buildTables {
			n.byteTables = builtByteTables()
		}
		c.setBrackets(n, pre, "[", "]")
		return n
	}
	// The first element hashes the opening bracket before itself, and each further one the separator.
	n := &node{kind: list, elem: c.value(t.Elem(), pre+"["), rest: c.value(t.Elem(), c.separator())}
	c.setBrackets(n, pre, "[", "]") // for the closing bracket, and for a list that is empty or null
	return n
}

// separator returns what is hashed between two elements or fields: a comma in JSON, and a space in a printed Go value.
func (c *compiler) separator() string {
	if c.hashesJSON {
		return ","
	}
	return " "
}

// mapping returns the node for a value of the map type t. pre is the constant text that is hashed before the value. The
// keys must be plain strings or integers. Otherwise it returns an empty node, which refuses every input.
func (c *compiler) mapping(t reflect.Type, pre string) *node {
	keyKind := t.Key().Kind()
	numericKeys := keyKind == reflect.Int || keyKind == reflect.Int64
	if hasCustomJSON(t.Key()) || (keyKind != reflect.String && !numericKeys) {
		return &node{}
	}
	n := &node{kind: mapping, numericKeys: numericKeys, elem: c.value(t.Elem(), ":")}
	if c.hashesJSON { // the hashed text is {"key":value,"key":value}
		c.setBrackets(n, pre, "{", "}")
		// The opening quote of each key is hashed in one step with the brace or the comma before it.
		n.prefix = c.fragment(pre + `{"`)
		n.sep = c.fragment(`,"`)
		n.closingQuote = '"'
	} else { // the hashed text is map[key:value key:value]
		c.setBrackets(n, pre, "map[", "]")
		n.sep, n.sortedByValue = c.fragment(" "), numericKeys
	}
	return n
}

// object returns the node for a value of the struct type t. pre is the constant text that is hashed before the value.
// For an unsupported struct, it returns an empty node, which refuses every input.
func (c *compiler) object(t reflect.Type, pre string) *node {
	fields, ok := c.hashedFields(t)
	if !ok {
		return &node{}
	}
	n := &node{kind: object, closing: '}'}
	// A printed Go value shows every field, but JSON may omit the first.
	n.firstFieldVaries = len(fields) == 0 || (c.hashesJSON && fields[0].OmitEmpty)
	var beforeFirst, beforeLater string // the punctuation in each field's constant text, as in {"a": and ,"b":
	if n.firstFieldVaries {
		// It is not known which field comes first, so the scanner hashes the brace and the commas separately.
		n.prefix = c.fragment(pre + "{")
	} else {
		beforeFirst, beforeLater = pre+"{", c.separator()
	}
	for i, f := range fields {
		lead := beforeLater
		if i == 0 {
			lead = beforeFirst
		}
		compiled, ok := c.field(t, f, lead)
		if !ok {
			return &node{}
		}
		n.fields = append(n.fields, compiled)
	}
	return n
}

// hashedFields returns the fields of the struct t that the checksum covers. It returns false if t is not supported.
func (c *compiler) hashedFields(t reflect.Type) ([]jsonfields.Field, bool) {
	if c.hashesJSON {
		return membersOf(t)
	}
	return dumpFields(t)
}

// field compiles f, a field of the struct type owner. lead is the constant text that is hashed before the field's name.
// It returns false if the file may omit the field, and it is not known what is then hashed.
func (c *compiler) field(owner reflect.Type, f jsonfields.Field, lead string) (field, bool) {
	compiled := field{name: c.name(f.Name), optional: f.OmitEmpty}
	if c.hashesJSON {
		compiled.node = c.value(f.Type, lead+`"`+f.Name+`":`)
		return compiled, true
	}
	// A printed Go value has the field's Go name, and shows the zero value if the file omits the field.
	lead += owner.FieldByIndex(f.Index).Name + ":"
	compiled.node = c.fieldValue(f.Type, lead)
	if f.OmitEmpty {
		zero, ok := c.zeroDump(reflect.Zero(f.Type))
		if !ok {
			return field{}, false
		}
		compiled.absent = c.fragment(lead + zero)
	}
	return compiled, true
}

// name returns a member's name as it stands in the file: in quotes, which are escaped in embedded JSON, and with a
// colon.
func (c *compiler) name(name string) string {
	if c.escaped {
		return `\"` + name + `\":`
	}
	return `"` + name + `":`
}

// zeroDump returns how v is printed, with its type, in the text that a checksum covers. v is the value that a field
// keeps if the JSON omits it. zeroDump returns false if it cannot tell that text.
func (c *compiler) zeroDump(v reflect.Value) (string, bool) {
	if custom, isLeaf := c.doc.Leaves[v.Type()]; isLeaf { // a type with its own printer, such as a cpuset
		if custom.Dump == nil {
			return "", false
		}
		var emptyInput []byte // it decodes to the zero value
		text, ok := custom.Dump(nil, emptyInput)
		return "(" + c.doc.Names.TypeString(v.Type()) + ")" + string(text), ok
	}
	switch v.Kind() {
	case reflect.Struct: // encoding/json ignores omitempty on a struct, so the scanner does not support that combination
		return "", false
	case reflect.Interface: // checksum.Dump would not see the field's declared type
		return "", false
	}
	text, err := checksum.Dump(v.Interface(), c.doc.Names)
	return text, err == nil
}
