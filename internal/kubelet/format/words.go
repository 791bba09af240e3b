package format

import (
	"encoding/json"
	"errors"
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
)

// Crash is a panic of the kubelet.
type Crash string

func (c Crash) Error() string { return string(c) }

// OneOf is a list of errors of which the kubelet reports only one, depending on the order in which it walks a map.
type OneOf []error

// Error returns the text of the first of the alternative errors.
func (e OneOf) Error() string { return e[0].Error() }

// Err returns e, or nil if it is empty.
func (e OneOf) Err() error {
	if len(e) == 0 {
		return nil
	}
	return e
}

// OtherPolicy is the error for a file that the kubelet refuses only because it was written under another policy.
type OtherPolicy string

func (e OtherPolicy) Error() string { return string(e) }

// InnerError is an error in the document within a string, found after the
// checksum was compared.
type InnerError struct{ Text string }

func (e *InnerError) Error() string { return e.Text }

// prefixedError is an error with the prefix that a kubelet adds to it.
type prefixedError struct {
	prefix string
	err    error
}

// withPrefix wraps err in an error whose text starts with prefix. It returns nil if err is nil.
func withPrefix(prefix string, err error) error {
	if err == nil {
		return nil
	}
	return &prefixedError{prefix, err}
}

func (e *prefixedError) Error() string { return e.prefix + e.err.Error() }
func (e *prefixedError) Unwrap() error { return e.err }

// kubeletErrorText returns the text of a JSON error as a kubelet prints it. A type error mentions Go types, so our type
// names are replaced by the kubelet's, which are in names.
func kubeletErrorText(err error, names checksum.Names) string {
	if prefixed, ok := err.(*prefixedError); ok {
		return prefixed.prefix + kubeletErrorText(prefixed.err, names)
	}
	if typeErr, ok := errors.AsType[newTypeError](err); ok && typeErr.Type != nil {
		return newTypeErrorText(typeErr, names)
	}
	if typeErr, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && typeErr.Type != nil {
		return oldTypeErrorText(typeErr, names)
	}
	return err.Error()
}

// newTypeErrorText returns the message of a type error of Go 1.27's JSON decoder, with the kubelet's type names.
func newTypeErrorText(err newTypeError, names checksum.Names) string {
	renamed := *err.UnmarshalTypeError
	renamed.Struct = kubeletTypeName(err.Struct, names)
	// The message ends with the name of the expected type, and then with its cause, if it has one.
	cause := ""
	if err.Err != nil {
		cause = ": " + err.Err.Error()
	}
	return strings.TrimSuffix(renamed.Error(), err.Type.String()+cause) + names.TypeString(err.Type) + cause
}

// oldTypeErrorText returns the message that encoding/json had for a type error before Go 1.27, with the kubelet's type
// names.
func oldTypeErrorText(err *json.UnmarshalTypeError, names checksum.Names) string {
	text := "json: cannot unmarshal " + err.Value + " into Go "
	if err.Struct == "" && err.Field == "" {
		return text + "value of type " + names.TypeString(err.Type)
	}
	path := append([]string{err.Struct}, strings.Split(err.Field, ".")...)
	for i, part := range path {
		path[i] = kubeletTypeName(part, names) // an embedded struct appears in the path under its type name
	}
	return text + "struct field " + strings.Join(path, ".") + " of type " + names.TypeString(err.Type)
}

// kubeletTypeName returns the kubelet's name for our Go type ourName, without its package. If names has no such type, it
// returns ourName.
func kubeletTypeName(ourName string, names checksum.Names) string {
	for t, qualified := range names {
		if t.Name() == ourName {
			return qualified[strings.LastIndexByte(qualified, '.')+1:]
		}
	}
	return ourName
}
