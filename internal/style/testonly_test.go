package style

import (
	"slices"
	"strings"
	"testing"
)

// These packages kill processes, mount disks or read test settings.
var testOnly = []string{"doctest", "effort", "oracle", "powercut", "style", "testchild"}

func isTestOnly(path string) bool {
	return slices.ContainsFunc(testOnly, func(name string) bool { return strings.HasPrefix(path+"/", "/internal/"+name+"/") })
}

func TestProductImportsNoTestPackage(t *testing.T) {
	for _, f := range sources(t) {
		for _, path := range f.imports() {
			if isTestOnly(path) && !f.test && !isTestOnly("/"+f.dir) {
				t.Errorf("%s imports %q, which is for tests only", f.path, path)
			}
		}
	}
}
