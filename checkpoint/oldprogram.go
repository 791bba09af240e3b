package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/state/chain"
	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
)

// The code in this file lets a State share its file with the old program. That is the last release that did not use a State, to
// which a node may be rolled back.

// maxImportedGuards limits the number of guards (see oldMembers). An old file can have any number of members if their names are
// data, such as the UIDs of claims.
const maxImportedGuards = 16

// errImportFailed marks an error of Options.Import that does not mean that the file is damaged.
var errImportFailed = errors.New("the file was not changed, because Options.Import failed")

func (s *State[T]) importFile(text []byte) (T, error) {
	value, err := s.options.Import(text)
	switch {
	case err == nil:
		_, value, err = roundtrip.Marshal(&value) // as if it had been in a file
	case meansDamage(err):
		err = fmt.Errorf("%w: Options.Import: %w", ErrDamaged, err)
	default:
		err = fmt.Errorf("%w: %w", errImportFailed, err)
	}
	return value, err
}

// onlyGainedMembers reports whether a rewritten file still has all that the State wrote, and no new member that matters to Import.
// Its versions are then up to date. A new member does matter if, for example, Export has omitted it because it was empty.
func (s *State[T]) onlyGainedMembers(f statefile.File, text []byte) bool {
	exported, err := s.importExport(f)
	if err != nil || f.Damaged {
		return false
	}
	imported, err := s.importFile(text)
	return err == nil && reflect.DeepEqual(imported, exported)
}

// meansDamage reports whether an error of Import is about the bytes of the file.
func meansDamage(err error) bool {
	// The errors of system calls, the network and deadlines all have this method.
	var environment interface{ Timeout() bool }
	if errors.As(err, &environment) {
		return false
	}
	others := []error{ErrNewer, ErrIncompatible, errors.ErrUnsupported, context.Canceled, fs.ErrNotExist, fs.ErrPermission}
	return !slices.ContainsFunc(others, func(other error) bool { return errors.Is(err, other) })
}

func (s *State[T]) encodeWithExport(docs []chain.Document, value T) ([]byte, error) {
	file, err := s.options.Export(value)
	if err == nil {
		file, err = statefile.EncodeWithExport(docs, file)
	}
	if err != nil {
		return nil, fmt.Errorf("in Options.Export: %w", err)
	}
	return file, nil
}

// oldMembers returns the names of the old program's JSON members, as far as the file shows them. Without Options.Export, each of
// them is written as a guard: a value that the old program cannot decode. Without guards, the old program would read an empty state
// after a rollback and report no error.
func (s *State[T]) oldMembers(f statefile.File) []string {
	var names []string
	switch {
	case f.Export != nil:
		names = f.Export.Members
	case f.Format == statefile.Foreign && s.options.Import != nil:
		names = f.Others
	}
	return slices.Concat(f.Guards, names[:min(len(names), maxImportedGuards)])
}

// withLikelyMembers adds the members that the old program probably reads, even if no file has shown them, as on a new node. These
// are "kind", which Kubernetes' decoders read first, and the fields of the oldest version.
func (s *State[T]) withLikelyMembers(names []string) []string {
	if s.options.Import == nil {
		return names
	}
	links := s.version.Links()
	names = slices.Concat(names, []string{"kind"}, links[len(links)-1].MemberNames())
	slices.Sort(names)
	return slices.Compact(names)
}
