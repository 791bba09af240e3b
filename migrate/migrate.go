// Package migrate reads and writes the versions of a document, so that the shape and the name of a Go type may change while files of
// older releases exist.
//
// [First] and [Next] build a chain of versions. The chain is typed, so the compiler checks every conversion. Versions are named like
// Kubernetes API versions, such as v1beta1. The chain determines their order, not the names.
//
// The kubelet's checksum covers the names of Go types. Here, releases 1 and 2 each called their type Checkpoint, in package state.
// Release 3 has renamed these types to V1 and V2, so it supplies their old name:
//
//	names := checksum.Merge(checksum.Name[V1]("state.Checkpoint"), checksum.Name[V2]("state.Checkpoint"))
//
//	v1 := migrate.First[V1]("v1").Sealed(names, func(c *V1) *checksum.Checksum { return &c.Checksum })
//	v2 := migrate.Next(v1, "v2", upToV2, downToV1).Sealed(names, func(c *V2) *checksum.Checksum { return &c.Checksum })
//	v3 := migrate.Next(v2, "v3", upToV3, downToV2).Sealed(names, func(c *V3) *checksum.Checksum { return &c.Checksum })
//
//	doc, err := v3.Detect(file)         // finds the version whose checksum matches
//	value, err := v3.Decode(doc)        // a V3
//	doc, err = v3.EncodeAs("v1", value) // doc.JSON has the bytes that release 1 writes
//
// If a type has a map or slice with the tag omitempty, as the kubelet's types do, the function that you pass to [Version.Sealed]
// must also set that field when it has no elements.
//
// If a type contains a checksum, mark its version with one of these methods:
//
//   - [Version.Sealed] for the kubelet's checksum of the whole Go value.
//   - [Version.Verified] for other layouts, such as two checksums. You set them yourself.
//   - [Version.Checksummed] for a checksum of the version's own JSON.
//
// A checkpoint.State has its own checksums, so a program that starts with a State needs only First and Next.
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
// down gets a copy of the value, as decoded from its JSON. So unexported fields and fields with the tag json:"-" are empty. If your
// type keeps its content in such a field, unpack the content in the function that you pass to [Version.Verified]. Otherwise down
// produces a valid file without that content.
//
// If up or down returns a [Version.Verified] version, it must seal its result: it sets that type's checksum with Names.Seal. Neither
// function needs to set the checksum of a [Version.Sealed] version.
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
// [Version.Checksummed] but has no field for it, or is also Sealed or Verified.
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
	if link := v.chain().Links()[at]; link.Checksummed && !link.Sealed { // chain.Decode rejects a version that is both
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
// For a [Version.Sealed] or [Version.Verified] version, Encode fails if the decoded value does not pass the verification. That cannot
// show that it will pass on another machine: a time.Time in the local time zone may not. Use UTC or a string; see the comment of
// package checksum.
func (v Version[T]) Encode(value T) ([]Document, error) {
	encoded, _, err := v.chain().Encode(&value, chain.Caches{}, 0)
	docs := make([]Document, len(encoded))
	for i, d := range encoded {
		docs[i] = Document(d)
	}
	return docs, err
}

// EncodeAs returns the document of a value in the version with the given name, which may be any version in the chain. It calls the
// down function of each later version, and checks each step as [Version.Encode] does. It does not change the value.
//
// Each down function gets a decoded copy, in which fields with the tag json:"-" are empty. [Next] says how to keep their content.
//
// If the chain has no such version, the error is an [*UnknownVersionError] or a [*NewerVersionError]. If a down function is nil, the
// error names the version that lacks it.
func (v Version[T]) EncodeAs(name string, value T) (Document, error) {
	at := slices.Index(v.Names(), name)
	if at < 0 {
		return Document{}, unknownVersion(name, v.Names())
	}
	for _, later := range v.chain().Links()[:at] {
		if !later.HasDown {
			return Document{}, fmt.Errorf("cannot encode version %s, because version %s has no down function", name, later.Name)
		}
	}
	doc, err := v.chain().EncodeAs(name, &value)
	if err != nil {
		return Document{}, err
	}
	return Document(doc), nil
}

// Loss describes data that a document loses when it is converted to another version. kubelet.Migrate reports its losses
// in this form.
type Loss struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
}
