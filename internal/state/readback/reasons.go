package readback

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
)

// A reason says why JSON changes a value, and what to do.
type reason string

const (
	notUTF8     reason = "JSON replaces bytes that are not UTF-8; store a []byte"
	clock       reason = "a time keeps its clock reading and its zone; call UTC"
	localTime   reason = "a Kubernetes time comes back rounded and in the local zone; store a string"
	notation    reason = "a quantity can come back in another notation; store a string"
	rawJSON     reason = "raw JSON is compacted and escaped; store a string"
	nullJSON    reason = "a nil json.RawMessage comes back as the text null; store that text, or add omitzero"
	shortIP     reason = "an IPv4 address of 4 bytes comes back as 16 bytes; store the result of To16"
	inInterface reason = "a value in an interface can come back with another type; use a concrete type"
	notStored   reason = "JSON does not store such a field; leave it out of the checksum"
	omitted     reason = "an empty map or slice comes back as nil; remove omitempty"
	madeEmpty   reason = "if you use encoding/json/v2, a nil map or slice comes back empty; initialize it before you compute the checksum"
)

var reasonsByType = map[string]reason{
	"time.Time": clock,
	"k8s.io/apimachinery/pkg/apis/meta/v1.Time":      localTime,
	"k8s.io/apimachinery/pkg/apis/meta/v1.MicroTime": localTime,
	"k8s.io/apimachinery/pkg/api/resource.Quantity":  notation,
	"k8s.io/apimachinery/pkg/runtime.RawExtension":   rawJSON,
	fullName(reflect.TypeFor[json.RawMessage]()):     rawJSON,
}

func fullName(t reflect.Type) string { return t.PkgPath() + "." + t.Name() }

// refusal returns the error for a value that does not match its checksum. It quotes no values or keys, because those may be secrets.
func refusal(decoded Checkpoint) error {
	const named = 5
	suspects := suspectsIn(decoded)
	// Most nil or empty maps and slices have not changed, so they are named only if there is no better suspect.
	// IPv4 addresses and nulls do not count as better suspects, because correctly stored ones look the same after decoding.
	better := maps.Clone(suspects)
	delete(better, omitted)
	delete(better, madeEmpty)
	delete(better, shortIP)
	delete(better, nullJSON)
	hidesOmitted := len(better) > 0 && suspects[omitted] != nil
	if len(better) > 0 {
		delete(suspects, omitted)
		delete(suspects, madeEmpty)
	}
	var causes []string
	for why, set := range suspects {
		paths := sorted.Keys(set)
		list := strings.Join(paths[:min(len(paths), named)], ", ")
		if len(paths) > named {
			list += fmt.Sprintf(" and %d more", len(paths)-named)
		}
		causes = append(causes, fmt.Sprintf("%s (%s)", list, why))
	}
	slices.Sort(causes)
	if hidesOmitted {
		causes = append(causes, "an empty map or slice that has omitempty")
	}
	return fmt.Errorf("its checksum would not match when it is read, probably because JSON changes %s; "+
		"package checksum lists all such values", cmp.Or(strings.Join(causes, " or "), "a value"))
}

// suspectsIn returns the paths of the values that JSON may have changed. A path such as value.Claims[*].Started stands for all entries.
func suspectsIn(decoded Checkpoint) map[reason]map[string]bool {
	suspects := map[reason]map[string]bool{}
	type pointer struct {
		typ     reflect.Type
		address uintptr
	}
	seen := map[pointer]bool{}
	add := func(why reason, path string) {
		if suspects[why] == nil {
			suspects[why] = map[string]bool{}
		}
		suspects[why][path] = true
	}
	var walk func(path string, v reflect.Value)
	walk = func(path string, v reflect.Value) {
		switch t, kind := v.Type(), v.Kind(); {
		case t == reflect.TypeFor[json.RawMessage]() && string(v.Bytes()) == "null":
			add(nullJSON, path)
		case fullName(t) == "net.IP": // importing package net would link its resolver into every program
			if address, _ := netip.AddrFromSlice(v.Bytes()); address.Is4In6() {
				add(shortIP, path)
			}
		case reasonsByType[fullName(t)] != "":
			if !v.IsZero() {
				add(reasonsByType[fullName(t)], path)
			}
		case kind == reflect.String && strings.Contains(v.String(), "\ufffd"):
			add(notUTF8, path)
		case kind == reflect.Interface && !v.IsNil():
			add(inInterface, path)
		case kind == reflect.Pointer && !v.IsNil() && !seen[pointer{t, v.Pointer()}]:
			seen[pointer{t, v.Pointer()}] = true
			walk(path, v.Elem())
		case (kind == reflect.Map || kind == reflect.Slice) && !v.IsNil() && v.Len() == 0:
			add(madeEmpty, path)
		case kind == reflect.Map || kind == reflect.Slice || kind == reflect.Array:
			for key, element := range v.Seq2() {
				walk(path+"[*]", key)
				walk(path+"[*]", element)
			}
		case kind == reflect.Struct && !isMutex(t):
			for field, value := range v.Fields() {
				switch name, kind := path+"."+field.Name, value.Kind(); {
				case isOmitted(field) && (kind == reflect.Map || kind == reflect.Slice) && value.Len() == 0:
					// An empty field is not blamed on encoding/json/v2, because this package initializes such fields before it decodes.
					if value.IsNil() {
						add(omitted, name)
					}
				case isStored(field) || path == "value": // the top level is plain data
					walk(name, value)
				case value.IsZero() && !isMutex(field.Type) && !decodesItself(t):
					add(notStored, name)
				}
			}
		}
	}
	walk("value", reflect.ValueOf(decoded))
	return suspects
}
