// Package jsontree parses JSON into a tree that records the position of each value in the text, and the Go type
// that it decodes into. If the text is broken, the tree has everything before the error.
package jsontree

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// Tree is a parsed JSON text, with the position of each value.
type Tree struct {
	Text  []byte
	Nodes []*Node // all values in the order of the text, so the root comes first
	End   int     // the offset up to which Text could be parsed
}

// Node is one JSON value. For a member of an object, it also describes the name.
type Node struct {
	Name    string       // the name; for a known field, in the letter case of the Go type; empty for an element of a list
	Written string       // the name in the letter case of the text
	Value   string       // the decoded content of a string, or else Raw; empty if the node has Parts
	Raw     string       // the value as the text has it
	Kind    byte         // the first byte of the value, such as {, [, a quote, a digit, or n for null
	Type    reflect.Type // the Go type that the value decodes into, without pointers; nil if it is unknown
	Up      *Node        // the object or list that contains the node; nil for the root
	Parts   []*Node      // the members of an object, or the elements of a list
	Index   int          // the position of the node in Up.Parts

	// The name with its quotes is Text[Start:NameEnd], and the value is Text[From:To]. If there is no name, Start and NameEnd
	// equal From.
	Start, NameEnd, From, To int

	Element bool // the node is an element of a list
	Key     bool // the name is the key of a map
	Unknown bool // Up is a struct that has no field with this name
	Whole   bool // the value was parsed to its end, so it is neither cut off nor broken
}

// Parsing stops at these limits, which bound the memory that a crafted text can take.
const (
	maxNodes = 1 << 20
	maxDepth = 100
)

// Parse returns the tree of the JSON text, whose Go type is t. t may be nil if the type is unknown. Parse never fails: if
// the text is broken, the tree has everything before the error, and [Tree.Complete] returns false.
func Parse(text []byte, t reflect.Type) *Tree { return ParseAtMost(text, t, maxNodes) }

// MaxValues returns a quick upper bound for the number of values in a JSON text.
func MaxValues(text []byte) int {
	return 1 + bytes.Count(text, []byte(",")) + bytes.Count(text, []byte("{")) + bytes.Count(text, []byte("["))
}

// ParseAtMost is like [Parse], but stops after the given number of values.
func ParseAtMost(text []byte, t reflect.Type, values int) *Tree {
	p := &parser{Tree: &Tree{Text: text}, text: string(text), maxNodes: values}
	top := &Node{Type: t}
	top.Whole = p.value(top, 0)
	p.skipSpace()
	return p.Tree
}

// Complete reports whether the text is exactly one JSON value that was read to its end.
func (t *Tree) Complete() bool { return len(t.Nodes) > 0 && t.Nodes[0].Whole && t.End == len(t.Text) }

// Top returns the root node. If the text has no value, it returns an empty node.
func (t *Tree) Top() *Node {
	if len(t.Nodes) == 0 {
		return &Node{}
	}
	return t.Nodes[0]
}

// Part returns the member of the object n that has the given name, or nil. If the name occurs twice, it returns the
// last one.
func (n *Node) Part(name string) *Node {
	for _, p := range slices.Backward(n.Parts) {
		if p.Name == name && !p.Element {
			return p
		}
	}
	return nil
}

// Add appends m to the children of n, and sets m's parent and index.
func (n *Node) Add(m *Node) {
	m.Up, m.Index = n, len(n.Parts)
	n.Parts = append(n.Parts, m)
}

// Path returns the location of n in a readable form, such as entries["uid"]["app"].
func (n *Node) Path() string {
	switch {
	case n.Up == nil:
		return n.Name
	case n.Element:
		return n.Up.Path() + "[" + strconv.Itoa(n.Index) + "]"
	case n.Key:
		return n.Up.Path() + "[" + strconv.Quote(n.Name) + "]"
	}
	if up := n.Up.Path(); up != "" {
		return up + "." + n.Name
	}
	return n.Name
}

