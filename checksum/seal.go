package checksum

// Seal stores the checksum of doc in *sum, as the kubelet does before it writes a file. If doc is a pointer, sum may point to one of
// its fields. That field is set to 0 while the checksum is computed.
//
// A nil map or slice has another checksum than an empty one, but the tag omitempty leaves both out of the JSON. Set such empty
// fields to nil before you call Seal. Otherwise the checksum may not match when the file is read.
func (names Names) Seal(doc any, sum *Checksum) (err error) {
	*sum = 0
	*sum, err = Sum(doc, names)
	return err
}

// Verify returns a [*CorruptCheckpointError] if *sum differs from what [Names.Seal] would store. It changes *sum temporarily, so no
// other goroutine may use the document during the call.
func (names Names) Verify(doc any, sum *Checksum) error {
	stored := *sum
	defer func() { *sum = stored }()
	if err := names.Seal(doc, sum); err != nil {
		return err
	}
	if *sum == stored {
		return nil
	}
	return &CorruptCheckpointError{ActualCS: uint64(*sum), ExpectedCS: uint64(stored)}
}
