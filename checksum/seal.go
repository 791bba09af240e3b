package checksum

// Seal stores the checksum of doc in *sum, as the kubelet does before it writes a file. Sum may
// point into doc, if that is a pointer: the field counts as 0.
func (names Names) Seal(doc any, sum *Checksum) (err error) {
	*sum = 0
	*sum, err = Sum(doc, names)
	return err
}

// Verify returns a [*CorruptCheckpointError] unless *sum is what [Names.Seal] would store. It
// writes to *sum meanwhile, so no other goroutine may use the document.
func (names Names) Verify(doc any, sum *Checksum) error {
	stored := *sum
	defer func() { *sum = stored }()
	if err := names.Seal(doc, sum); err != nil || *sum == stored {
		return err
	}
	return &CorruptCheckpointError{ActualCS: uint64(*sum), ExpectedCS: uint64(stored)}
}
