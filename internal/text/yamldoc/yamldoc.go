// Package yamldoc reads YAML and JSON using time and memory proportional to the size of the text. All YAML must go through this
// package, because the YAML library limits how many nodes aliases can expand to, but not how many bytes.
package yamldoc

import (
	"bytes"
	"fmt"

	"sigs.k8s.io/yaml"
	yaml2 "sigs.k8s.io/yaml/goyaml.v2"
)

const (
	// Once each alias is replaced by what it stands for, a text has at most MaxExpanded bytes, and has grown at most
	// maxGrowth times.
	MaxExpanded = 8 << 20
	maxGrowth   = 64
	// nodeCost is what each key and value counts for, beside its text.
	nodeCost = 32
	// maxAliasDepth ends an anchor that contains itself.
	maxAliasDepth = 1000
	// smallSize is a size up to which the library's own rule bounds the work: at most 99% of all nodes come from aliases.
	smallSize = 1 << 10
)

// ErrTooLarge reports that a document's aliases exceed the limits of this package. Kubernetes itself has no such limit.
var ErrTooLarge = fmt.Errorf("its YAML aliases expand beyond the limit of %d times the size of the file, or %d MiB", maxGrowth, MaxExpanded>>20)

// IsJSON reports whether text starts with "{", which is how Kubernetes distinguishes JSON from YAML.
func IsJSON(text []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) }

// ToJSON converts text as a kubelet does, with the same errors: JSON is returned unchecked, and of YAML only the
// first document counts. It can also fail with [ErrTooLarge].
func ToJSON(text []byte) ([]byte, error) {
	if IsJSON(text) {
		return text, nil
	}
	return YAMLToJSON(text)
}

// YAMLToJSON is like [ToJSON], but parses text as YAML even if it starts with "{".
func YAMLToJSON(text []byte) ([]byte, error) {
	if _, err := ExpandedYAMLSize(text); err != nil {
		return nil, err
	}
	return yaml.YAMLToJSON(text)
}

// ExpandedSize estimates the size of what [ToJSON] reads, with aliases replaced. Its only error is [ErrTooLarge].
func ExpandedSize(text []byte) (int, error) {
	if IsJSON(text) {
		return len(text), nil
	}
	return ExpandedYAMLSize(text)
}

// ExpandedYAMLSize is like [ExpandedSize], but takes text for YAML even if it starts with "{".
func ExpandedYAMLSize(text []byte) (int, error) {
	var root node
	if !mayHaveAliases(text) || yaml2.Unmarshal(text, &root) != nil {
		return len(text), nil
	}
	m := newMeter(text)
	if m.add(root, 0) == nil {
		return max(len(text), m.size), nil
	}
	if len(text) <= smallSize && yaml2.Unmarshal(text, new(any)) != nil {
		return len(text), nil // a kubelet refuses it too, and its error is the better answer
	}
	return 0, ErrTooLarge
}

func mayHaveAliases(text []byte) bool {
	return bytes.ContainsRune(text, '&') && bytes.ContainsRune(text, '*')
}

// node is a value of YAML that has been parsed, but not decoded, so its aliases are not replaced yet.
type node struct {
	decode func(into any) error // nil for null
}

// UnmarshalYAML saves the decode function, so that decoding can happen later.
func (n *node) UnmarshalYAML(decode func(any) error) error {
	n.decode = decode
	return nil
}

// meter sums the sizes of nodes, up to a limit.
type meter struct{ size, limit int }

func newMeter(text []byte) *meter {
	return &meter{limit: min(maxGrowth*max(len(text), smallSize), MaxExpanded)}
}

// add measures n, one level at a time. Its only error is ErrTooLarge.
func (m *meter) add(n node, depth int) error {
	text, children := n.open()
	m.size += nodeCost + len(text)
	if m.size > m.limit || depth > maxAliasDepth {
		return ErrTooLarge
	}
	for _, child := range children {
		if err := m.add(child, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// open returns the text of a scalar, the elements of a sequence, or the keys and values of a mapping.
func (n node) open() (text string, children []node) {
	if n.decode == nil || n.decode(&text) == nil || n.decode(&children) == nil {
		return text, children
	}
	var members map[*node]node
	n.decode(&members) // whoever decodes the whole document meets the same error
	for key, value := range members {
		if key != nil {
			children = append(children, *key)
		}
		children = append(children, value)
	}
	return "", children
}
