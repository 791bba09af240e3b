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

// messageTable describes the protobuf messages of a pod. tools/changes writes it.
//
//go:embed messages.txt
var messageTable string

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
var podList = sync.OnceValue(func() *message { return parseMessages(messageTable)["PodList"] })

// parseMessages returns the messages in table by name. A line with one word starts a message, and the following lines are
// its fields. A line that starts with "# " is a comment.
func parseMessages(table string) map[string]*message {
	all := map[string]*message{}
	// A field may refer to a message that comes later in the table, so a message is created when it is first mentioned.
	messageNamed := func(name string) *message {
		if all[name] == nil {
			all[name] = &message{name: name}
		}
		return all[name]
	}
	var current *message
	for line := range strings.Lines(table) {
		words := strings.Fields(line)
		switch {
		case len(words) == 1:
			current = messageNamed(words[0])
		case len(words) > 1 && words[0] != "#":
			f := parseField(words)
			if isMessage := f.typ[0] <= 'Z'; isMessage { // only the names of messages start with a capital letter
				f.nested = messageNamed(f.typ)
			}
			current.fields = append(current.fields, f)
		}
	}
	for _, m := range all {
		for i := range m.fields {
			m.byNumber = append(m.byNumber, &m.fields[i])
		}
		slices.SortFunc(m.byNumber, func(a, b *field) int { return int(a.number - b.number) })
	}
	return all
}

// parseField parses the words of a field's line in messages.txt: its number, Go name, type, and optionally its JSON name.
// The table is embedded in the program, so the words are not validated. The result has no nested message yet.
func parseField(words []string) field {
	number, _ := strconv.Atoi(words[0])
	f := field{number: int32(number), name: words[1], typ: words[2]}
	if len(words) > 3 {
		f.json = words[3]
	} else {
		f.json = strings.ToLower(f.name[:1]) + f.name[1:]
	}
	for _, s := range []shape{pointer, repeated, mapping} {
		if bareType, found := strings.CutPrefix(f.typ, string(s)); found {
			f.shape, f.typ = s, bareType
		}
	}
	return f
}

// field returns the field of m that has the given protobuf field number, or nil.
func (m *message) field(number int32) *field {
	at, ok := slices.BinarySearchFunc(m.byNumber, number, func(f *field, n int32) int { return cmp.Compare(f.number, n) })
	if !ok {
		return nil
	}
	return m.byNumber[at]
}

func (f *field) isNumber() bool { return f.typ == "bool" || f.typ == "int32" || f.typ == "int64" }
