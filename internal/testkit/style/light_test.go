package style

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// ckpt runs at every check of a monitoring agent, so its start counts. These
// packages would cost more than the rest together, or have no place in a
// command that only reads.
var heavy = []string{"github.com/spf13/afero", "html/template", "testing"}

// go mod tidy puts the test dependencies of every imported package into a program's go.sum.
func TestLibrariesDoNotNeedApimachinery(t *testing.T) {
	ownDeps := goList(t, "-deps", "-f", "{{if and .Module .Module.Main}}{{.ImportPath}}{{end}}", "./checkpoint/checkpointtest")
	if !slices.Contains(ownDeps, module+"/migrate") {
		t.Fatalf("go list names %v, but not migrate", ownDeps)
	}
	for _, path := range goList(t, append([]string{"-deps", "-test"}, ownDeps...)...) {
		if isIn(path, "k8s.io/apimachinery") {
			t.Fatalf("one of %v, or its tests, needs %s; move such a test to internal/state/kubetypes", ownDeps, path)
		}
	}
}

func goList(t *testing.T, args ...string) []string {
	list := exec.Command("go", append([]string{"list"}, args...)...)
	list.Dir = root
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(out))
}

func TestCommandIsLight(t *testing.T) {
	deps := goList(t, "-deps", "./cmd/ckpt")
	if !slices.Contains(deps, module+"/checkpoint/kubelet") {
		t.Fatalf("go list names %d packages, not checkpoint/kubelet among them", len(deps))
	}
	for _, path := range heavy {
		if slices.Contains(deps, path) {
			t.Errorf("cmd/ckpt depends on %s", path)
		}
	}
}
