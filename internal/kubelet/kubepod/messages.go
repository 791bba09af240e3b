// Package kubepod reads, writes and masks a list of pods in protobuf, as the kubelet keeps it in a file.
//
// It does what the generated code of k8s.io/api does, down to the words of errors, with
// a table of its messages in place of that code, which would make the command much larger.
package kubepod

import (
	"cmp"
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// text is the table of messages, which tools/changes writes.
//
//go:embed messages.txt
var text string

// message describes one protobuf message type, such as PodSpec.
type message struct {
	name     string
	fields   []field  // in the order of the JSON
	byNumber []*field // the same fields, sorted by their protobuf field number
}

// field is one field of a message.
type field struct {
	number int32  // the protobuf field number
	name   string // the name in Go
	json   string // the name in JSON, or "-" for an embedded message, whose fields are written in its place
	shape  shape
	typ    string   // the type without its shape: string, bool, int32, int64, amount (the text in a Quantity) or a message
	nested *message // the message that typ names, or nil
}

// shape says whether a field is a single value, a pointer, a list or a map. Each constant is the prefix that the field's
// type has in messages.txt.
type shape string

const (
	plain    shape = ""     // one value; an absent field has the zero value
	pointer  shape = "*"    // one value, or none
	repeated shape = "[]"   // a list
	mapping  shape = "map:" // a map with string keys
)

// podList returns the message PodList, from which all other messages can be reached. Its first call parses messages.txt.
// There, a line with one word starts a message. Each following line is a field: its number, Go name, type, and optionally
// its JSON name.
var podList = sync.OnceValue(func() *message {
	all := map[string]*message{}
	get := func(name string) *message {
		if all[name] == nil {
			all[name] = &message{name: name}
		}
		return all[name]
	}
	var m *message
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		switch {
		case len(words) == 1:
			m = get(words[0])
		case len(words) > 1 && words[0] != "#":
			number, _ := strconv.Atoi(words[0])
			f := field{number: int32(number), name: words[1], json: strings.ToLower(words[1][:1]) + words[1][1:], typ: words[2]}
			if len(words) > 3 {
				f.json = words[3]
			}
			for _, s := range []shape{pointer, repeated, mapping} {
				if rest, is := strings.CutPrefix(f.typ, string(s)); is {
					f.shape, f.typ = s, rest
				}
			}
			if isMessage := f.typ[0] <= 'Z'; isMessage { // only the names of messages start with a capital letter
				f.nested = get(f.typ)
			}
			m.fields = append(m.fields, f)
		}
	}
	for _, m := range all {
		for i := range m.fields {
			m.byNumber = append(m.byNumber, &m.fields[i])
		}
		slices.SortFunc(m.byNumber, func(a, b *field) int { return int(a.number - b.number) })
	}
	return all["PodList"]
})

// field returns the field of m that has the given protobuf field number, or nil.
func (m *message) field(number int32) *field {
	at, ok := slices.BinarySearchFunc(m.byNumber, number, func(f *field, n int32) int { return cmp.Compare(f.number, n) })
	if !ok {
		return nil
	}
	return m.byNumber[at]
}

func (f *field) isNumber() bool { return f.typ == "bool" || f.typ == "int32" || f.typ == "int64" }
