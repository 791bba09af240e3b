// Package storemark relaxes two rules of a filestore.Store for ckpt's own writes. A file system asks for that by embedding a mark.
// The package is internal, so the stores of other programs always validate their keys and take their locks.
package storemark

// AnyName lets the store take any base name of a file as a key, such as "state (1).json".
type AnyName struct{}

func (AnyName) takesAnyName() {}

// HasAnyName is a file system that embeds [AnyName].
type HasAnyName interface{ takesAnyName() }

// OptionalLocks lets the store change a key without a lock, if the file system does not support locks.
type OptionalLocks struct{}

func (OptionalLocks) writesWithoutLocks() {}

// HasOptionalLocks is a file system that embeds [OptionalLocks].
type HasOptionalLocks interface{ writesWithoutLocks() }
