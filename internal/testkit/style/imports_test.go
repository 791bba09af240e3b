package style

import (
	"slices"
	"strings"
	"testing"
)

// groups are the parts of the module, the lowest first. A package may import those of its own
// group and of the groups before it. It belongs to the longest directory that contains it.
var groups = [][]string{
	{"checksum", "filestore", "internal/storemark", "internal/collections", "internal/quantity", "internal/recent", "internal/sorted", "internal/text"},
	{"internal/state", "migrate", "checkpoint"},
	{"internal/kubelet", "checkpoint/kubelet"},
	{"internal/node"},
	{"internal/host", "internal/judgement"},
	{"checkpoint/kubelet/preflight", "cmd"},
	{"internal/testkit", "checkpoint/checkpointtest"},
}

// Pure packages turn values into values. They import no package that touches the machine.
var pure = []string{
	"checksum", "migrate", "internal/collections", "internal/quantity", "internal/recent", "internal/sorted", "internal/text",
	"internal/state", "internal/kubelet", "checkpoint/kubelet", "internal/node", "internal/judgement",
	"internal/host/launch", "internal/host/shell", "internal/host/sniff", "internal/host/systemd",
	"cmd/ckpt/internal/page", "cmd/ckpt/internal/report", "cmd/ckpt/internal/output", "cmd/ckpt/internal/fileanswer",
}

var machineAccess = []string{"os", "syscall", "path/filepath", "golang.org/x/sys"}

// restricted are the packages that only a few directories may import.
var restricted = map[string][]string{
	"net":                        {"internal/host/unixgrpc"},
	"net/http":                   {"internal/host/unixgrpc"},
	"os/exec":                    {"internal/host/repair", "internal/testkit"},
	"log":                        nil,
	"log/slog":                   {"checkpoint", "filestore", "internal/state/chain"},
	"log/syslog":                 {"cmd/ckpt/command"},
	"github.com/spf13/afero":     {"internal/testkit", "checkpoint/checkpointtest"},
	"github.com/spf13/cobra":     {"cmd/ckpt/command", "cmd/ckpt/manual"},
	"github.com/spf13/cobra/doc": {"cmd/ckpt/manual"},

	// These kill processes, mount disks or read test settings, so checkpointtest must not use them.
	"/internal/testkit/effort":    {"internal/testkit"},
	"/internal/testkit/oracle":    {"internal/testkit"},
	"/internal/testkit/powercut":  {"internal/testkit"},
	"/internal/testkit/testchild": {"internal/testkit"},

	// Every other store validates its keys and takes its locks.
	"/internal/storemark": {"filestore", "internal/host/rewrite"},

	// A kind of file knows no other.
	"/internal/kubelet/allocation":    {"checkpoint/kubelet", "internal/node/inventory", "internal/testkit"},
	"/internal/kubelet/cpumanager":    {"checkpoint/kubelet", "internal/testkit"},
	"/internal/kubelet/devicemanager": {"checkpoint/kubelet", "internal/testkit"},
	"/internal/kubelet/dra":           {"checkpoint/kubelet", "internal/testkit"},
	"/internal/kubelet/memorymanager": {"checkpoint/kubelet", "internal/testkit"},
}

// standalone are the public packages that import nothing else of this module, apart from the marks in internal/storemark.
var standalone = []string{"checksum", "filestore"}

func isIn(path, dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }

func isInAny(path string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return isIn(path, dir) })
}

func isPure(dir string) bool { return isInAny(dir, pure) && dir != "checkpoint/kubelet/preflight" }

// groupOf returns the index of a directory's group, or -1.
func groupOf(dir string) int {
	group, longest := -1, 0
	for i, members := range groups {
		for _, member := range members {
			if isIn(dir, member) && len(member) > longest {
				group, longest = i, len(member)
			}
		}
	}
	return group
}

// importFault says why dir may not import path, or is empty. Paths of this module begin with a slash.
func importFault(dir, path string) string {
	importers, isRestricted := restricted[path]
	target, ours := strings.CutPrefix(path, "/")
	switch {
	case groupOf(dir) < 0:
		return "it is in no group"
	case isRestricted && !isInAny(dir, importers):
		return "that package is restricted"
	case !ours && isPure(dir) && isInAny(path, machineAccess):
		return "a pure package does not touch the machine"
	case !ours:
		return ""
	case slices.Contains(standalone, dir) && target != "internal/storemark":
		return "it stands alone"
	case groupOf(target) > groupOf(dir):
		return "that package is in a later group"
	case isPure(dir) && !isPure(target):
		return "that package touches the machine"
	}
	return ""
}

// Imports point one way, so that each package can be read and used alone.
func TestImports(t *testing.T) {
	for _, f := range sources(t) {
		if f.test {
			continue
		}
		for _, path := range f.imports() {
			if fault := importFault(f.dir, path); fault != "" {
				t.Errorf("%s may not import %q: %s", f.path, path, fault)
			}
		}
	}
}

func TestRulesRefuse(t *testing.T) {
	tests := []struct{ dir, path string }{
		{"checksum", "/migrate"},
		{"checksum", "os"},
		{"checkpoint/checkpointtest", "/internal/testkit/powercut"},
		{"checkpoint/kubelet", "/filestore"},
		{"checkpoint/kubelet", "github.com/spf13/afero"},
		{"checkpoint/kubelet", "/internal/host/input"},
		{"cmd/ckpt/internal/report", "/checkpoint"},
		{"cmd/ckpt/command", "net/http"},
		{"cmd/ckpt/command", "/internal/testkit/faultfs"},
		{"filestore", "/checksum"},
		{"internal/host/containerd", "/cmd/ckpt/internal/report"},
		{"internal/loose", "fmt"},
		{"internal/node/assess", "/internal/host"},
		{"internal/node/assess", "os"},
		{"internal/kubelet/dra", "/internal/kubelet/cpumanager"},
		{"internal/kubelet/format", "/internal/node"},
	}
	for _, tt := range tests {
		if importFault(tt.dir, tt.path) == "" {
			t.Errorf("%q may import %q, want it refused", tt.dir, tt.path)
		}
	}
}
