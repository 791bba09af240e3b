package checkpoint

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/filestore"
)

// newestCopies is how many recent copies of a file are kept, in addition to the first copy. The limit is needed because two releases
// that take turns writing one file make a copy at each turn.
const newestCopies = 4

// maxKey is the length of the longest key whose copies still have valid keys.
const maxKey = 237

func checkKey(key string) error {
	if len(key) <= maxKey {
		return filestore.ValidateKey(key)
	}
	// The store's error is wrapped for errors.As. Its text is left out, because it names the store's higher limit.
	invalid := filestore.ValidateKey(copyKey(key, 0))
	return fmt.Errorf("invalid key: the key of a State can have up to %d characters%.0w", maxKey, invalid)
}

func copyKey(key string, n uint64) string { return fmt.Sprintf("%s.old-%08x", key, n) }

// keepCopy saves a copy of a file from which an update is about to drop data, and returns the path of the copy.
func (s *State[T]) keepCopy(ctx context.Context, file []byte) (string, error) {
	keys, err := s.store.Backups()
	if err != nil {
		return "", err
	}
	var copies []string
	var last uint64
	for _, key := range keys {
		// The copies of a State 1 file can be named by their CRC. Those numbers exceed 24 bits, so such copies are never deleted.
		digits, ok := strings.CutPrefix(key, s.key+".old-")
		if n, err := strconv.ParseUint(digits, 16, 24); ok && err == nil {
			copies = append(copies, key)
			last = n
		}
	}
	// If an interrupted update is repeated, the newest copy already has this content. It is written again under the same name,
	// because it may not be durable yet.
	if newest, err := s.store.Read(copyKey(s.key, last)); err != nil || !bytes.Equal(newest, file) {
		last++
		copies = append(copies, copyKey(s.key, last))
	}
	if err := s.store.Update(ctx, copyKey(s.key, last), func([]byte) ([]byte, error) { return file, nil }); err != nil {
		return "", err
	}
	for i := 1; i < len(copies)-newestCopies; i++ {
		// If this fails, the next copy tries again.
		_ = s.store.Update(ctx, copies[i], func([]byte) ([]byte, error) { return nil, nil })
	}
	return s.store.Path(copyKey(s.key, last)), nil
}
