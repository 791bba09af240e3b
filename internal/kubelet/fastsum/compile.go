package fastsum

import (
	"reflect"

	"github.com/kubeckpt/ckpt/checksum"
)

type kind uint8

const (
	never kind = iota // no text is foreseen: always refuse
	str
	integer
	object
	mapping
	list
	octets
	leaf
	pointer
)

// node says what JSON may stand in one place and what it adds to a sum. The
// constant text before a value belongs to its node, so that it is one fragment
// with the bracket that opens the value.
type node struct {
	kind    kind
	pre     fragment // before a value; of a list or map, before one that is not empty
	empty   fragment // an empty list or map
	null    fragment // without a text, null is refused
	post    byte     // after a string or key; 0: nothing
	closing byte

	fields []field
	late   bool // the first field is optional: what precedes a field is not constant

	sep     fragment // between the elements of a map
	elem    *node    // of a map, the first of a list, behind a pointer
	rest    *node    // further elements of a list
	numeric bool     // keys of a map are integers
	byValue bool     // they come in the order of their values

	signed bool
	leaf   *Leaf
	bytes  *byteTables
}

// field is one member of a nested object.
type field struct {
	name     string // with quotes and colon
	optional bool
	absent   fragment
	node     *node
}

type compiler struct {
	doc     *Document
	tables  bool
	built   map[string]fragment
	text    bool // the text that is summed is the JSON itself
	escaped bool // quotes in the source have a backslash
}

