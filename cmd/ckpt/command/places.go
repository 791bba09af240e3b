package command

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/input"
	"github.com/kubeckpt/ckpt/internal/node/host"
	"github.com/kubeckpt/ckpt/internal/sniff"
	"github.com/kubeckpt/ckpt/internal/termtext"
)

// places are the nodes that paths stand for.
type places struct {
	all iter.Seq[place]
	// size is that of all archives, of which so many bytes were read; 0: unknown.
	size int64
	read atomic.Int64
}

// place is a node, or why some may be missing.
type place struct {
	host.Where
	name string // of the node, if it does not tell
	err  error
	// several: it is one of several.
	several bool
}

func here(nodes ...host.Where) iter.Seq[place] {
	return func(yield func(place) bool) {
		for _, w := range nodes {
			if !yield(place{Where: w, name: filepath.Base(w.Root)}) {
				return
			}
		}
	}
}

// findNodes returns the nodes in directories and archives; nil if there are none, or if
// paths have single state files.
func findNodes(cmd *cobra.Command, where host.Where, paths []string) *places {
	f := &finder{places: &places{}, cmd: cmd, where: where, files: host.Reader(where.Root, nil)}
	for _, at := range paths {
		if !f.add(at) {
			return nil
		}
	}
	if !f.some {
		return nil
	}
	if f.unsized {
		f.size = 0
	}
	f.all = func(yield func(place) bool) {
		for _, some := range f.parts {
			for one := range some {
				if !yield(one) {
					return
				}
			}
		}
	}
	return f.places
}

// finder collects places.
type finder struct {
	*places
	cmd     *cobra.Command
	where   host.Where
	files   *input.Reader
	parts   []iter.Seq[place]
	some    bool // a node or an archive was found
	unsized bool // the size of an archive is unknown
}

func (f *finder) fail(err error) {
	if err != nil {
		f.parts = append(f.parts, slices.Values([]place{{err: err}}))
	}
}

// add adds an argument. It reports false for one that stands for single state files.
func (f *finder) add(at string) bool {
	if at == input.Stdin {
		return f.file(at)
	}
	nodes, rest := host.FindAll(f.where, at)
	switch {
	case nodes != nil:
		f.parts, f.some = append(f.parts, here(nodes...)), true
	case rest == nil:
		return f.file(at)
	case slices.ContainsFunc(rest, f.single):
		return false
	case !slices.ContainsFunc(rest, host.IsArchive):
		f.fail(fmt.Errorf("%q was not checked: it has no var/lib/kubelet", at))
		return true
	}
	for _, other := range rest {
		if host.IsArchive(other) {
			f.file(other)
		} else {
			f.fail(host.Incomplete(f.files, other))
		}
	}
	return true
}

// single reports whether a file may be a state file.
func (f *finder) single(at string) bool {
	looks, _ := f.look(at)
	return !host.IsArchive(at) && (looks == sniff.JSON || kubelet.KindOfName(at) != "")
}

// file is add for a file.
func (f *finder) file(at string) bool {
	switch looks, err := f.look(at); {
	case err != nil:
		f.fail(err)
	case looks == sniff.Tar:
		if info, err := os.Stat(at); err == nil && at != input.Stdin && f.where.Root == "" {
			f.size += info.Size()
		} else {
			f.unsized = true
		}
		f.parts, f.some = append(f.parts, f.archive(f.cmd, f.where, at)), true
	case looks == sniff.XZ, looks == sniff.Zstd, looks == sniff.Bzip2:
		f.some = true
		f.fail(compressed(at, looks))
	case f.single(at):
		return false
	default:
		f.fail(fmt.Errorf("%s is not a tar archive", called(at)))
	}
	return true
}

// look says what a file looks like. Standard input can still be read from its start.
func (f *finder) look(at string) (looks sniff.Kind, err error) {
	src, err := openPath(f.cmd, f.where.Root, at)
	if err != nil {
		return looks, err
	}
	defer src.Close()
	in, looks := lookInto(src)
	if at == input.Stdin {
		f.cmd.SetIn(in)
	}
	return looks, nil
}

// called is a path in a message.
func called(at string) string {
	if at == input.Stdin {
		return "standard input"
	}
	return strconv.Quote(at)
}

