package style

import (
	"go/ast"
	"testing"
)

// maxMethods is how many methods a type may declare. A type with more has several jobs, and should be split.
const maxMethods = 60

// largeTypes are the exceptions, with their number of methods. Each follows one procedure of the kubelet. The numbers
// may only go down.
var largeTypes = map[string]int{
	"internal/node/admission.Kubelet": 74,
	"internal/node/startup.start":     61,
}

func TestNumberOfMethods(t *testing.T) {
	methods := methodsByType(t)
	for name, declared := range methods {
		if _, isException := largeTypes[name]; !isException && len(declared) > maxMethods {
			t.Errorf("%s has %d methods, want at most %d", name, len(declared), maxMethods)
		}
	}
	for name, allowed := range largeTypes {
		switch count := len(methods[name]); {
		case count > allowed:
			t.Errorf("%s has %d methods, want at most %d", name, count, allowed)
		case count <= maxMethods:
			t.Errorf("%s has only %d methods; remove it from largeTypes", name, count)
		case count < allowed:
			t.Errorf("%s has only %d methods; lower its number in largeTypes", name, count)
		}
	}
}

// methodsByType returns the names of the methods that each type declares outside tests. The keys have the form
// DIRECTORY.TYPE. A method that is written once for each operating system counts once.
func methodsByType(t *testing.T) map[string]map[string]bool {
	methods := map[string]map[string]bool{}
	for _, f := range sources(t) {
		if f.test {
			continue
		}
		for _, decl := range f.ast.Decls {
			method, isFunc := decl.(*ast.FuncDecl)
			if !isFunc || method.Recv == nil {
				continue
			}
			name := f.dir + "." + receiverType(method)
			if methods[name] == nil {
				methods[name] = map[string]bool{}
			}
			methods[name][method.Name.Name] = true
		}
	}
	return methods
}

// receiverType returns the name of a method's type, such as T for the receiver *T[K].
func receiverType(method *ast.FuncDecl) string {
	for n := range ast.Preorder(method.Recv.List[0].Type) {
		if name, isName := n.(*ast.Ident); isName {
			return name.Name
		}
	}
	return ""
}
