package style

import (
	"slices"
	"strings"
	"testing"
)

// rule says what the packages under dir may import. The first rule that fits a
// package decides.
type rule struct {
	dir   string   // "checksum", or "internal/*" for what is below
	ours  []string // packages of this module; a trailing * stands for any rest
	never []string // packages of others, likewise
}

// Pure packages turn values into values: no files, no network, no environment.
var impure = []string{"os", "os/*", "io/fs", "syscall", "net", "net/*", "log", "log/*", "path/filepath", "github.com/spf13/*"}

// Leaves of internal that are pure and may be used everywhere.
var leaves = []string{"/internal/quantity", "/internal/sniff", "/internal/termtext", "/internal/words", "/internal/secret", "/internal/allocresp", "/internal/fastsum", "/internal/jsonfault", "/internal/oldjson", "/internal/kubepod"}

var rules = []rule{
	{dir: "checksum", never: impure},
	{dir: "internal/roundtrip", never: impure},
	{dir: "internal/chain", ours: []string{"/checksum", "/internal/roundtrip"}, never: impure},
	{dir: "internal/statefile", ours: []string{"/checksum", "/internal/chain", "/internal/jsonfault"}, never: impure},
	{dir: "migrate", ours: []string{"/internal/chain"}, never: impure},
	{dir: "filestore", never: []string{"net", "net/*", "log", "github.com/spf13/*", "encoding/json"}},
	{dir: "checkpoint", ours: []string{"/checksum", "/filestore", "/migrate", "/internal/chain", "/internal/roundtrip", "/internal/statefile"}, never: []string{"net", "net/*", "log", "github.com/spf13/*"}},
	{dir: "internal/kubelet/release", never: impure},
	{dir: "internal/kubelet/finding", never: impure},
	{dir: "internal/kubelet/format", ours: append([]string{"/checksum", "/internal/kubelet/release", "/internal/kubelet/finding"}, leaves...), never: impure},
	{dir: "internal/kubelet/undo", ours: []string{"/internal/kubelet/diagnosis", "/internal/kubelet/finding", "/internal/kubelet/format", "/internal/kubelet/jsontree"}, never: impure},
	{dir: "internal/kubelet/diagnosis", ours: append([]string{"/checksum", "/internal/kubelet/jsontree", "/internal/kubelet/paste", "/internal/kubelet/sumsearch"}, leaves...), never: impure},
	{dir: "internal/node/config", ours: []string{"/internal/words", "/internal/kubelet/release", "/checkpoint/kubelet", "/internal/oldjson", "/internal/quantity"}, never: []string{"os", "os/*", "io/fs", "syscall", "net", "log", "log/*", "path/filepath", "github.com/spf13/cobra"}},
	{dir: "internal/node/systemd", never: impure},
	{dir: "internal/node/shell", ours: []string{"/internal/node/systemd"}, never: impure},
	{dir: "internal/node/launch", ours: []string{"/checkpoint/kubelet", "/internal/node", "/internal/node/config", "/internal/node/gap", "/internal/node/shell", "/internal/node/systemd"}, never: impure},
	{dir: "internal/node/gap", never: []string{"os", "os/*", "net", "syscall"}},
	{dir: "internal/node/redact", ours: []string{"/checkpoint/kubelet", "/internal/kubepod", "/internal/node/config"}, never: impure},
	{dir: "internal/node/repair", ours: []string{"/filestore", "/checkpoint/kubelet", "/internal/*"}, never: []string{"net", "net/*", "log", "github.com/spf13/*"}},
	{dir: "internal/node/host", ours: []string{"/filestore", "/checkpoint/kubelet", "/internal/*"}, never: []string{"net", "net/*", "log", "os/exec", "github.com/spf13/*"}},
	// A kind of file knows no other.
	{dir: "internal/kubelet/*", ours: append([]string{"/checksum", "/internal/kubelet/release", "/internal/kubelet/finding", "/internal/kubelet/format"}, leaves...), never: impure},
	{dir: "checkpoint/kubelet", ours: append([]string{"/checksum", "/migrate", "/internal/kubelet/*"}, leaves...), never: impure},
	{dir: "checkpoint/kubelet/preflight", ours: append([]string{"/checkpoint/kubelet", "/internal/kubelet/finding", "/internal/node", "/internal/node/*"}, leaves...), never: []string{"os", "os/*", "net", "net/*", "log", "github.com/spf13/*"}},
	{dir: "checkpoint/checkpointtest", ours: []string{"/checksum", "/filestore", "/migrate", "/checkpoint", "/internal/crashfs", "/internal/faultfs"}, never: []string{"net", "net/*", "log"}},
	{dir: "cmd/ckpt/page", ours: []string{"/internal/termtext", "/internal/words"}, never: impure},
	{dir: "cmd/ckpt/report", ours: append([]string{"/checkpoint/kubelet", "/cmd/ckpt/page", "/internal/node/holdings", "/internal/statefile", "/internal/dradriver", "/internal/kubelet/diagnosis", "/internal/kubelet/finding", "/internal/node", "/internal/node/admission", "/internal/node/assess", "/internal/node/gap", "/internal/node/preflight", "/internal/node/remedy"}, leaves...), never: impure},
	{dir: "cmd/ckpt/command", ours: []string{"*"}, never: []string{"net", "net/*", "log", "github.com/spf13/afero"}},
	{dir: "cmd/ckpt/manual", ours: []string{"/cmd/ckpt/command"}},
	{dir: "cmd/ckpt", ours: []string{"/cmd/ckpt/command"}},
	{dir: "internal/input", ours: leaves, never: []string{"net", "net/*", "log", "log/*", "github.com/spf13/*"}},
	{dir: "internal/oracle/*", ours: []string{"/checkpoint/kubelet", "/internal/*"}, never: []string{"net", "net/*", "github.com/spf13/*"}},
	{dir: "internal/sysfs", ours: []string{"/internal/node/preflight"}, never: []string{"net", "net/*", "log", "github.com/spf13/*"}},
	{dir: "internal/rewrite", ours: []string{"/filestore", "/internal/input", "/checkpoint/kubelet"}, never: []string{"net", "net/*", "log", "github.com/spf13/*"}},
	// Test file systems may know what they test, never the command.
	{dir: "internal/*", ours: []string{"/checksum", "/filestore", "/internal/*"}, never: []string{"github.com/spf13/cobra"}},
}

