package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// Sealed returns v as a version whose type has the kubelet's kind of checksum: one field with the checksum of a pointer to the
// whole value, computed with 0 in that field. The checksum is verified when a document is read, and set when one is written. So the
// up and down functions only convert, and your value is never changed.
//
// names has the names that the types had in the release that wrote this version. List each type that was renamed or moved to
// another package, including the types of fields. It may be nil if there is no such type.
//
// sum returns the address of the checksum field. T may be a struct or a pointer to one; both give the same checksum. Sealed allocates
// a nil T, but sum must allocate any other pointer that it follows.
//
// If the version is also [Version.Verified], a document must pass both checks, whichever method you call first. A version cannot be
// both Sealed and [Version.Checksummed].
//
// # Nil and empty maps and slices
//
// A nil map or slice has a different checksum from an empty one. Sealed keeps them apart, so [Version.Decode] and the up and down
// functions can get nil maps from this version.
//
// The tag omitempty leaves both forms out of the JSON, and a program such as the kubelet accepts only one of the two checksums. So
// set the form of each such field in sum, for the newest version too. That function is called on a copy of the value, before each
// checksum is computed:
//
//	func(c *V1) *checksum.Checksum {
//		if len(c.Devices) == 0 {
//			// The old release makes this map before it decodes, as the kubelet does. If yours does not, assign nil.
//			c.Devices = map[string]string{}
//		}
//		return &c.Checksum
//	}
//
// Otherwise Sealed has to guess, and a wrong guess makes the old release reject the file. When a version is first written, Sealed
// logs a warning with log/slog that names the guessed fields. It finds them by calling sum with made-up values. If sum panics on those
// values, there is no warning.
//
// Set the forms of all these fields in the same release of your program. Files that were written while no form was set stay
// readable, so reading them does not show whether you chose the right forms. Test a rollback instead: write a value with an empty
// map, and let the old release read that file.
//
// In all other respects, the checksum covers the value as encoding/json decodes it. So an omitted field within an element of a map,
// slice or array counts as nil unless sum initializes it. Sealed does not warn of such a field.
//
// Store times in UTC, and quantities as strings. The comment of package checksum says why.
func (v Version[T]) Sealed(names checksum.Names, sum func(*T) *checksum.Checksum) Version[T] {
	return Version[T](v.chain().Sealed(names, sum))
}

// Verified returns v with a function that verifies its documents, usually by calling [checksum.Names.Verify]. Use it for checksums
// that [Version.Sealed] does not fit, such as two checksums, or a checksum of a part of the value. A checkpoint.State does not need it.
//
// [Version.Encode] and [Version.EncodeAs] do not set the checksum: call Names.Seal first, on the same data that verify checks. That
// is often a pointer to the value, but the kubelet's device manager sums only its field Data, by value. Likewise, an up or down
// function that returns this version must seal its result.
//
// If the type keeps its content in a field with the tag json:"-", verify must unpack the content into that field. The up and down
// functions get the value as verify leaves it.
//
// A nil map and an empty map have different checksums. So verify is first called with the document as it was decoded. If that fails,
// it is called again with empty maps in place of nil ones. It may change the document. [Version.Decode] returns the form that passed,
// so the maps of such a version can be nil.
//
// Encode accepts both forms too, so it cannot tell whether an older release will accept the file. The comment of Names.Seal says
// which form to write, and the example of [Version.Detect] shows it.
//
// If Encode rejects a value that you have sealed, the value changes when it is decoded. Look for these causes:
//
//   - A time.Time that is not in UTC, or a resource.Quantity. Use UTC or a string instead.
//   - An empty map or slice with the tag omitempty. Set it as [checksum.Names.Seal] describes, and do the same in verify.
func (v Version[T]) Verified(verify func(*T) error) Version[T] {
	return Version[T](v.chain().Verified(verify))
}

// Detect finds the version of a file that does not name its version. It chooses the newest version that decodes and whose checksum
// matches, so each version must be [Version.Sealed] or [Version.Verified]. Pass the result to [Version.Decode].
//
// Detect does not choose an older version if the file has a top-level member that only a newer version knows. Such a file is a
// damaged newer file, and reading it as the older version would give an incomplete state.
//
// Give each new version its own type name, such as CheckpointV2, and compute its checksum under that name. Otherwise, two versions
// that differ only inside the entries of a map or slice can write the same file when there are no entries. Detect then chooses the
// newer version, so Decode skips its up function. A version that is already released must keep the name in its checksum.
//
// A Sealed version refuses a file whose checksum is 0 or missing, although kubelets accept such a file of the CPU manager. To accept
// it too, use [Version.Verified] instead.
func (v Version[T]) Detect(file []byte) (Document, error) {
	links := v.chain().Links()
	for _, link := range links {
		if link.Verify == nil {
			return Document{}, fmt.Errorf("version %s cannot be detected: call Sealed or Verified on it", link.Name)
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
	// Guessed forms are tried last, because that search would slow down the reading of every older file.
	for i, link := range links {
		if !needsNewer(members, link, links[:i]) && link.WasGuessed(file) {
			return Document{link.Name, file}, nil
		}
	}
	err := errors.Join(failures...)
	switch {
	case slices.ContainsFunc(failures, hasWrongChecksum):
		err = fmt.Errorf("%w\nif the file is intact, a type name may be wrong; checksum.Dump shows the names that the checksum covers"+
			"\nif a slice or map has the tag omitempty, see also the documentation of migrate.Version.Sealed", err)
	case errors.Is(err, checksum.ErrCorruptCheckpoint):
		err = fmt.Errorf("%w\nthe file's checksum is 0 or missing, so its content cannot be verified", err)
	}
	return Document{}, err
}

// hasWrongChecksum reports whether err is a mismatch of a checksum, unless the stored checksum is known to be 0.
func hasWrongChecksum(err error) bool {
	mismatch, ok := errors.AsType[*checksum.CorruptCheckpointError](err)
	storedIsZero := ok && mismatch.ExpectedCS == 0 && mismatch.ActualCS != 0
	return errors.Is(err, checksum.ErrCorruptCheckpoint) && !storedIsZero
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
