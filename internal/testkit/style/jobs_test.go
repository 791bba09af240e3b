package style

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const assessDir = "internal/node/assess"

// jobs are the parts of package assess, the lowest first. The name of each file begins with one.
var jobs = []string{"doc", "phrases", "scenario", "action", "check", "search", "answer", "result"}

func jobOf(file string) int {
	return slices.IndexFunc(jobs, func(job string) bool { return strings.HasPrefix(path.Base(file), job) })
}

// A job uses no name of a later one, and a type has all its methods in its own job.
func TestJobsOfAssess(t *testing.T) {
	fset := token.NewFileSet()
	var files []*ast.File
	for _, f := range sources(t) {
		if f.dir != assessDir || f.test {
			continue
		}
		if jobOf(f.path) < 0 {
			t.Fatalf("the name of %s begins with none of %v", f.path, jobs)
		}
		tree, err := parser.ParseFile(fset, filepath.Join(root, f.path), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, tree)
	}
	// Without an importer the package has errors, but its own names are resolved.
	info := types.Info{Uses: map[*ast.Ident]types.Object{}}
	pkg, _ := (&types.Config{Error: func(error) {}}).Check(assessDir, fset, files, &info)
	if pkg.Scope().Lookup("Scenario") == nil {
		t.Fatalf("%s was not understood", assessDir)
	}
	jobAt := func(pos token.Pos) int { return jobOf(filepath.ToSlash(fset.Position(pos).Filename)) }
	for use, object := range info.Uses {
		if object.Pkg() == pkg && jobAt(object.Pos()) > jobAt(use.Pos()) {
			t.Errorf("%s uses %s of the later job %s", fset.Position(use.Pos()), use.Name, jobs[jobAt(object.Pos())])
		}
	}
	for _, name := range pkg.Scope().Names() {
		declared, isType := pkg.Scope().Lookup(name).(*types.TypeName)
		if !isType {
			continue
		}
		named := types.Unalias(declared.Type()).(*types.Named)
		for m := range named.Methods() {
			if jobAt(m.Pos()) != jobAt(declared.Pos()) {
				t.Errorf("%s: method %s is outside the job of its type %s", fset.Position(m.Pos()), m.Name(), name)
			}
		}
	}
}
