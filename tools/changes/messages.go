package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

const messagesFile = "../internal/kubelet/kubepod/messages.txt"

// writeMessages renews the table of what a list of pods consists of in protobuf. What stands
// above the table stays.
func (c *code) writeMessages() error {
	text, err := os.ReadFile(messagesFile)
	if err != nil {
		return err
	}
	head, _, _ := strings.Cut(string(text), "\n\n")
	return os.WriteFile(messagesFile, []byte(head+"\n\n"+c.messages(message{"k8s.io/api/core/v1", "PodList"})), 0o644)
}

// message is a Go type that is a message in protobuf.
type message struct{ path, name string }

// messages returns the rows for a message and all that are in it.
func (c *code) messages(of message) string {
	var rows strings.Builder
	all := []message{of}
	for i := 0; i < len(all); i++ {
		m := all[i]
		fmt.Fprintln(&rows, m.name)
		if m.name == "Quantity" { // in protobuf it is a string, not its fields
			fmt.Fprintln(&rows, "\t1 String_ amount -")
			continue
		}
		t, file := c.declared(m.path, m.name)
		for _, f := range t.Type.(*ast.StructType).Fields.List {
			if f.Tag == nil {
				continue
			}
			tag, _ := strconv.Unquote(f.Tag.Value)
			wire := strings.Split(reflect.StructTag(tag).Get("protobuf"), ",")
			json, _, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
			if len(wire) < 2 || json == "-" {
				continue
			}
			field := name(f.Type)
			if len(f.Names) > 0 {
				field = f.Names[0].Name
			}
			fmt.Fprintf(&rows, "\t%s %s %s", wire[1], field, c.inMessage(f.Type, m.path, file, &all))
			if json != strings.ToLower(field[:1])+field[1:] {
				fmt.Fprint(&rows, " ", cmp.Or(json, "-"))
			}
			fmt.Fprintln(&rows)
		}
	}
	return rows.String()
}

// inMessage returns the type of a field as the table has it. If that is a message, it is added
// to all.
func (c *code) inMessage(e ast.Expr, path string, file *ast.File, all *[]message) string {
	switch t := e.(type) {
	case *ast.StarExpr:
		return "*" + c.inMessage(t.X, path, file, all)
	case *ast.ArrayType:
		return "[]" + c.inMessage(t.Elt, path, file, all)
	case *ast.MapType:
		return "map:" + c.inMessage(t.Value, path, file, all)
	}
	_, path, name := c.typeOf(e, path, file)
	if name == "Time" || name == "MicroTime" {
		name = "Timestamp"
	}
	t, file := c.declared(path, name)
	if t == nil { // such as string
		return name
	}
	if _, is := t.Type.(*ast.StructType); !is {
		return c.inMessage(t.Type, path, file, all)
	}
	if m := (message{path, name}); !slices.Contains(*all, m) {
		*all = append(*all, m)
	}
	return name
}
