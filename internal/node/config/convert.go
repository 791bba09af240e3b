package config

import (
	"bytes"
	"errors"
	"fmt"

	"sigs.k8s.io/yaml"
	yaml2 "sigs.k8s.io/yaml/goyaml.v2"
)

const (
	// MaxSize bounds a document.
	MaxSize = 1 << 20
	// MaxExpanded bounds what a document says once each alias is replaced by
	// what it stands for: a hundred bytes of YAML can stand for gigabytes.
	MaxExpanded = 8 << 20
)

// tooLargeError returns the error for a document that exceeds this package's size limits, which a kubelet does not
// have.
func tooLargeError(format string, args ...any) error {
	return ownError{fmt.Errorf("the document is too large to be judged here: "+format, args...)}
}

// isJSON reports whether a document starts with "{", which is how a kubelet tells JSON from YAML.
func isJSON(doc []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(doc), []byte("{")) }

// toJSON returns the JSON of a document in JSON or YAML. Like a kubelet, it
// takes for JSON what begins with a brace.
func toJSON(doc []byte) ([]byte, error) {
	if len(doc) > MaxSize {
		return nil, tooLargeError("it has %d bytes, more than %d", len(doc), MaxSize)
	}
	if isJSON(doc) {
		return doc, nil
	}
	// The library bounds the nodes of a document, but not the bytes: an alias of
	// a long string is one node.
	var tree any
	if err := yaml2.Unmarshal(doc, &tree); err != nil {
		return nil, err
	}
	if addExpandedSize(tree, 0) > MaxExpanded {
		return nil, tooLargeError("its aliases stand for more than %d bytes", MaxExpanded)
	}
	return yaml.YAMLToJSON(doc)
}

// checkReadable returns the kubelet's error for a file that could not be read or is empty. what names the kind of
// file in the message.
func (f *File) checkReadable(what string) error {
	switch {
	case f.Err != "":
		return fmt.Errorf("failed to read %s config file %q, error: %w", what, f.Name, errors.New(f.Err))
	case len(f.Bytes) == 0:
		return fmt.Errorf("kubelet config file %q was empty", f.Name)
	}
	return nil
}

// duplicateKeyErrors returns the error for a YAML document with duplicate keys, if it has any.
func (f *File) duplicateKeyErrors() []error {
	if isJSON(f.Bytes) {
		return nil
	}
	if _, err := yaml.YAMLToJSONStrict(f.Bytes); err != nil {
		return []error{err}
	}
	return nil
}

// addExpandedSize adds the bytes of a tree to sum. It stops once that exceeds MaxExpanded.
func addExpandedSize(tree any, sum int) int {
	switch t := tree.(type) {
	case map[any]any:
		for k, v := range t {
			sum = addExpandedSize(v, addExpandedSize(k, sum))
			if sum > MaxExpanded {
				return sum
			}
		}
	case []any:
		for _, v := range t {
			sum = addExpandedSize(v, sum)
			if sum > MaxExpanded {
				return sum
			}
		}
	case string:
		return sum + len(t) + 4
	}
	return sum + 8
}
