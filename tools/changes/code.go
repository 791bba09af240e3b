package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/tools/upstream"
)

// code is the source that a kubelet is built of.
type code struct {
	minor int
	dirs  map[string]string // of packages
	known map[string][]*ast.File
}

func read(cache, version string) (*code, error) {
	out, err := upstream.Go(cache, version, "list", "-deps", "-f", "{{.ImportPath}} {{.Dir}}", "k8s.io/kubernetes/cmd/kubelet")
	if err != nil {
		return nil, err
	}
	c := &code{dirs: map[string]string{}, known: map[string][]*ast.File{}}
	for line := range strings.Lines(string(out)) {
		path, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		c.dirs[path] = dir
	}
	c.minor, err = strconv.Atoi(strings.TrimPrefix(upstream.Minor(version), "1."))
	return c, err
}

// files are the parsed files of a package, without tests.
func (c *code) files(path string) []*ast.File {
	if files, known := c.known[path]; known {
		return files
	}
	names, _ := filepath.Glob(c.dirs[path] + "/*.go")
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		if f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution); err == nil {
			c.known[path] = append(c.known[path], f)
		}
	}
	return c.known[path]
}

// walk calls f with each node of a package.
func walk[N ast.Node](c *code, path string, f func(N)) {
	for _, file := range c.files(path) {
		ast.Inspect(file, func(n ast.Node) bool {
			if n, is := n.(N); is {
				f(n)
			}
			return true
		})
	}
}

// name is the last name of an expression: Beta of featuregate.Beta, X of T(p.X).
func name(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.CallExpr:
		if len(e.Args) > 0 {
			return name(e.Args[0])
		}
	}
	return ""
}

// text is a string literal, also one that a function is given.
func text(e ast.Expr) string {
	if call, is := e.(*ast.CallExpr); is && len(call.Args) > 0 {
		e = call.Args[0]
	}
	lit, _ := e.(*ast.BasicLit)
	if lit == nil {
		return ""
	}
	s, _ := strconv.Unquote(lit.Value)
	return s
}

// features are the packages that name feature gates; of those a kubelet has what it
// registers. Some do that in a package beside, which has to be linked, too.
func (c *code) features() (named, registered []string) {
	for path, dir := range c.dirs {
		if !strings.HasPrefix(path, "k8s.io/") || !strings.Contains(path, "feature") && !strings.HasSuffix(path, "/logs/api/v1") {
			continue
		}
		named = append(named, path)
		if _, err := os.Stat(dir + "/register"); err != nil || c.dirs[path+"/register"] != "" {
			registered = append(registered, path)
		}
	}
	return named, registered
}
