package format

import (
	"cmp"
	"errors"

	"github.com/go-json-experiment/json/v1"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// newWords is the first release that is built with Go 1.27. Its encoding/json accepts the same input as before,
// but has different error messages.
const newWords release.Minor = 38

// newTypeError marks an error of the new decoder. In a program built with Go 1.27, the
// errors of both decoders have one type.
type newTypeError struct{ *json.UnmarshalTypeError }

// unmarshalNew decodes with the code of Go 1.27.
func unmarshalNew(blob []byte, into any) error {
	err := json.Unmarshal(blob, into)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return newTypeError{wrong}
	}
	return err
}

// errorOf returns why k cannot decode the file as r's version.
func (r *reading[S]) errorOf(k release.Kubelet) error {
	if k.Release >= newWords {
		if err := r.version.decodeError(r.file.blob, unmarshalNew); err != nil {
			return err
		}
	}
	return cmp.Or(r.err, r.badInner)
}

// decodeError returns why decode cannot read a file as v.
func (v *Version[S]) decodeError(blob []byte, decode func([]byte, any) error) error {
	doc := v.New()
	if err := decode(blob, doc); err != nil {
		return withWords(v.outerWords, err)
	}
	if in, ok := doc.(InString[S]); ok {
		text, into := in.Inner()
		return withWords(v.innerWords, decode([]byte(*text), into))
	}
	return nil
}