// nodeLayers are the pure packages between the reader and the output, the lowest first. Each may
// import those before it, and what checks single files.
var nodeLayers = []string{
	"/internal/node/running",
	"/internal/node/holdings",
	"/internal/node/preflight",
	"/internal/node/admission",
	"/internal/node/remedy",
	"/internal/node",
	"/internal/node/assess",
}

var belowNodeLayers = []string{"/checksum", "/checkpoint/kubelet", "/internal/kubelet/finding", "/internal/kubelet/paste", "/internal/kubelet/release",
	"/internal/kubelet/allocation", "/internal/kubelet/diagnosis", "/internal/kubepod", "/internal/dradriver", "/internal/node/config", "/internal/node/gap"}

// match reports whether name is pattern, or begins as it does before its *.
func match(pattern, name string) bool {
	prefix, open := strings.CutSuffix(pattern, "*")
	return name == pattern || open && strings.HasPrefix(name, prefix)
}

func (r rule) allows(path string) bool {
	fits := func(pattern string) bool { return match(pattern, path) }
	if strings.HasPrefix(path, "/") {
		return slices.ContainsFunc(r.ours, fits)
	}
	return !slices.ContainsFunc(r.never, fits)
}

func ruleFor(dir string) (rule, bool) {
	if i := slices.Index(nodeLayers, "/"+dir); i >= 0 {
		return rule{dir: dir, ours: slices.Concat(nodeLayers[:i], belowNodeLayers, leaves), never: impure}, true
	}
	i := slices.IndexFunc(rules, func(r rule) bool { return match(r.dir, dir) })
	if i < 0 {
		return rule{}, false
	}
	return rules[i], true
}

// Imports point one way, so that each package can be read and used alone.
func TestImports(t *testing.T) {
	for _, f := range sources(t) {
		if f.test {
			continue
		}
		r, ok := ruleFor(f.dir)
		if !ok {
			t.Errorf("%s: no rule says what package %q may import", f.path, f.dir)
			continue
		}
		for _, path := range f.imports() {
			if !r.allows(path) {
				t.Errorf("%s imports %q, which %q may not", f.path, path, r.dir)
			}
		}
	}
}

func TestRulesRefuse(t *testing.T) {
	tests := []struct{ dir, path string }{
		{"checksum", "/migrate"},
		{"checksum", "os"},
		{"checkpoint/kubelet", "/filestore"},
		{"checkpoint/kubelet", "github.com/spf13/afero"},
		{"checkpoint/kubelet", "/internal/input"},
		{"cmd/ckpt/report", "/checkpoint"},
		{"cmd/ckpt/command", "net/http"},
		{"filestore", "/checksum"},
		{"internal/node/assess", "/internal/node/host"},
		{"internal/node/preflight", "/internal/node/remedy"},
		{"internal/kubelet/format", "/internal/node"},
	}
	for _, tt := range tests {
		if r, ok := ruleFor(tt.dir); !ok || r.allows(tt.path) {
			t.Errorf("%q may import %q", tt.dir, tt.path)
		}
	}
}
