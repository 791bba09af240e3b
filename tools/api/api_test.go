package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"strings"
	"testing"
)

const source = `package inner
type State struct { Rows []Row; cache Cache }
type Row struct { Size int }
type Cache struct { Hits int }
func (*State) List() {}
---
package public
import "` + module + `internal/inner"
// State has Rows.
type State = inner.State
func Read(name string) {}`

type packageSet map[string]*types.Package

func (s packageSet) Import(path string) (*types.Package, error) { return s[path], nil }

// compile returns both packages of a source, and the syntax of the public one.
func compile(t *testing.T, text string) (all packageSet, file *ast.File) {
	all, fset := packageSet{}, token.NewFileSet()
	inner := regexp.MustCompile(`import "(.*)"`).FindStringSubmatch(text)[1]
	for i, path := range []string{inner, module + "public"} {
		var err error
		if file, err = parser.ParseFile(fset, path, strings.Split(text, "---")[i], parser.ParseComments); err != nil {
			t.Fatal(err)
		}
		if all[path], err = (&types.Config{Importer: all}).Check(path, fset, []*ast.File{file}, nil); err != nil {
			t.Fatal(err)
		}
	}
	return all, file
}

func TestBreaks(t *testing.T) {
	old, _ := compile(t, source)
	for _, c := range []struct{ from, to, want string }{
		{"Size int", "Size, Free int", ""},
		{"Hits int", "", ""},
		{"name string", "", "Read: changed"},
		{"List", "All", "List: removed"},
		{"Size int", "Size uint", "Row.Size: changed"},
	} {
		now, _ := compile(t, strings.Replace(source, c.from, c.to, 1))
		got := strings.Join(breaks(old[module+"public"], now), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%q becomes %q: found %q, want %q", c.from, c.to, got, c.want)
		}
	}
}

func TestMovedType(t *testing.T) {
	old, _ := compile(t, source)
	moved := strings.Replace(source, "internal/inner", "internal/group/inner", 1)
	now, _ := compile(t, moved)
	if got := breaks(old[module+"public"], now); len(got) > 0 {
		t.Errorf("after a move: found %q, want nothing", got)
	}
	now, _ = compile(t, strings.Replace(moved, "Size int", "", 1))
	if got := breaks(old[module+"public"], now); len(got) != 1 || !strings.Contains(got[0], "Row.Size: removed") {
		t.Errorf("after a move that loses a field: found %q, want that field", got)
	}
}

func TestUndocumented(t *testing.T) {
	all, file := compile(t, source)
	if got := undocumented(all[module+"public"], []*ast.File{file}); len(got) != 1 || !strings.HasSuffix(got[0], " List") {
		t.Errorf("found %q, want only List", got)
	}
}
