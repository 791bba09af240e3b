package config

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// Content classifies the value of a flag or field, such as a path or free text. Package secret decides by it which
// values are safe to keep.
type Content int

const (
	// Foreign is the content of a flag or field that no known release has.
	Foreign Content = iota
	// FreeText can be any text, including a secret. ckpt's answers depend on at most its syntax.
	FreeText
	// Settings is a name or a number, or a map or list of them.
	Settings
	// Scalar is one number, quantity, duration or boolean.
	Scalar
	// Path is a file, directory or socket that ckpt follows or validates.
	Path
	// AbsolutePath is a file that ckpt follows only if its path is absolute. Any other value is free text.
	AbsolutePath
	// HostName is the name of the node.
	HostName
	// Subfields are more fields, or a list of objects that have them.
	Subfields
)

// The paths that ckpt follows or validates.
var (
	pathFlags = []string{"config", "config-dir", "root-dir", "container-runtime-endpoint", "pod-manifest-path",
		"kube-reserved-cgroup", "system-reserved-cgroup"}
	pathFields = []string{"containerRuntimeEndpoint", "podLogsDir", "staticPodPath", "kubeReservedCgroup", "systemReservedCgroup"}
)

// textKinds are the kinds of flags whose values contain free text.
var textKinds = []string{"string", "labels", "list", "headers", "vmodule"}

// The kinds of flags, and the types of fields, whose content is Scalar.
var (
	scalarKinds = []string{"bool", "int", "int32", "int64", "quantity", "duration", "go-duration"}
	scalarTypes = []string{"bool", "int32", "int64", "uint32", "float64", "resource.QuantityValue", "v1.Duration"}
)

// Content returns what sort of value the flag takes, such as a path or free text. That decides whether the value may be
// a secret.
func (f Flag) Content() Content {
	row := f.tableRow()
	fieldContent := FieldContent(row.field) // of the field that the flag sets; it can be more exact than the flag's kind
	switch {
	case row.name == "": // no known release has the flag
		return Foreign
	case slices.Contains(pathFlags, row.name):
		return Path
	case fieldContent == AbsolutePath:
		return AbsolutePath
	case row.name == "hostname-override":
		return HostName
	case slices.Contains(scalarKinds, row.kind), fieldContent == Scalar:
		return Scalar
	case slices.Contains(textKinds, row.kind) && fieldContent != Settings:
		return FreeText
	}
	return Settings
}

// IsTyped reports whether the flag has a valid value of a fixed syntax, such as a number, a boolean, an IP address or a
// version. It is false for a flag that takes free text, a list or a map.
func (f Flag) IsTyped() bool {
	row := f.tableRow()
	isSingle := slices.Contains(scalarKinds, row.kind) || row.kind == "ip" || row.kind == "version"
	return isSingle && f.Parses()
}

// Parses reports whether the flag's value has the syntax that the kubelet demands.
func (f Flag) Parses() bool {
	parser := flagValue{row: f.tableRow(), values: map[string]any{}}
	return parser.Set(f.Value) == nil
}

// IsInvalidName reports whether path is the key or the value of a taint in registerWithTaints, and text is not a valid name for
// it. It returns false for all other fields.
func IsInvalidName(path, text string) bool {
	switch strings.ToLower(path) {
	case "registerwithtaints.key":
		return !IsQualifiedName(text)
	case "registerwithtaints.value":
		return text != "" && !labelWord.MatchString(text)
	}
	return false
}

// FieldContent returns what sort of value a field such as "logging.format" takes. Case does not matter, as in a
// drop-in.
func FieldContent(path string) Content { return fieldContents()[strings.ToLower(path)] }

// fieldContents has the Content of each field, by its path in lower case. A text field is FreeText unless ckpt simulates it, or
// the rules list its valid values.
var fieldContents = sync.OnceValue(func() map[string]Content {
	simulated := map[string]bool{"apiVersion": true, "kind": true}
	for _, f := range jsonfields.Of(reflect.TypeFor[Config]()) {
		simulated[f.Name] = true
	}
	contents, valid := map[string]Content{}, validValues()
	for _, f := range fieldTable() {
		basic, _, _ := strings.Cut(f.kind, ":")
		top, _, _ := strings.Cut(f.name, ".")
		content := Settings
		switch {
		case goTypes[basic] == nil:
			content = Subfields
		case slices.Contains(pathFields, f.name):
			content = Path
		case f.name == clientCAFile:
			content = AbsolutePath
		case slices.Contains(scalarTypes, basic), f.name == "containerLogMaxSize", f.name == "showHiddenMetricsForVersion":
			content = Scalar
		case (basic == "string" || strings.HasSuffix(basic, "[]string")) && !simulated[top] && valid[f.name] == nil:
			content = FreeText
		}
		contents[strings.ToLower(f.name)] = content
	}
	return contents
})

// Vocabulary returns texts whose words are known not to be secret in a kubelet's configuration: the names of all flags,
// fields and feature gates, common values, and YAML's keywords. An element may have several words.
func Vocabulary() (names []string) {
	names = slices.Concat(flagTable().names(), fieldTable().names())
	for _, values := range validValues() {
		names = append(names, values...)
	}
	for gate := range gateTable() {
		names = append(names, gate)
	}
	return append(names, apiVersion, kind, "v1alpha1 k3s k0s rke2 unix npipe systemd cgroupfs", strings.Join(taintEffects, " "),
		"static BestEffort hugepages",
		"true false null yes no y n on off str int float bool map seq binary")
}

// ToJSON converts a YAML or JSON document to JSON. It fails for one that is malformed, or too large to convert.
// hasDuplicates reports whether the YAML has a key twice, which the JSON no longer shows.
func ToJSON(blob []byte) (doc json.RawMessage, hasDuplicates bool, err error) {
	doc, err = toJSON(blob)
	if err != nil {
		return doc, false, err
	}
	file := File{Bytes: blob}
	return doc, file.duplicateKeyErrors() != nil, nil
}
