package checksum

// Seal stores the checksum of doc in *sum, as the kubelet does before it writes a file. If doc is a pointer, sum may point to one of
// its fields. That field is set to 0 while the checksum is computed.
//
// A nil map or slice has a different checksum from an empty one, but the tag omitempty leaves both out of the JSON. Before you call
// Seal, give such a field the value that it will have after the reader has decoded the file. That is an empty map if the reader makes
// its maps before it decodes, as the kubelet does, and nil otherwise. With the wrong value, the reader rejects the file. Remember
// that after a rollback, the reader is an older release of your program.
//
// A time.Time that is not in UTC, or a resource.Quantity, can also make the reader reject the file. See the package comment.
func (names Names) Seal(doc any, sum *Checksum) (err error) {
	*sum = 0
	*sum, err = Sum(doc, names)
	return err
}

// Verify returns a [*CorruptCheckpointError] if *sum differs from what [Names.Seal] would store. It changes *sum temporarily, so no
// other goroutine may use the document during the call.
//
// Verify accepts both names of json.RawMessage, as the package comment describes.
func (names Names) Verify(doc any, sum *Checksum) error {
	stored := *sum
	defer func() { *sum = stored }()
	*sum = 0
	d := dumper{names: names, spelling: names.spelling()}
	actual, err := d.checksum(doc)
	if err != nil {
		return err
	}
	if actual == stored || d.matchesOtherSpelling(doc, stored) {
		return nil
	}
	return &CorruptCheckpointError{ActualCS: uint64(actual), ExpectedCS: uint64(stored)}
}
