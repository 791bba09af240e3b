package main

import (
	"cmp"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// isOutputLayer reports whether p prints the command's answers. Its names stay, but the
// internal types in its signatures may change: no other program can make values of them.
func isOutputLayer(p *types.Package) bool {
	return p.Path() == module+"cmd/ckpt/report" || p.Path() == module+"cmd/ckpt/page"
}

// breaks returns the changes that can break a program written against old.
func breaks(old *types.Package, now map[string]*types.Package) []string {
	found := incompatible(old, now)
	if isOutputLayer(old) {
		return slices.DeleteFunc(found, func(change string) bool {
			was, _, _ := strings.Cut(change, " to ")
			return strings.Contains(was, "/internal/")
		})
	}
	// apidiff compares a type of another package by name only, so it has to be asked about
	// each internal type that old hands out.
	reached := reach{}
	for _, name := range old.Scope().Names() {
		reached.object(old.Scope().Lookup(name))
	}
	for t := range reached {
		if isInternal(t.Pkg()) {
			found = append(found, slices.DeleteFunc(incompatible(t.Pkg(), now), func(change string) bool {
				words := strings.FieldsFunc(strings.TrimPrefix(change, t.Pkg().Path()), func(r rune) bool { return strings.ContainsRune(" :.(*)[", r) })
				return words[0] != t.Name()
			})...)
		}
	}
	slices.Sort(found)
	return found
}

// moved are internal packages by the path that they had in the release. Importers cannot see such
// a move, but apidiff reports it.
var moved = map[string]string{module + "internal/chain": module + "internal/state/chain"}

func isMoveOnly(change string) bool {
	_, both, _ := strings.Cut(change, ": changed from ")
	was, is, found := strings.Cut(both, " to ")
	for from, to := range moved {
		was = strings.ReplaceAll(was, from+".", to+".")
	}
	return found && was == is
}

func incompatible(old *types.Package, now map[string]*types.Package) (found []string) {
	current := now[cmp.Or(moved[old.Path()], old.Path())]
	if current == nil {
		return []string{old.Path() + ": package removed"}
	}
	for _, c := range apidiff.Changes(old, current).Changes {
		if !c.Compatible && !isMoveOnly(c.Message) {
			found = append(found, old.Path()+": "+c.Message)
		}
	}
	return found
}

// reach collects the named types that exported names lead to.
type reach map[*types.TypeName]bool

func (r reach) object(o types.Object) {
	if v, ok := o.(*types.Var); o.Exported() || ok && v.Embedded() {
		r.visit(o.Type())
	}
}

func (r reach) visit(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		for arg := range t.TypeArgs().Types() {
			r.visit(arg)
		}
		if !r[t.Obj()] {
			r[t.Obj()] = true
			r.visit(t.Underlying())
			for m := range t.Methods() {
				r.object(m)
			}
		}
	case *types.Struct:
		for f := range t.Fields() {
			r.object(f)
		}
	case *types.Interface:
		for m := range t.Methods() {
			r.object(m)
		}
	case *types.Signature:
		r.visit(t.Params())
		r.visit(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			r.visit(v.Type())
		}
	case *types.Map:
		r.visit(t.Key())
		r.visit(t.Elem())
	case interface{ Elem() types.Type }:
		r.visit(t.Elem())
	}
}
