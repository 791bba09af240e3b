// Package anyname lets ckpt use a filestore.Store for a file that the user has named, such as "state (1).json". The
// package is internal, so the stores of other programs always validate their keys.
package anyname

// FS is a file system on which a store takes any base name of a file as a key.
type FS interface{ takesAnyName() }

// Mark makes the file system that embeds it an [FS].
type Mark struct{}

func (Mark) takesAnyName() {}
