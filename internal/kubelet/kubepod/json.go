package kubepod

import (
	"encoding/json"
	"maps"
	"strconv"
	"time"

	"github.com/kubeckpt/ckpt/internal/sorted"
)

// JSON returns o as kubectl shows it, without empty members. hide is a placeholder that replaces each text that may be
// secret, which is any text other than a name or a constant. If hide is empty, all texts are shown.
func (o *Object) JSON(hide string) json.RawMessage { return o.append(nil, hide) }

// append appends o to dst as JSON. Quantities, timestamps and IntOrString become single values, as in the API. hide is a
// placeholder that replaces each text that may be secret. If hide is empty, all texts are shown.
func (o *Object) append(dst []byte, hide string) []byte {
	switch o.message.name {
	case "Quantity":
		return appendValue(dst, o.Amount(), hide)
	case "Timestamp":
		if len(o.members) == 0 {
			return append(dst, "null"...)
		}
		seconds, _ := o.get("Seconds").(int64)
		return appendValue(dst, time.Unix(seconds, 0).UTC().Format(time.RFC3339), hide)
	case "IntOrString":
		const typeString = 1 // intstr.String
		if typ, _ := o.get("Type").(int64); typ == typeString {
			return appendValue(dst, o.Text("StrVal"), hide)
		}
		number, _ := o.get("IntVal").(int64)
		return appendValue(dst, number, hide)
	}
	dst = append(dst, '{')
	start := len(dst)
	dst = o.appendMembers(dst, hide)
	if len(dst) > start { // drop the comma after the last member
		dst = dst[:len(dst)-1]
	}
	return append(dst, '}')
}

// appendMembers appends the members of o to dst as JSON, each followed by a comma. The members of an embedded message
// (JSON name "-") are written as if they belonged to o. Unset fields are left out, and so are non-pointer fields with a
// zero value. If hide is not empty, it replaces each text that may be secret.
func (o *Object) appendMembers(dst []byte, hide string) []byte {
	for i := range o.message.fields {
		f := &o.message.fields[i]
		value := o.get(f.name)
		if value == nil {
			continue
		}
		if inner, ok := value.(*Object); ok && f.json == "-" {
			dst = inner.appendMembers(dst, hide)
			continue
		}
		if hide != "" && !f.isDescriptive() {
			value = masked(value, hide)
		}
		memberStart := len(dst)
		dst = appendName(dst, f.json)
		valueStart := len(dst)
		dst = appendValue(dst, value, hide)
		text := string(dst[valueStart:])
		isZero := text == `""` || text == "0" || text == "false" || text == "{}" || text == "null"
		if f.shape == plain && isZero { // only the JSON shows that a nested object is empty, so remove what was appended
			dst = dst[:memberStart]
			continue
		}
		dst = append(dst, ',')
	}
	return dst
}

// masked returns value with its text replaced by the placeholder hide. An empty string stays empty, and a list becomes
// a single placeholder. In a map, each value is replaced and the keys are kept.
func masked(value any, hide string) any {
	texts, isMap := value.(map[string]any)
	switch {
	case value == "":
		return value
	case !isMap:
		return hide
	}
	texts = maps.Clone(texts)
	for key := range texts {
		texts[key] = hide
	}
	return texts
}

// appendValue appends value to dst as JSON. hide is a placeholder that replaces each text in nested objects that may be
// secret. If hide is empty, all texts are shown.
func appendValue(dst []byte, value any, hide string) []byte {
	switch v := value.(type) {
	case *Object:
		return v.append(dst, hide)
	case int64:
		return strconv.AppendInt(dst, v, 10)
	case []any:
		dst = append(dst, '[')
		for i, element := range v {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendValue(dst, element, hide)
		}
		return append(dst, ']')
	case map[string]any:
		dst = append(dst, '{')
		for i, key := range sorted.Keys(v) {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendName(dst, key)
			dst = appendValue(dst, v[key], hide)
		}
		return append(dst, '}')
	default:
		text, _ := json.Marshal(v) // a string, a bool or an amount
		return append(dst, text...)
	}
}

// appendName appends the name of a JSON member to dst, in quotes and followed by a colon.
func appendName(dst []byte, name string) []byte {
	quoted, _ := json.Marshal(name) // a string always encodes
	dst = append(dst, quoted...)
	return append(dst, ':')
}