// compressed says how to read what is compressed.
func compressed(at string, as sniff.Kind) error {
	program := map[sniff.Kind]string{sniff.XZ: "xz", sniff.Zstd: "zstd", sniff.Bzip2: "bzip2"}[as]
	if at == input.Stdin {
		return fmt.Errorf("standard input is compressed: put %s -dc | before ckpt", program)
	}
	return fmt.Errorf("%q is compressed: run %s -dc %s | ckpt verify -", at, program, termtext.ShellWord(at))
}

// openPath opens a file, or standard input.
func openPath(cmd *cobra.Command, root, at string) (io.ReadCloser, error) {
	if at == input.Stdin {
		return io.NopCloser(cmd.InOrStdin()), nil
	}
	return host.Reader(root, nil).Open(at)
}

// lookInto says what src looks like; a tar archive may be zipped.
func lookInto(src io.Reader) (in *bufio.Reader, looks sniff.Kind) {
	in = bufio.NewReaderSize(src, 1<<16)
	head, _ := in.Peek(4096)
	if looks = sniff.Guess(head); looks != sniff.Gzip {
		return in, looks
	}
	if z, err := gzip.NewReader(bytes.NewReader(head)); err == nil {
		head, _ = io.ReadAll(z) // as far as it goes
		if inner := sniff.Guess(head); inner == sniff.Tar {
			return in, inner
		}
	}
	return in, looks
}

// archive gives the nodes in an archive.
func (p *places) archive(cmd *cobra.Command, where host.Where, at string) iter.Seq[place] {
	return func(yield func(place) bool) {
		src, err := openPath(cmd, where.Root, at)
		if err != nil {
			yield(place{err: err})
			return
		}
		defer src.Close()
		in := bufio.NewReaderSize(&counted{src, &p.read}, 1<<16)
		var unzipped io.Reader = in
		if magic, _ := in.Peek(2); sniff.Guess(magic) == sniff.Gzip {
			unzipped = &unzipper{in: in, err: io.EOF}
		}
		where.Root = ""
		for w, err := range host.InArchive(where, unzipped) {
			one := place{Where: w, name: filepath.Base(w.Root)}
			if w.Root == "/" {
				one.name = filepath.Base(at)
			}
			switch {
			case errors.Is(err, io.ErrUnexpectedEOF):
				one.err = fmt.Errorf("%s is truncated: there may have been more nodes", called(at))
			case errors.Is(err, gzip.ErrChecksum):
				one.err = fmt.Errorf("%s is damaged, so its answers may be wrong: %w", called(at), err)
			case err != nil:
				one.err = fmt.Errorf("%s: %w", called(at), err)
			}
			if !yield(one) {
				return
			}
		}
	}
}

// unzipper reads gzip files in a row. Unlike package gzip, it allows the zeros with which
// bsdtar pads what it writes to a pipe.
type unzipper struct {
	in  *bufio.Reader
	z   gzip.Reader
	err error // io.EOF: between two files
}

func (u *unzipper) Read(p []byte) (n int, err error) {
	for u.err == io.EOF {
		next, err := u.in.Peek(1)
		if err != nil {
			return 0, err
		}
		if next[0] == 0 {
			u.in.Discard(1)
		} else if u.err = u.z.Reset(u.in); u.err == gzip.ErrHeader {
			u.err = host.ErrTrailing
		}
		u.z.Multistream(false)
	}
	if u.err == nil {
		if n, u.err = u.z.Read(p); u.err == io.EOF {
			return n, nil
		}
	}
	return n, u.err
}

// counted counts what is read.
type counted struct {
	io.Reader
	n *atomic.Int64
}

func (c *counted) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.n.Add(int64(n))
	return n, err
}

// part is how much of the archives was read.
func (p *places) part(int) float64 {
	if p.size == 0 {
		return 0
	}
	return float64(p.read.Load()) / float64(p.size)
}

// counting marks nodes that are one of several.
func counting(all iter.Seq[place]) iter.Seq[place] {
	return func(yield func(place) bool) {
		several := false
		var waiting []place // the first node, and errors after it
		told := func() bool {
			for _, p := range waiting {
				if p.several = several; !yield(p) {
					return false
				}
			}
			waiting = nil
			return true
		}
		for p := range all {
			several = several || p.err == nil && len(waiting) > 0
			if waiting = append(waiting, p); (several || waiting[0].err != nil) && !told() {
				return
			}
		}
		told()
	}
}
