package config

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// Content is what the value of a flag or field holds. Package redact keeps a value only if it fits that.
type Content int

const (
	// Foreign is the content of a flag or field that no known release has.
	Foreign Content = iota
	// FreeText may be anything, and no answer depends on more than its syntax.
	FreeText
	// Settings are names and numbers: one, or a map or list of them.
	Settings
	// Path is a file, directory or socket that ckpt follows.
	Path
	// HostName is the name of the node.
	HostName
	// Subfields are more fields, or a list of objects that have them.
	Subfields
)

// The paths that ckpt follows.
var (
	pathFlags  = []string{"config", "config-dir", "root-dir", "container-runtime-endpoint", "pod-manifest-path"}
	pathFields = []string{"containerRuntimeEndpoint", "staticPodPath"}
)

// textKinds are the kinds of flags whose values contain free text.
var textKinds = []string{"string", "list", "headers", "taints", "vmodule"}

// Content returns what the flag's value holds.
func (f Flag) Content() Content {
	switch row := f.tableRow(); {
	case row.name == "":
		return Foreign
	case slices.Contains(pathFlags, row.name):
		return Path
	case row.name == "hostname-override":
		return HostName
	case slices.Contains(textKinds, row.kind) && fieldContents()[strings.ToLower(row.field)] != Settings:
		return FreeText
	}
	return Settings
}

// IsTyped reports whether the flag takes one value that is no text, such as a number or an address, and has a valid one.
func (f Flag) IsTyped() bool {
	row := f.tableRow()
	isScalar := slices.Contains([]string{"int", "int32", "int64", "quantity", "duration", "go-duration", "ip", "version"}, row.kind)
	return isScalar && (&flagValue{flagRow: row, values: map[string]any{}}).Set(f.Value) == nil
}

// FieldContent returns what a field such as "logging.format" holds. Case does not matter, as in a drop-in.
func FieldContent(path string) Content { return fieldContents()[strings.ToLower(path)] }

var fieldContents = sync.OnceValue(func() map[string]Content {
	simulated := map[string]bool{"apiVersion": true, "kind": true}
	for f := range reflect.TypeFor[Config]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		simulated[name] = true
	}
	contents := map[string]Content{}
	for _, f := range fieldTable() {
		basic, _, _ := strings.Cut(f.goType, ":")
		top, _, _ := strings.Cut(f.path, ".")
		content := Settings
		switch {
		case goTypes[basic] == nil:
			content = Subfields
		case slices.Contains(pathFields, f.path):
			content = Path
		case (basic == "string" || strings.HasSuffix(basic, "[]string")) && !simulated[top]:
			content = FreeText
		}
		contents[strings.ToLower(f.path)] = content
	}
	return contents
})

// Vocabulary returns the names of all flags, fields and feature gates, and the words that their values and YAML are known to have.
func Vocabulary() (names []string) {
	for _, row := range flagTable() {
		names = append(names, row.name)
	}
	for _, f := range fieldTable() {
		names = append(names, f.path)
	}
	for gate := range gateTable() {
		names = append(names, gate)
	}
	return append(names, apiVersion, kind, "v1alpha1 k3s k0s rke2 unix npipe systemd cgroupfs", strings.Join(taintEffects, " "),
		"none static BestEffort best-effort restricted single-numa-node container pod hugepages",
		"true false null yes no y n on off str int float bool map seq binary")
}

// ToJSON returns a document as JSON, within this package's limits. hasDuplicates reports whether YAML has keys twice, which
// the JSON no longer shows.
func ToJSON(blob []byte) (doc json.RawMessage, hasDuplicates bool, err error) {
	doc, err = toJSON(blob)
	return doc, err == nil && (&File{Bytes: blob}).duplicateKeyErrors() != nil, err
}
