package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// Verified returns v with a check of its documents, usually [checksum.Names.Verify]. It is for
// files in the kubelet's style, which carry their own checksum; a checkpoint.State needs none.
//
// [Version.Encode] does not set the checksum: call Names.Seal on a pointer to the value first.
//
// A checksum tells a nil map from an empty one. So verify gets the document as it was decoded
// and, if it fails, once more with all nil maps made empty. It may change the document.
// [Version.Decode] returns what passed, so maps of such a version can be nil.
//
// [checksum.Names.Verify]: https://pkg.go.dev/github.com/kubeckpt/ckpt/checksum#Names.Verify
func (v Version[T]) Verified(verify func(*T) error) Version[T] {
	return Version[T](v.chain().Verified(verify))
}

// Detect finds the version of a file that does not name it: the newest one that decodes and is
// [Version.Verified]. Pass the result to [Version.Decode].
//
// A file is not taken for an older version if it has a top-level member that only a newer one
// knows. It is then a damaged newer file, whose older part would be an incomplete state.
func (v Version[T]) Detect(file []byte) (Document, error) {
	links := v.chain().Links()
	for _, link := range links {
		if link.Verify == nil {
			return Document{}, fmt.Errorf("version %s cannot be detected: call Verified on it", link.Name)
		}
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(file, &members); err != nil {
		return Document{}, fmt.Errorf("the file is not a JSON object: %w", err)
	}
	var failures []error
	for i, link := range links {
		if needsNewer(members, link, links[:i]) {
			continue
		}
		err := link.Verify(file)
		if err == nil {
			return Document{link.Name, file}, nil
		}
		failures = append(failures, err)
	}
	return Document{}, errors.Join(failures...)
}

func needsNewer(members map[string]json.RawMessage, link chain.Link, newer []chain.Link) bool {
	for name := range members {
		if !link.HasMember(name) && slices.ContainsFunc(newer, func(l chain.Link) bool { return l.HasMember(name) }) {
			return true
		}
	}
	return false
}
