package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// Verified returns v with a function that verifies its documents, usually by calling [checksum.Names.Verify]. Use it for files in
// the kubelet's style, which contain their own checksum. A checkpoint.State does not need it.
//
// [Version.Encode] does not set the checksum: call Names.Seal on a pointer to the value first. Likewise, a down function that
// returns this version must seal its result.
//
// A nil map and an empty map have different checksums. So verify is first called with the document as it was decoded. If that fails,
// it is called again with all nil maps made empty. It may change the document. [Version.Decode] returns the form that passed, so the
// maps of such a version can be nil.
//
// Encode accepts both forms too, so it cannot tell whether an older release will accept the file. The comment of Names.Seal says
// which form to write, and the example of [Version.Detect] shows it.
//
// [checksum.Names.Verify]: https://pkg.go.dev/github.com/kubeckpt/ckpt/checksum#Names.Verify
func (v Version[T]) Verified(verify func(*T) error) Version[T] {
	return Version[T](v.chain().Verified(verify))
}

// Detect finds the version of a file that does not name its version. It chooses the newest version that decodes and passes its
// [Version.Verified] function. Pass the result to [Version.Decode].
//
// Detect does not choose an older version if the file has a top-level member that only a newer version knows. Such a file is a
// damaged newer file, and reading it as the older version would give an incomplete state.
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

// needsNewer reports whether a file has a member that link does not know, but one of the newer versions does.
func needsNewer(members map[string]json.RawMessage, link chain.Link, newer []chain.Link) bool {
	for name := range members {
		if !link.HasMember(name) && slices.ContainsFunc(newer, func(l chain.Link) bool { return l.HasMember(name) }) {
			return true
		}
	}
	return false
}
