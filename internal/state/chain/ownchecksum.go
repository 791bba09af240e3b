package chain

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
)

// checksumMember is where a Checksummed version has the checksum of its own JSON.
const checksumMember = "checksum"

var errNoChecksumField = errors.New(`a Checksummed version needs a field of type checksum.Checksum, tagged json:"checksum"`)

// CheckChecksumField returns an error if the version is marked as Checksummed, but its Go type has no field that can hold the
// checksum. It also rejects a version that is Checksummed and also Sealed or Verified.
func (l Link) CheckChecksumField() error {
	if !l.Checksummed {
		return nil
	}
	if l.Sealed {
		return fmt.Errorf("version %s: %w", l.Name, errSealedAndChecksummed)
	}
	if l.Verify != nil {
		return fmt.Errorf("version %s cannot be both Verified and Checksummed", l.Name)
	}
	// The type can hold a checksum if the largest one survives decoding and encoding.
	withLargestChecksum := []byte(`{"` + checksumMember + `":4294967295}`)
	lost, err := l.Dropped(l.Name, withLargestChecksum)
	if err != nil || len(lost) > 0 {
		return fmt.Errorf("version %s: %w", l.Name, errNoChecksumField)
	}
	return nil
}

// VerifyOwnChecksum returns an error unless the member "checksum" of a JSON object matches the object. The checksum covers the
// compact JSON, with 0 as the value of that member.
func VerifyOwnChecksum(data []byte) error {
	var compact bytes.Buffer
	if err := json.Compact(&compact, data); err != nil {
		return err
	}
	before, stored, after, err := cutChecksum(compact.Bytes())
	if err != nil {
		return err
	}
	return stored.Verify(slices.Concat(before, []byte("0"), after))
}

// setOwnChecksum returns the JSON of a Checksummed version with its member "checksum" filled in. The checksum covers the same
// JSON, with 0 as the value of that member.
func setOwnChecksum(data []byte) ([]byte, error) {
	before, _, after, err := cutChecksum(data)
	if err != nil {
		return nil, errNoChecksumField
	}
	sum := checksum.New(slices.Concat(before, []byte("0"), after))
	return slices.Concat(before, strconv.AppendUint(nil, uint64(sum), 10), after), nil
}

// cutChecksum splits the JSON of a Checksummed version around the number in its checksum member.
func cutChecksum(data []byte) (before []byte, stored checksum.Checksum, after []byte, err error) {
	start, end := roundtrip.MemberSpan(data, checksumMember)
	number, err := strconv.ParseUint(string(data[start:end]), 10, 64)
	if err != nil {
		return nil, 0, nil, fmt.Errorf("the JSON member %q is missing or is not a number", checksumMember)
	}
	return data[:start], checksum.Checksum(number), data[end:], nil
}
