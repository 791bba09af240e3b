package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/kubeckpt/ckpt/internal/state/chain"
	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
)

// This file shares a State's file with the old program: the release that had no State yet, and to
// which a node may be rolled back.

// maxImportedGuards bounds the guards for an old file whose members are data, such as the UIDs of claims.
const maxImportedGuards = 16

// errImportFailed marks an error of Import that says nothing about damage.
var errImportFailed = errors.New("the file is left alone, as Options.Import failed")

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

// meansDamage reports whether an error of Import is about the bytes of the file.
func meansDamage(err error) bool {
	// The errors of system calls, the network and deadlines all have this method.
	var environment interface{ Timeout() bool }
	if errors.As(err, &environment) {
		return false
	}
	others := []error{ErrNewer, errors.ErrUnsupported, context.Canceled, fs.ErrNotExist, fs.ErrPermission}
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

// oldMembers returns the members that a file shows the old program to have. Unless they are exported,
// each is written with a value that the old program cannot decode. It would else see no claims, and no error.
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

// withLikelyMembers adds the members that the old program may have although no file has shown them,
// as on a new node: the "kind" that Kubernetes' decoders read first, and the fields of the oldest version.
func (s *State[T]) withLikelyMembers(names []string) []string {
	if s.options.Import == nil {
		return names
	}
	links := s.version.Links()
	names = slices.Concat(names, []string{"kind"}, links[len(links)-1].MemberNames())
	slices.Sort(names)
	return slices.Compact(names)
}
