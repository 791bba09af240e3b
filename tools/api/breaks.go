package main

import (
	"fmt"
	"go/types"
	"maps"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// breaks returns the changes that can break a program written against old.
func breaks(old *types.Package, now map[string]*types.Package) []string {
	current := now[old.Path()]
	if current == nil {
		return []string{old.Path() + ": package removed"}
	}
	found := incompatible(old, current)
	var moves []string
	before, after := reachOf(old), reachOf(current)
	// apidiff compares a type of another package by name only, so it has to be asked about
	// each internal type that old hands out.
	for t := range before {
		if !isInternal(t.Pkg()) {
			continue
		}
		home := homeOf(t, before, after)
		if home == nil {
			found = append(found, fmt.Sprintf("%s: %s: removed", t.Pkg().Path(), t.Name()))
			continue
		}
		moves = append(moves, t.Pkg().Path()+"."+t.Name(), home.Path()+"."+t.Name())
		found = append(found, slices.DeleteFunc(incompatible(t.Pkg(), home), func(change string) bool {
			words := strings.FieldsFunc(strings.TrimPrefix(change, t.Pkg().Path()), func(r rune) bool { return strings.ContainsRune(" :.(*)[", r) })
			return words[0] != t.Name()
		})...)
	}
	// Importers cannot see that an internal type has moved, but apidiff reports it.
	afterMoves := strings.NewReplacer(moves...)
	found = slices.DeleteFunc(found, func(change string) bool {
		_, both, _ := strings.Cut(change, ": changed from ")
		was, is, changed := strings.Cut(both, " to ")
		return changed && afterMoves.Replace(was) == is
	})
	slices.Sort(found)
	return found
}

// homeOf returns the package that has an old internal type now: the same, or else the only
// one that has gained a type of that name.
func homeOf(old *types.TypeName, before, after reach) *types.Package {
	homes := after.internalHomes(old.Name())
	if same := homes[old.Pkg().Path()]; same != nil {
		return same
	}
	for path := range before.internalHomes(old.Name()) {
		delete(homes, path)
	}
	others := slices.Collect(maps.Values(homes))
	if len(others) != 1 {
		return nil
	}
	return others[0]
}

func incompatible(old, current *types.Package) (found []string) {
	for _, c := range apidiff.Changes(old, current).Changes {
		if !c.Compatible {
			found = append(found, old.Path()+": "+c.Message)
		}
	}
	return found
}

func reachOf(p *types.Package) reach {
	reached := reach{}
	for _, name := range p.Scope().Names() {
		reached.object(p.Scope().Lookup(name))
	}
	return reached
}

// reach collects the named types that exported names lead to.
type reach map[*types.TypeName]bool

// internalHomes are the internal packages with a type of this name, by their paths.
func (r reach) internalHomes(name string) map[string]*types.Package {
	homes := map[string]*types.Package{}
	for t := range r {
		if t.Name() == name && isInternal(t.Pkg()) {
			homes[t.Pkg().Path()] = t.Pkg()
		}
	}
	return homes
}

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
