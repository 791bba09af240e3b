// Package migrate reads and writes the versions of a document, so that the shape of a
// Go type may change while files of older releases exist.
//
//	v1 := migrate.First[ClaimsV1]("v1")
//	v2 := migrate.Next(v1, "v2", up, down)
//	claims, err := v2.Decode(migrate.Document{Version: "v1", JSON: data}) // a ClaimsV2
//
// With a checkpoint.State, a program needs only [First] and [Next].
//
// A chain of versions is typed, so the compiler checks every conversion. Versions are named like Kubernetes API versions, such as
// v1beta1. The chain determines their order, not the names.
//
// For files in the kubelet's style, which have a checksum of a Go value and do not name their
// version, see the example of [Version.Detect].
package migrate

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// A Document is the JSON of a value in one version, with the name of that version.
type Document struct {
	Version string
	JSON    []byte
}

// A Version is the type T with its version name, and the chain of all earlier versions. The zero value is First("v1").
type Version[T any] chain.Version[T]

func (v Version[T]) chain() chain.Version[T] { return chain.Version[T](v) }

// First returns the first version of a chain.
func First[T any](name string) Version[T] { return Version[T](chain.First[T](name)) }

// Next returns the version that follows before.
//
// up converts an old value to the new type, or returns an error if it cannot. down converts a new value to the old type, and leaves
// out whatever does not fit. If down is nil, the older version is read but not written. Both functions may modify their argument.
//
// If before is [Version.Verified], down must seal its result: it sets the old type's checksum with Names.Seal. The example of
// [Version.Encode] shows that.
func Next[Old, New any](before Version[Old], name string, up func(Old) (New, error), down func(New) Old) Version[New] {
	return Version[New](chain.Next(before.chain(), name, up, down))
}

// Checksummed marks v as a type that contains a checksum of its own JSON, like the "v2" of NVIDIA's DRA drivers:
//
//	type ClaimsV2 struct {
//		Checksum checksum.Checksum `json:"checksum"` // checksum.New of the JSON, with 0 here
//		…
//	}
//
// The checksum is set when a document is written, and verified when a document of another program is read. Do not use the field
// yourself.
func (v Version[T]) Checksummed() Version[T] { return Version[T](v.chain().Checksummed()) }

// Name returns the name of the newest version.
func (v Version[T]) Name() string { return v.chain().Name() }

// Names returns all versions that can be decoded, the newest first.
func (v Version[T]) Names() []string {
	var names []string
	for _, link := range v.chain().Links() {
		names = append(names, link.Name)
	}
	return names
}

// IsName reports whether s is a valid version name, such as v1 or v1beta1.
func IsName(s string) bool { return chain.IsName(s) }

// Check returns an error if a name is malformed or used twice, or if a version is
// [Version.Checksummed] but has no field for it.
func (v Version[T]) Check() error {
	names := v.Names()
	for i, name := range names {
		if !IsName(name) {
			return fmt.Errorf("version name %q is not valid; use a name such as v1 or v1beta1", name)
		}
		if slices.Contains(names[:i], name) {
			return fmt.Errorf("two versions are named %s; give each its own name", name)
		}
	}
	for _, link := range v.chain().Links() {
		if err := link.CheckChecksumField(); err != nil {
			return err
		}
	}
	return nil
}

// Decode reads a document of any version in the chain. Members that its type does not
// have are ignored, as encoding/json does.
func (v Version[T]) Decode(d Document) (value T, err error) {
	at := slices.Index(v.Names(), d.Version)
	if at < 0 {
		return value, unknownVersion(d.Version, v.Names())
	}
	if v.chain().Links()[at].Checksummed {
		if err := chain.VerifyOwnChecksum(d.JSON); err != nil {
			return value, fmt.Errorf("version %s: %w", d.Version, err)
		}
	}
	return v.chain().Decode(chain.Document(d))
}

// Encode returns the document for the newest version of a value. If that version has a down function, Encode also returns the
// document for the previous version, for use after a rollback. If a document would not decode to the same value, Encode fails and
// names the field.
//
// For a [Version.Verified] version, Encode fails if the decoded value does not pass the verification. That cannot show that it will
// pass on another machine: a time.Time in the local time zone may not. Use UTC or a string; see the comment of package checksum.
func (v Version[T]) Encode(value T) ([]Document, error) {
	encoded, _, err := v.chain().Encode(&value, chain.Caches{}, 0)
	docs := make([]Document, len(encoded))
	for i, d := range encoded {
		docs[i] = Document(d)
	}
	return docs, err
}

// Loss describes data that a document loses when it is converted to another version. kubelet.Migrate reports its losses
// in this form.
type Loss struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
}
