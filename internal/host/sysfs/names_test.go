package sysfs

import (
	"errors"
	"io/fs"
	"testing"
)

// endlessDir is a file system in which every path is a directory with an unlimited number of entries.
type endlessDir struct{ fs.ReadDirFile }

func (d endlessDir) Open(string) (fs.File, error)       { return d, nil }
func (endlessDir) Close() error                         { return nil }
func (endlessDir) Readdirnames(n int) ([]string, error) { return make([]string, n), nil }

func TestReadNamesReportsTheExceededLimit(t *testing.T) {
	const nameLimit = 8
	for keepsAll, want := range map[bool]int{true: nameLimit, false: entryLimit} {
		_, err := readNames(endlessDir{}, ".", nameLimit, func(string) bool { return keepsAll })
		if tooMany, ok := errors.AsType[*TooManyError](err); !ok || tooMany.Limit != want {
			t.Errorf("keeping all names %t: got %v; want the limit %d", keepsAll, err, want)
		}
	}
}
