package main

import (
	"go/ast"
	"slices"
	"strings"
)

// rejections returns the reasons that a kubelet puts in the status of a pod that it rejects. They have no facts
// beside their names.
func (c *code) rejections() map[string]string {
	reasons := map[string]string{}
	for path := range c.dirs {
		if !strings.HasPrefix(path, "k8s.io/kubernetes/pkg/kubelet") && path != "k8s.io/kubernetes/pkg/scheduler" {
			continue
		}
		for _, file := range c.files(path) {
			ast.Inspect(file, func(n ast.Node) bool {
				for _, e := range reasonsIn(n, path) {
					isVariable := name(e) == "reason" // whose values are found where they are assigned
					if reason := c.constant(e, path, file); reason != "" && !isVariable {
						reasons[reason] = ""
					}
				}
				return true
			})
		}
	}
	return reasons
}

// reasonFields are the types that carry a reason, with the field that has it.
var reasonFields = map[string]string{"PodAdmitResult": "Reason", "PredicateFailureError": "PredicateName", "AdmissionResult": "Name"}

// reasonsIn returns the expressions that a node of the package at path uses as reasons.
func reasonsIn(n ast.Node, path string) (reasons []ast.Expr) {
	switch n := n.(type) {
	case *ast.CompositeLit:
		field, carriesReason := reasonFields[name(n.Type)]
		for i, e := range n.Elts {
			kv, isKeyed := e.(*ast.KeyValueExpr)
			switch {
			case carriesReason && isKeyed && name(kv.Key) == field:
				reasons = append(reasons, kv.Value)
			case carriesReason && !isKeyed && i == 0:
				reasons = append(reasons, e)
			}
		}
	case *ast.CallExpr:
		if method, is := n.Fun.(*ast.SelectorExpr); is && method.Sel.Name == "rejectPod" && len(n.Args) > 1 {
			reasons = append(reasons, n.Args[len(n.Args)-2]) // the message comes last
		}
	case *ast.FuncDecl:
		// The errors of the resource managers name their reason with a method Type.
		namesReason := n.Name.Name == "Type" && strings.Contains(path, "/kubelet/cm")
		ast.Inspect(n, func(inner ast.Node) bool {
			if ret, is := inner.(*ast.ReturnStmt); is && namesReason {
				reasons = append(reasons, ret.Results...)
			}
			if set, is := inner.(*ast.AssignStmt); is && n.Name.Name == "Admit" && name(set.Lhs[0]) == "reason" {
				reasons = append(reasons, set.Rhs[0])
			}
			return true
		})
	}
	return reasons
}

// constant returns the value of a string constant in a file of the package at path; "" for any other expression.
func (c *code) constant(e ast.Expr, path string, file *ast.File) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		return text(e)
	case *ast.SelectorExpr:
		return c.constant(e.Sel, importPath(file, name(e.X)), nil)
	case *ast.Ident:
		for _, file := range c.files(path) {
			if value := constantIn(file, e.Name); value != nil {
				return c.constant(value, path, file)
			}
		}
	}
	return ""
}

// constantIn returns the value that a file gives to a name at its top level, or nil.
func constantIn(file *ast.File, name string) ast.Expr {
	for _, decl := range file.Decls {
		group, is := decl.(*ast.GenDecl)
		if !is {
			continue
		}
		for _, spec := range group.Specs {
			v, is := spec.(*ast.ValueSpec)
			if is && len(v.Values) == 1 && slices.ContainsFunc(v.Names, func(id *ast.Ident) bool { return id.Name == name }) {
				return v.Values[0]
			}
		}
	}
	return nil
}
