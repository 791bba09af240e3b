package filestore

import (
	"io/fs"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/storemark"
)

// maxKey is the kubelet's limit. It leaves room for a name like .KEY.tmp in the usual
// 255 bytes.
const maxKey = 250

var keySyntax = regexp.MustCompile(`^[[:alnum:]]([-_.[:alnum:]]*[[:alnum:]])?$`)

// ValidateKey returns an [InvalidKeyError] if a string cannot be a key. A key has 1 to 250 ASCII letters, digits, '-', '_' and '.',
// with a letter or digit at both ends:
//
//	^[[:alnum:]]([-_.[:alnum:]]*[[:alnum:]])?$
//
// The kubelet's store has the same rule. It keeps every key within the directory.
func ValidateKey(key string) error {
	if len(key) > maxKey || !keySyntax.MatchString(key) {
		return &InvalidKeyError{key}
	}
	return nil
}

func (s *Store) validateKey(key string) error {
	if _, takesAnyName := s.id.(storemark.HasAnyName); takesAnyName {
		return nil
	}
	return ValidateKey(key)
}

// backupSuffix ends the names of the copies that a checkpoint.State and ckpt fix keep.
var backupSuffix = regexp.MustCompile(`\.(old-[0-9a-f]{8}|ckpt-backup-[0-9]{8}T[0-9]{6}Z(-[0-9]+)?)$`)

func (s *Store) keysOf(infos []fs.FileInfo, backups bool) []string {
	keys := []string{}
	for _, info := range infos {
		if !info.IsDir() && s.validateKey(info.Name()) == nil && backupSuffix.MatchString(info.Name()) == backups {
			keys = append(keys, info.Name())
		}
	}
	slices.Sort(keys)
	return keys
}
