package format

import (
	"cmp"
	"encoding/json"
	"errors"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// newJSONRelease is the first release that is built with Go 1.27. Its encoding/json accepts the same input as before,
// but has different error messages.
const newJSONRelease release.Minor = 38

// newTypeError marks an error of the new decoder. The old decoder returns the same Go type, so the type alone does not tell them apart.
type newTypeError struct{ *json.UnmarshalTypeError }

// unmarshalNew decodes JSON as the encoding/json of Go 1.27 does. It wraps a type error in newTypeError.
func unmarshalNew(blob []byte, into any) error {
	err := json.Unmarshal(blob, into)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return newTypeError{wrong}
	}
	return err
}

// decodeErrorOf returns the error with which kubelet k fails to decode the file, or its embedded JSON, as r's version.
// Newer releases word their JSON errors differently, so for them the file is decoded again.
func (r *reading[S]) decodeErrorOf(k release.Kubelet) error {
	if k.Release >= newJSONRelease {
		if err := r.version.decodeError(r.file.blob, unmarshalNew); err != nil {
			return err
		}
	}
	return cmp.Or(r.err, r.innerErr)
}

// decodeError decodes a file, and then its embedded JSON, as version v with the function decode. It returns the first
// error with the prefix that a kubelet adds, or nil.
func (v *Version[S]) decodeError(blob []byte, decode func([]byte, any) error) error {
	doc := v.New()
	if err := decode(blob, doc); err != nil {
		return withPrefix(v.fileErrorPrefix, err)
	}
	if in, ok := doc.(InString[S]); ok {
		text, into := in.Inner()
		return withPrefix(v.innerErrorPrefix, decode([]byte(*text), into))
	}
	return nil
}
