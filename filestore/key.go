package filestore

import (
	"io/fs"
	"regexp"
	"slices"
)

// maxKey is the kubelet's limit. It leaves room for a name like .KEY.tmp in the usual
// 255 bytes.
const maxKey = 250

// ValidateKey returns an error if a string cannot be a key. The rule is that of the
// kubelet's store, and keeps every key within the directory.
func ValidateKey(key string) error {
	ok := key != "" && len(key) <= maxKey && isAlphanumeric(key[0]) && isAlphanumeric(key[len(key)-1])
	for i := 0; ok && i < len(key); i++ {
		ok = isAlphanumeric(key[i]) || key[i] == '-' || key[i] == '_' || key[i] == '.'
	}
	if !ok {
		return &InvalidKeyError{key}
	}
	return nil
}

func isAlphanumeric(c byte) bool {
	return ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9')
}

// backupSuffix ends the names of the copies that a checkpoint.State and ckpt fix keep.
var backupSuffix = regexp.MustCompile(`\.(old-[0-9a-f]{8}|ckpt-backup-[0-9]{8}T[0-9]{6}Z(-[0-9]+)?)$`)

func keysOf(infos []fs.FileInfo, backups bool) []string {
	keys := []string{}
	for _, info := range infos {
		if !info.IsDir() && ValidateKey(info.Name()) == nil && backupSuffix.MatchString(info.Name()) == backups {
			keys = append(keys, info.Name())
		}
	}
	slices.Sort(keys)
	return keys
}
