package checkpoint

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
)

// newestCopies is how many copies stay beside the first. Two releases that take turns at one
// file make a copy at each turn.
const newestCopies = 4

func (s *State[T]) copyKey(n uint64) string { return fmt.Sprintf("%s.old-%08x", s.key, n) }

// keepCopy saves a file that is about to lose something, and returns the path of the copy.
func (s *State[T]) keepCopy(ctx context.Context, file []byte) (string, error) {
	keys, err := s.store.Backups()
	if err != nil {
		return "", err
	}
	var copies []string
	var last uint64
	for _, key := range keys {
		// Larger numbers are the CRCs by which an earlier release named its copies. Those stay.
		digits, ok := strings.CutPrefix(key, s.key+".old-")
		if n, err := strconv.ParseUint(digits, 16, 24); ok && err == nil {
			copies, last = append(copies, key), n
		}
	}
	// An update that was interrupted and is repeated leaves one copy. It is written again,
	// as it may not be durable yet.
	if newest, err := s.store.Read(s.copyKey(last)); err != nil || !bytes.Equal(newest, file) {
		last++
		copies = append(copies, s.copyKey(last))
	}
	if err := s.store.Update(ctx, s.copyKey(last), func([]byte) ([]byte, error) { return file, nil }); err != nil {
		return "", err
	}
	for i := 1; i < len(copies)-newestCopies; i++ {
		// If this fails, the next copy tries again.
		_ = s.store.Update(ctx, copies[i], func([]byte) ([]byte, error) { return nil, nil })
	}
	return s.store.Path(s.copyKey(last)), nil
}
