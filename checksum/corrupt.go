package checksum

// CorruptCheckpointError reports that the stored checksum differs from the checksum of the data. errors.Is matches any two of these
// errors, as values or as pointers, regardless of their fields. To get the checksums from an error of this package, use errors.As with
// a variable of type *CorruptCheckpointError. The errors of other packages, such as kubelet.ReadError, may match only in errors.Is.
type CorruptCheckpointError struct {
	ActualCS   uint64 // computed from the content
	ExpectedCS uint64 // stored beside it
}

// ErrCorruptCheckpoint is for code that was written for Kubernetes 1.30 or earlier, where this error was a plain value.
// errors.Is(err, ErrCorruptCheckpoint) is true for every [CorruptCheckpointError]. Do not compare it with ==.
var ErrCorruptCheckpoint error = CorruptCheckpointError{}

// Error returns the same text as the kubelet, because people search logs for it. The text does not include the checksums.
func (CorruptCheckpointError) Error() string {
	return "checkpoint is corrupted"
}

// Is reports whether target is a CorruptCheckpointError or a pointer to one.
func (CorruptCheckpointError) Is(target error) bool {
	switch target.(type) {
	case CorruptCheckpointError, *CorruptCheckpointError:
		return true
	}
	return false
}
