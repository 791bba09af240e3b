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

// staged is an error with the prefix that a kubelet adds to it.
type staged struct {
	words string
	err   error
}

// withWords adds the prefix words to err. It returns nil if err is nil.
func withWords(words string, err error) error {
	if err == nil {
		return nil
	}
	return &staged{words, err}
}

func (e *staged) Error() string { return e.words + e.err.Error() }
func (e *staged) Unwrap() error { return e.err }

// kubeletErrorText returns the text of a JSON error as a kubelet prints it, whose Go types
// have other names than ours.
func kubeletErrorText(err error, names checksum.Names) string {
	if s, ok := err.(*staged); ok {
		return s.words + kubeletErrorText(s.err, names)
	}
	short := func(part string) string { // a type without its package
		for t, printed := range names {
			if t.Name() == part {
				return printed[strings.LastIndexByte(printed, '.')+1:]
			}
		}
		return part
	}
	// An error of the Go 1.27 decoder words itself. Only the type names in it are replaced.
	if te, ok := errors.AsType[newTypeError](err); ok && te.Type != nil {
		printed := *te.UnmarshalTypeError
		printed.Struct = short(te.Struct)
		reason := ""
		if te.Err != nil {
			reason, printed.Err = ": "+te.Err.Error(), nil
		}
		return strings.TrimSuffix(printed.Error(), te.Type.String()) + names.TypeString(te.Type) + reason
	}
	// An error of the older decoder is put together here, in that decoder's words.
	te, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok || te.Type == nil {
		return err.Error()
	}
	text := "json: cannot unmarshal " + te.Value + " into Go "
	if te.Struct == "" && te.Field == "" {
		return text + "value of type " + names.TypeString(te.Type)
	}
	path := append([]string{te.Struct}, strings.Split(te.Field, ".")...)
	for i, part := range path {
		path[i] = short(part)
	}
	return text + "struct field " + strings.Join(path, ".") + " of type " + names.TypeString(te.Type)
}
