package laws

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// value is a JSON value that keeps the order and the duplicates of its members.
type value struct {
	key      string
	text     string // "{", "[" or a literal
	children []*value
	embedded bool // the file has this object as a JSON string
}

func quote(s string) string { return string(must(json.Marshal(s))) }

// parse requires valid JSON.
func parse(b []byte) *value {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	return parseNext(d)
}

func parseNext(d *json.Decoder) *value {
	token, _ := d.Token()
	if s, ok := token.(string); ok && strings.HasPrefix(s, "{") && json.Valid([]byte(s)) {
		v := parse([]byte(s))
		v.embedded = true
		return v
	}
	open, ok := token.(json.Delim)
	if !ok {
		literal, _ := json.Marshal(token)
		return &value{text: string(literal)}
	}
	v := &value{text: open.String()}
	for d.More() {
		var key json.Token = ""
		if open == '{' {
			key, _ = d.Token()
		}
		child := parseNext(d)
		child.key = key.(string)
		v.children = append(v.children, child)
	}
	d.Token()
	return v
}

func (v *value) String() string {
	var parts []string
	for _, c := range v.children {
		if v.text == "{" {
			parts = append(parts, quote(c.key)+":"+c.String())
		} else {
			parts = append(parts, c.String())
		}
	}
	s := v.text + strings.Join(parts, ",") + map[string]string{"{": "}", "[": "]"}[v.text]
	if v.embedded {
		return quote(s)
	}
	return s
}

// place is the position of a value in a document.
type place struct {
	parent *value
	index  int
	path   string
}

func (p place) value() *value { return p.parent.children[p.index] }

func places(v *value, path string) (all []place) {
	for i, c := range v.children {
		name := c.key
		if v.text == "[" {
			name = strconv.Itoa(i)
		}
		all = append(all, place{v, i, path + "/" + name})
		all = append(all, places(c, path+"/"+name)...)
	}
	return all
}

func (v *value) isContainer() bool { return v.text == "{" || v.text == "[" }

// leaves lists the values below v with their paths. It ignores nulls, empty containers and the order of lists.
func leaves(v *value, path string) (all []string) {
	if !v.isContainer() && v.text != "null" {
		return []string{path + "=" + v.text}
	}
	for _, c := range v.children {
		all = append(all, leaves(c, path+"/"+c.key)...)
	}
	slices.Sort(all)
	return all
}
