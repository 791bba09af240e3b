package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
)

// undocumented returns the fields and methods that the comment of an alias of an internal
// type does not name. Of such a type, go doc shows nothing but that comment.
func undocumented(p *types.Package, files []*ast.File) (found []string) {
	for _, file := range files {
		for _, decl := range file.Decls {
			group, ok := decl.(*ast.GenDecl)
			if !ok || group.Tok != token.TYPE {
				continue
			}
			for _, spec := range group.Specs {
				spec := spec.(*ast.TypeSpec)
				comment := cmp.Or(spec.Doc, group.Doc).Text()
				for _, m := range hiddenMembers(p.Scope().Lookup(spec.Name.Name)) {
					if m.Exported() && !regexp.MustCompile(`\b`+m.Name()+`\b`).MatchString(comment) {
						found = append(found, fmt.Sprintf("%s: the comment of %s does not name %s", p.Path(), spec.Name, m.Name()))
					}
				}
			}
		}
	}
	return found
}

func hiddenMembers(alias types.Object) (members []types.Object) {
	named, ok := types.Unalias(alias.Type()).(*types.Named)
	if !ok || !alias.Exported() || !isInternal(named.Obj().Pkg()) {
		return nil
	}
	if s, ok := named.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			members = append(members, f)
		}
	}
	for m := range named.Methods() {
		members = append(members, m)
	}
	return members
}
