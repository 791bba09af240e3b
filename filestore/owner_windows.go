package filestore

import "io/fs"

// keepOwner does nothing: a new file inherits the access rules of its directory.
func keepOwner(File, fs.FileInfo) error { return nil }
