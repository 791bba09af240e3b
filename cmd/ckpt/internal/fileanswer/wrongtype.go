package fileanswer

import (
	"regexp"
	"strings"
)

// wrongField is a field whose JSON value does not fit the Go type that the kubelet decodes it into.
type wrongField struct {
	name string
	// jsonType is the type of the value as encoding/json names it, such as "array".
	jsonType string
	// number is the value as it is written, if it is a number that the field's numeric type cannot hold, such as 1.5
	// for an integer. Otherwise it is empty.
	number string
	goType string
}

// parseTypeError parses an error of encoding/json about a field. It returns nil for any other error.
func parseTypeError(decodeError string) *wrongField {
	const pattern = `cannot unmarshal (\w+)(?: ([-+.\deE]{1,40}))? into Go struct field \S*\.(\w+) of type (\S+)$`
	m := regexp.MustCompile(pattern).FindStringSubmatch(decodeError)
	if m == nil {
		return nil
	}
	return &wrongField{jsonType: m[1], number: m[2], name: m[3], goType: m[4]}
}

// summary says in a few words what is wrong with the field's value, for the first line of an answer.
func (f *wrongField) summary() string {
	if f.number != "" {
		return "a number is invalid"
	}
	return "a value has the wrong type"
}

// cause names the field, and says what is wrong with its value.
func (f *wrongField) cause() string {
	field := "the field " + f.name
	switch {
	case strings.ContainsAny(f.number, ".eE"):
		return field + " is " + f.number + ", which is not written as a whole number"
	case f.number != "":
		return field + " is " + f.number + ", which is out of range"
	case f.expected() == "":
		return field + " is " + describeJSONType(f.jsonType) + ", which the kubelet does not accept there"
	}
	return field + " is " + describeJSONType(f.jsonType) + ", but the kubelet expects " + f.expected()
}

// expected describes the values that the field takes. It returns "" if the name of the Go type does not show that.
func (f *wrongField) expected() string {
	switch {
	case f.goType == "string", f.goType == "[]uint8": // bytes are written in base64
		return "a string"
	case strings.HasPrefix(f.goType, "int"), strings.HasPrefix(f.goType, "uint"), f.goType == "checksum.Checksum":
		return "a whole number"
	case strings.HasPrefix(f.goType, "[]"):
		return "an array"
	case strings.HasPrefix(f.goType, "map["):
		return "an object"
	}
	return ""
}

// describeJSONType turns the name that encoding/json has for a type, such as "bool", into words such as "a boolean".
func describeJSONType(name string) string {
	switch name {
	case "array", "object":
		return "an " + name
	case "bool":
		return "a boolean"
	}
	return "a " + name
}