// fragment prepares a constant text for hashing, with a lookup table if c.tables is set. Equal texts share one table,
// which helps to keep it in the processor's cache.
func (c *compiler) fragment(text string) fragment {
	if !c.tables || text == "" {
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

// brackets sets the constant texts that are hashed for the list or map n: for its start and its end, for an empty one,
// and for null. pre is the constant text that comes before the value.
func (c *compiler) brackets(n *node, pre, open, closing string) {
	n.pre = c.fragment(pre + open)
	n.empty = c.fragment(pre + open + closing)
	n.null = c.fragment(pre + "<nil>")
	if c.text {
		n.null = c.fragment(pre + "null")
	}
	n.closing = closing[0]
}

// value compiles a place that holds a t. pre is the constant text that is summed before the value. For a type that the
// scanner cannot handle, it returns an empty node, which refuses every input.
func (c *compiler) value(t reflect.Type, pre string) *node {
	if l, ok := c.doc.Leaves[t]; ok && (c.text || l.Dump != nil) {
		return c.quoted(&node{kind: leaf, leaf: &l}, pre)
	}
	if codesItself(t) && !c.doc.Transparent[t] {
		return &node{}
	}
	switch t.Kind() {
	case reflect.String:
		return c.quoted(&node{kind: str}, pre)
	case reflect.Int, reflect.Int64:
		return &node{kind: integer, pre: c.fragment(pre), signed: true}
	case reflect.Uint, reflect.Uint64:
		return &node{kind: integer, pre: c.fragment(pre)}
	case reflect.Struct:
		return c.object(t, pre)
	case reflect.Map:
		return c.mapping(t, pre)
	case reflect.Slice:
		return c.list(t, pre)
	case reflect.Pointer:
		if t.Elem().Kind() == reflect.Pointer {
			return &node{}
		}
		if c.text {
			return &node{kind: pointer, null: c.fragment(pre + "null"), elem: c.value(t.Elem(), pre)}
		}
		// The node refuses null, because the dump of a nil pointer takes its type from what is dumped after it.
		return &node{kind: pointer, elem: c.value(t.Elem(), pre+"<*>")}
	}
	return &node{}
}

// fieldValue compiles the value of a struct field, which a dump shows with its type.
func (c *compiler) fieldValue(t reflect.Type, pre string) *node {
	if c.text {
		return c.value(t, pre)
	}
	pre += "(" + c.doc.Names.TypeString(t) + ")"
	if t.Kind() == reflect.Pointer && t.Elem().Kind() != reflect.Pointer {
		return &node{kind: pointer, elem: c.value(t.Elem(), pre)}
	}
	return c.value(t, pre)
}

// quoted sets the constant texts that are hashed before and after the string n, and returns n. pre is the text that
// comes before the value. The quotation marks are hashed only if the checksum covers JSON (c.text), because a printed
// Go value has none.
func (c *compiler) quoted(n *node, pre string) *node {
	if c.text {
		pre += `"`
		n.post = '"'
	}
	n.pre = c.fragment(pre)
	return n
}

// list compiles the slice type t. pre is the constant text that is hashed before the value. A []byte, which is base64
// in the file, is supported only if the checksum covers the printed Go value, not JSON (c.text). For an unsupported
// type, list returns an empty node, which refuses every input.
func (c *compiler) list(t reflect.Type, pre string) *node {
	if t.Elem().Kind() == reflect.Uint8 {
		if c.text || codesItself(t.Elem()) {
			return &node{}
		}
		n := &node{kind: octets}
		if c.tables {
			n.bytes = builtByteTables()
		}
		c.brackets(n, pre, "[", "]")
		return n
	}
	n := &node{kind: list, elem: c.value(t.Elem(), pre+"["), rest: c.value(t.Elem(), c.separator())}
	c.brackets(n, pre, "[", "]")
	return n
}

func (c *compiler) separator() string {
	if c.text {
		return ","
	}
	return " "
}

// mapping compiles a map with strings or integers as keys. For other keys, it returns a node that refuses every input.
func (c *compiler) mapping(t reflect.Type, pre string) *node {
	if codesItself(t.Key()) {
		return &node{}
	}
	n := &node{kind: mapping}
	switch t.Key().Kind() {
	case reflect.String:
	case reflect.Int, reflect.Int64:
		n.numeric, n.byValue = true, !c.text
	default:
		return &node{}
	}
	n.elem = c.value(t.Elem(), ":")
	if !c.text {
		c.brackets(n, pre, "map[", "]")
		n.sep = c.fragment(" ")
		return n
	}
	c.brackets(n, pre, "{", "}")
	n.pre, n.sep, n.post = c.fragment(pre+`{"`), c.fragment(`,"`), '"'
	return n
}

// object compiles a struct. The constant text before each field, lead, is compiled into the node of that field. If the
// struct has no field that always comes first (n.late), the scanner sums the opening brace and the commas itself.
func (c *compiler) object(t reflect.Type, pre string) *node {
	fields, ok := membersOf(t)
	if !c.text {
		fields, ok = dumpFields(t)
	}
	if !ok {
		return &node{}
	}
	n := &node{kind: object, closing: '}', late: len(fields) == 0 || (c.text && fields[0].OmitEmpty)}
	lead := pre + "{"
	if n.late {
		n.pre, lead = c.fragment(lead), ""
	}
	for _, f := range fields {
		m := field{name: c.name(f.Name), optional: f.OmitEmpty}
		if c.text {
			m.node = c.value(f.Type, lead+`"`+f.Name+`":`)
		} else {
			lead += t.FieldByIndex(f.Index).Name + ":"
			m.node = c.fieldValue(f.Type, lead)
			if f.OmitEmpty {
				zero, ok := c.zeroDump(reflect.Zero(f.Type))
				if !ok {
					return &node{}
				}
				m.absent = c.fragment(lead + zero)
			}
		}
		n.fields = append(n.fields, m)
		lead = c.separator()
		if n.late {
			lead = "" // the comma depends on what precedes
		}
	}
	return n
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
	if l, ok := c.doc.Leaves[v.Type()]; ok {
		if l.Dump == nil {
			return "", false
		}
		text, ok := l.Dump(nil, nil)
		return "(" + c.doc.Names.TypeString(v.Type()) + ")" + string(text), ok
	}
	text, err := checksum.Dump(v.Interface(), c.doc.Names)
	// omitempty leaves out no struct, and Dump does not see the type of an interface.
	return text, err == nil && v.Kind() != reflect.Struct && v.Kind() != reflect.Interface
}