// Find returns the node of t that has the same path as n, a node of another tree, or nil. If duplicate keys give
// several such nodes, it returns the last.
func (t *Tree) Find(n *Node) *Node {
	if all := t.find(n); len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// find returns all nodes of t that have the same path as n, a node of another tree. Duplicate keys can give several.
func (t *Tree) find(n *Node) (all []*Node) {
	if n.Up == nil {
		return []*Node{t.Top()}
	}
	for _, up := range t.find(n.Up) {
		if n.Element { // an element of a list is found by its index, and a member of an object by its name
			if n.Index < len(up.Parts) && up.Parts[n.Index].Element {
				all = append(all, up.Parts[n.Index])
			}
			continue
		}
		for _, p := range up.Parts {
			if !p.Element && p.Name == n.Name {
				all = append(all, p)
			}
		}
	}
	return all
}

type parser struct {
	*Tree
	text     string // Tree.Text as a string, so that slicing it copies nothing
	maxNodes int
}

func (p *parser) skipSpace() {
	for p.End < len(p.Text) && strings.IndexByte(" \t\r\n", p.Text[p.End]) >= 0 {
		p.End++
	}
}

// accept skips white space and reports whether the next byte is c. If so, it moves past c.
func (p *parser) accept(c byte) bool {
	p.skipSpace()
	if p.End < len(p.Text) && p.Text[p.End] == c {
		p.End++
		return true
	}
	return false
}

// value parses the JSON value at p.End, the position up to which the text has been read. It fills in n, and adds n to the
// tree. depth is the number of objects and lists around the value. The result is false if the value is broken or cut off.
// If no value starts there, or the tree is too deep or too large, the result is false too, and n is not added.
func (p *parser) value(n *Node, depth int) bool {
	p.skipSpace()
	startsValue := p.End < len(p.Text) && strings.IndexByte(",]}:", p.Text[p.End]) < 0
	if !startsValue || depth > maxDepth || len(p.Nodes) >= p.maxNodes {
		return false
	}
	p.Nodes = append(p.Nodes, n)
	n.From = p.End
	if isUnnamed := n.Up == nil || n.Element; isUnnamed { // the root, or an element of a list
		n.Start, n.NameEnd = n.From, n.From
	}
	for n.Type != nil && n.Type.Kind() == reflect.Pointer {
		n.Type = n.Type.Elem()
	}
	n.Kind = p.Text[p.End]
	switch n.Kind {
	case '{':
		n.Whole = p.readChildren(n, '}', depth)
	case '[':
		n.Whole = p.readChildren(n, ']', depth)
	case '"':
		n.Whole = p.skipString()
	default:
		n.Whole = p.skipLiteral()
	}
	n.To = p.End
	n.Raw = p.text[n.From:n.To]
	switch {
	case n.Kind == '"':
		n.Value = Unquote(p.betweenQuotes(n))
	case len(n.Parts) == 0: // a number, a word, or an object or list without children
		n.Value = n.Raw
	}
	return n.Whole
}

// betweenQuotes returns the text of the JSON string n without its quotation marks. A string that is cut off has only the
// opening one.
func (p *parser) betweenQuotes(n *Node) []byte {
	if n.Whole {
		return p.Text[n.From+1 : n.To-1]
	}
	return p.Text[n.From+1 : n.To]
}

// readChildren reads the members of an object, or the elements of a list, and adds them to parent. closing is the
// bracket that ends it. readChildren reports whether it reached that bracket.
func (p *parser) readChildren(parent *Node, closing byte, depth int) bool {
	p.End++ // the opening bracket
	if p.accept(closing) {
		return true
	}
	for {
		child := &Node{Up: parent, Element: closing == ']'}
		if child.Element {
			child.Type = elementType(parent.Type)
		} else if !p.readName(child) {
			return false
		}
		nodesBefore := len(p.Nodes)
		isWhole := p.value(child, depth+1)
		if foundValue := len(p.Nodes) > nodesBefore; foundValue { // a value that is cut off still belongs to parent
			parent.Add(child)
		}
		if !isWhole {
			return false
		}
		if p.accept(closing) {
			return true
		}
		if !p.accept(',') {
			return false
		}
	}
}

// elementType returns the Go type of the elements of list. It returns nil if list is nil or is not a slice.
func elementType(list reflect.Type) reflect.Type {
	if list == nil || list.Kind() != reflect.Slice {
		return nil
	}
	return list.Elem()
}

// readName reads the name of an object's member into n, and moves past the colon after it. It reports whether both are
// there.
func (p *parser) readName(n *Node) bool {
	p.skipSpace()
	if p.End >= len(p.Text) || p.Text[p.End] != '"' {
		return false
	}
	n.Start = p.End
	if !p.skipString() {
		return false
	}
	n.NameEnd = p.End
	n.resolveName(Unquote(p.Text[n.Start+1 : n.NameEnd-1]))
	return p.accept(':')
}

// resolveName sets the name and the Go type of n, a member of a JSON object. It marks n as a map key, or as unknown if
// the object is a struct without such a field. For a known field, n.Name gets the field's own letter case.
func (n *Node) resolveName(name string) {
	n.Name, n.Written = name, name
	t := n.Up.Type
	switch {
	case t == nil: // the object's type is unknown
	case t.Kind() == reflect.Map:
		n.Key, n.Type = true, t.Elem()
	case t.Kind() == reflect.Struct:
		if f := jsonfields.Find(t, name); f != nil {
			n.Name, n.Type = f.Name, f.Type
		} else {
			// A struct without any JSON fields, such as a quantity, does not show which names are valid.
			n.Unknown = len(jsonfields.Of(t)) > 0
		}
	}
}

// skipString moves past the JSON string at p.End, and reports whether it found the closing quotation mark.
func (p *parser) skipString() bool {
	// The loop starts after the opening quotation mark, and skips the character after each backslash.
	for p.End++; p.End < len(p.Text); p.End++ {
		switch p.Text[p.End] {
		case '\\':
			p.End++
		case '"':
			p.End++
			return true
		}
	}
	p.End = len(p.Text)
	return false
}

// skipLiteral moves past the number or word at p.End, and reports whether it is valid and complete. A literal that
// reaches the end of the text may have been cut off, so it does not count as complete.
func (p *parser) skipLiteral() bool {
	const delimiters = " \t\r\n,]}:\""
	start := p.End
	for p.End < len(p.Text) && strings.IndexByte(delimiters, p.Text[p.End]) < 0 {
		p.End++
	}
	return p.End < len(p.Text) && json.Valid(p.Text[start:p.End])
}

// Unquote decodes raw, the text between the quotation marks of a JSON string. If raw is not valid, Unquote returns it
// unchanged.
func Unquote(raw []byte) string {
	s, ok := Decode(raw)
	if !ok {
		return string(raw)
	}
	return s
}

// Decode decodes raw, the text between the quotation marks of a JSON string, and reports whether it is valid.
func Decode(raw []byte) (string, bool) {
	isSpecial := func(c byte) bool { return c == '\\' || c == '"' || c < ' ' }
	if utf8.Valid(raw) && !slices.ContainsFunc(raw, isSpecial) { // most strings need no decoder
		return string(raw), true
	}
	var s string
	err := json.Unmarshal(slices.Concat([]byte{'"'}, raw, []byte{'"'}), &s)
	return s, err == nil
}

// Quote returns s as a JSON string, with the same quotes and escapes as in a kubelet's file.
func Quote(s string) string {
	b, _ := json.Marshal(s) // encoding a string cannot fail
	return string(b)
}

// WithNumber returns a JSON object in which the named member has this value. The rest of the text stays as it is. A
// missing member is added at the end, unless the object is empty.
func WithNumber(object []byte, name string, value uint64) []byte {
	top, digits := Parse(object, nil).Top(), strconv.FormatUint(value, 10)
	for _, n := range slices.Backward(top.Parts) {
		if strings.EqualFold(n.Name, name) {
			return slices.Concat(object[:n.From], []byte(digits), object[n.To:])
		}
	}
	if len(top.Parts) == 0 {
		return object
	}
	return slices.Concat(object[:top.To-1], []byte(","+Quote(name)+":"+digits), object[top.To-1:])
}
