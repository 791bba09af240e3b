package config

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

// fieldText has a line for each field of staging/src/k8s.io/kubelet/config/v1beta1
// and of the types that it uses.
//
//go:embed fields.txt
var fieldText string

var fieldTable = tableOf(fieldText)

// fieldOf returns the row of a field, or of the map that name is a key of, such as "systemReserved.cpu"; zero if there
// is none.
func fieldOf(name string) row {
	parent, _, _ := strings.Cut(name, ".")
	return cmp.Or(fieldTable().find(name), fieldTable().find(parent))
}

// goTypes maps the type names in fields.txt to Go types. Any other type name is a struct whose fields have their own
// rows.
var goTypes = map[string]reflect.Type{
	"string":                  reflect.TypeFor[*string](),
	"bool":                    reflect.TypeFor[*bool](),
	"int32":                   reflect.TypeFor[*int32](),
	"int64":                   reflect.TypeFor[*int64](),
	"uint32":                  reflect.TypeFor[*uint32](),
	"float64":                 reflect.TypeFor[*float64](),
	"[]int32":                 reflect.TypeFor[[]int32](),
	"[]string":                reflect.TypeFor[[]string](),
	"map[string]bool":         reflect.TypeFor[map[string]bool](),
	"map[string]string":       reflect.TypeFor[map[string]string](),
	"map[string][]string":     reflect.TypeFor[map[string][]string](),
	"resource.QuantityValue":  reflect.TypeFor[*quantity.Quantity](),
	"v1.Duration":             reflect.TypeFor[*duration](),
	"v1.ResourceList":         reflect.TypeFor[map[string]amount](),
	"v1.Time":                 reflect.TypeFor[*time.Time](),
	"v1.TimeOrMetaDuration":   reflect.TypeFor[*json.RawMessage](),
	"v1.VModuleConfiguration": reflect.TypeFor[*json.RawMessage](),
}

// amount is a quantity that keeps its spelling. The memory manager treats 1.0Gi and 1Gi differently.
type amount string

// UnmarshalJSON validates a quantity and keeps its spelling, because the memory manager treats 1.0Gi and 1Gi
// differently. null becomes "0".
func (a *amount) UnmarshalJSON(b []byte) error {
	var q quantity.Quantity
	if err := oldjson.Unmarshal(b, &q); err != nil {
		return err
	}
	if string(b) == "null" {
		*a = "0"
	} else {
		*a = amount(strings.TrimSpace(strings.Trim(string(b), `"`)))
	}
	return nil
}

// duration is text such as 10s.
type duration string

// UnmarshalJSON validates a duration and keeps its spelling.
func (d *duration) UnmarshalJSON(b []byte) error {
	if err := oldjson.Unmarshal(b, (*string)(d)); err != nil {
		return err
	}
	_, err := time.ParseDuration(string(*d))
	return err
}

// configType returns a struct type with the KubeletConfiguration fields of a release. It is built once and cached.
func configType(release string) reflect.Type {
	if t, known := configTypes.Load(release); known {
		return t.(reflect.Type)
	}
	t := structOf(release, "")
	configTypes.Store(release, t)
	return t
}

// configTypes caches the results of configType: a reflect.Type for each release.
var configTypes sync.Map

// structOf builds a Go struct type with the configuration fields that a release has directly below prefix, such as
// "logging.". An empty prefix gives the whole KubeletConfiguration. Decoding into this type fails as it does in that
// kubelet.
func structOf(release, prefix string) reflect.Type {
	var fields []reflect.StructField
	for _, f := range fieldTable() {
		name, isBelow := strings.CutPrefix(f.name, prefix)
		isDirectChild := isBelow && !strings.Contains(name, ".")
		if !isDirectChild || !f.span.Has(release) {
			continue
		}
		goName := strings.ToUpper(name[:1]) + strings.ReplaceAll(name[1:], "-", "") // an exported identifier
		// With omitzero, encoding the struct again does not write hundreds of nulls.
		tag := reflect.StructTag(`json:"` + name + `,omitzero"`)
		fields = append(fields, reflect.StructField{Name: goName, Type: typeOfField(release, f), Tag: tag})
	}
	return reflect.StructOf(fields)
}

// typeOfField returns the Go type for the configuration field that a row of the table describes. For a struct, or a
// list of structs, it builds the type from the subfields that the release has.
func typeOfField(release string, field row) reflect.Type {
	typeName, _, _ := strings.Cut(field.kind, ":") // after a colon comes the kubelet's own name for the type
	if t, known := goTypes[typeName]; known {
		return t
	}
	t := structOf(release, field.name+".")
	if strings.HasPrefix(field.kind, "[]") {
		return reflect.SliceOf(t)
	}
	return t
}

// FieldNames returns the top-level fields of the configuration file, in any known release.
func FieldNames() (names []string) {
	for _, field := range fieldTable() {
		isNested := strings.Contains(field.name, ".")
		isOnlyAFlag := strings.HasPrefix(field.name, "x-")
		if !isNested && !isOnlyAFlag && !slices.Contains(names, field.name) {
			names = append(names, field.name)
		}
	}
	return names
}
