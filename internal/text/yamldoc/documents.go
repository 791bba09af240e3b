package yamldoc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	kjson "sigs.k8s.io/json"
	yaml2 "sigs.k8s.io/yaml/goyaml.v2"

	"github.com/kubeckpt/ckpt/internal/text/charset"
)

const (
	// MaxDepth bounds the nesting of a document that [ReadAll] reads.
	MaxDepth = 100
	// maxDuplicates limits how many duplicate keys are listed for one document.
	maxDuplicates = 100
)

var errTooDeep = fmt.Errorf("it is nested deeper than the limit of %d levels", MaxDepth)

// Document is one of the documents in a text.
type Document struct {
	// Value is what encoding/json can encode: nested map[string]any and []any, with scalars in them.
	Value any
	// Duplicates are the paths of keys that a mapping has twice, such as spec.containers[0].name. The last one counts.
	Duplicates []string
}

// ReadAll reads every document of a text that a person supplies: YAML, or JSON values in a row, with or without a byte
// order mark. Empty documents are left out.
func ReadAll(text []byte) ([]Document, error) {
	text = charset.Decode(text)
	documents, jsonErr := readJSON(text)
	if jsonErr == nil || jsonErr == errTooDeep {
		return documents, jsonErr
	}
	documents, err := readYAML(text) // which may start with a brace too, and whose errors have line numbers
	if err != nil {
		return documents, charset.Cause(text, err)
	}
	return documents, nil
}

func readJSON(text []byte) (documents []Document, err error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	for {
		var raw json.RawMessage
		if err := decoder.Decode(&raw); err == io.EOF {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		var d Document
		duplicates, err := kjson.UnmarshalStrict(raw, &d.Value, kjson.DisallowDuplicateFields)
		if err == nil {
			d.Value, err = normalize(d.Value, 0)
		}
		if err != nil {
			return nil, err
		}
		for _, duplicate := range duplicates {
			if field, ok := errors.AsType[kjson.FieldError](duplicate); ok {
				d.Duplicates = append(d.Duplicates, field.FieldPath())
			}
		}
		if d.Value != nil {
			documents = append(documents, d)
		}
	}
}

func readYAML(text []byte) (documents []Document, err error) {
	decoder, mayExpand := yaml2.NewDecoder(bytes.NewReader(text)), mayHaveAliases(text)
	all := newMeter(text)
	for {
		var root node
		err := decoder.Decode(&root)
		if err == io.EOF {
			return documents, nil
		}
		if err == nil && mayExpand {
			err = all.add(root, 0)
		}
		if err != nil {
			return nil, err
		}
		if root.decode == nil {
			continue
		}
		d, err := root.document()
		if err != nil {
			return nil, err
		}
		documents = append(documents, d)
	}
}

// document decodes the root of a document.
func (n node) document() (d Document, err error) {
	if err := n.decode(&d.Value); err != nil {
		return d, err
	}
	d.Value, err = normalize(d.Value, 0)
	// A MapSlice has the keys as they are written, without those that "<<" merges in and others may override.
	var written yaml2.MapSlice
	if err == nil && n.decode(&written) == nil {
		d.findDuplicates(written, nil)
	}
	return d, err
}

// normalize gives all mappings in value keys that are strings, and checks its depth.
func normalize(value any, depth int) (_ any, err error) {
	if depth > MaxDepth {
		return nil, errTooDeep
	}
	switch v := value.(type) {
	case map[any]any:
		object := make(map[string]any, len(v))
		for key, member := range v {
			object[fmt.Sprint(key)] = member
		}
		return normalize(object, depth)
	case map[string]any:
		for key, member := range v {
			v[key], err = normalize(member, depth+1)
			if err != nil {
				return nil, err
			}
		}
	case []any:
		for i, element := range v {
			v[i], err = normalize(element, depth+1)
			if err != nil {
				return nil, err
			}
		}
	}
	return value, nil
}

// findDuplicates adds the duplicate keys in value to d.
func (d *Document) findDuplicates(value any, at *Path) {
	switch v := value.(type) {
	case yaml2.MapSlice:
		seen := map[string]bool{}
		for _, member := range v {
			key := fmt.Sprint(member.Key)
			if seen[key] && len(d.Duplicates) < maxDuplicates {
				d.Duplicates = append(d.Duplicates, at.Key(key).String())
			}
			seen[key] = true
			d.findDuplicates(member.Value, at.Key(key))
		}
	case []any:
		for i, element := range v {
			d.findDuplicates(element, at.Index(i))
		}
	}
}
