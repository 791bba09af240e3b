// Package migrate reads and writes the versions of a document, so that the shape of a
// Go type may change while files of older releases exist.
//
//	v1 := migrate.First[ClaimsV1]("v1")
//	v2 := migrate.Next(v1, "v2", up, down)
//	claims, err := v2.Decode(migrate.Document{Version: "v1", JSON: data}) // a ClaimsV2
//
// With a checkpoint.State, a program needs only [First] and [Next].
//
// A chain of versions is typed, so the compiler checks every step. Versions have the
// names of Kubernetes' API versions, such as v1beta1, in any order.
//
// For files in the kubelet's style, which have a checksum of a Go value and do not name their
// version, see the example of [Version.Detect].
package migrate

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// A Document is a value in one of its versions.
type Document struct {
	Version string
	JSON    []byte
}

// A Version is a type and all that came before it. The zero value is First("v1").
type Version[T any] chain.Version[T]

func (v Version[T]) chain() chain.Version[T] { return chain.Version[T](v) }

// First returns a version that has none before it.
func First[T any](name string) Version[T] { return Version[T](chain.First[T](name)) }

// Next returns the version after another. Up makes the new shape from the old one, or
// says why it cannot. Down leaves out what the old shape has no place for; without it,
// the older version is read and not written. Both may edit their argument.
func Next[Old, New any](before Version[Old], name string, up func(Old) (New, error), down func(New) Old) Version[New] {
	return Version[New](chain.Next(before.chain(), name, up, down))
}

// Checksummed returns v for a type that has a checksum of its own JSON, as the "v2" of NVIDIA's DRA
// drivers has:
//
//	type ClaimsV2 struct {
//		Checksum checksum.Checksum `json:"checksum"` // checksum.New of the JSON, with 0 here
//		…
//	}
//
// The checksum is set in what is written, and verified in what others wrote. Do not use the field.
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

// IsName reports whether a string has the form of a version's name.
func IsName(s string) bool { return chain.IsName(s) }

// Check returns an error if a name is malformed or used twice, or if a version is
// [Version.Checksummed] but has no field for it.
func (v Version[T]) Check() error {
	names := v.Names()
	for i, name := range names {
		if !IsName(name) {
			return fmt.Errorf("version %q: use a name such as v1 or v1beta1", name)
		}
		if slices.Contains(names[:i], name) {
			return fmt.Errorf("there are two versions %s: give each its own name", name)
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

// Encode returns the newest version of a value and, if there is a way down, the one
// before it, for the program that is rolled back to. It fails, and names the field, if a
// document would not decode to its value.
func (v Version[T]) Encode(value T) ([]Document, error) {
	encoded, _, err := v.chain().Encode(&value, chain.Caches{}, 0)
	docs := make([]Document, len(encoded))
	for i, d := range encoded {
		docs[i] = Document(d)
	}
	return docs, err
}
