package style

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"testing"
)

// denseFault says why a piece of syntax packs two ideas into one statement, or is empty.
func denseFault(n ast.Node) string {
	var header ast.Stmt
	switch n := n.(type) {
	case *ast.IfStmt:
		header = n.Init
	case *ast.SwitchStmt:
		header = n.Init
	case *ast.BinaryExpr:
		if n.Op == token.LOR && (isAnd(n.X) || isAnd(n.Y)) {
			return "&& and || are mixed without parentheses"
		}
	}
	if header != nil && !isPlainHeader(header) {
		return "the header hides a side effect"
	}
	return ""
}

func isAnd(e ast.Expr) bool {
	binary, ok := e.(*ast.BinaryExpr)
	return ok && binary.Op == token.LAND
}

// isPlainHeader reports whether a statement only declares variables, or assigns err or ok.
func isPlainHeader(s ast.Stmt) bool {
	assign, ok := s.(*ast.AssignStmt)
	if !ok {
		return false
	}
	isOther := func(e ast.Expr) bool {
		id, ok := e.(*ast.Ident)
		return !ok || !slices.Contains([]string{"err", "ok", "_"}, id.Name)
	}
	return assign.Tok == token.DEFINE || !slices.ContainsFunc(assign.Lhs, isOther)
}

func TestOneIdeaPerStatement(t *testing.T) {
	ruleOfTaste(t)
	for _, f := range sources(t) {
		if f.test {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if fault := denseFault(n); fault != "" {
				t.Errorf("%s: %s", f.at(n.Pos()), fault)
			}
			return true
		})
	}
}

func TestDenseFault(t *testing.T) {
	for statement, want := range map[string]bool{
		"if x = f(); x {}": true, "switch n++; {}": true, "_ = a || b && c": true,
		"if x := f(); x {}": false, "if _, err = f(); err != nil {}": false, "_ = a || (b && c)": false,
	} {
		tree, err := parser.ParseExpr("func() { " + statement + " }")
		if err != nil {
			t.Fatal(err)
		}
		got := false
		for n := range ast.Preorder(tree) {
			got = got || denseFault(n) != ""
		}
		if got != want {
			t.Errorf("%s: dense is %t, want %t", statement, got, want)
		}
	}
}
