package faultfs

import (
	"io/fs"

	"github.com/spf13/afero"
)

// file is an open file of an FS.
type file struct {
	afero.File
	fs  *FS
	dir bool
}

// openFile is one that the operating system knows, too.
type openFile struct {
	*file
	descriptor
}

type descriptor interface{ Fd() uintptr }

// callName picks the name of a call on this file.
func (h *file) callName(file, dir Call) Call {
	if h.dir {
		return dir
	}
	return file
}

func (h *file) do(call Call, do func() error) error {
	return h.fs.intercept(call, h.Name(), pathError(string(call), h.Name()), do)
}

func (h *file) Sync() error { return h.do(h.callName(Sync, SyncDir), h.File.Sync) }

// Close closes the file even if it reports a failure, as close(2) does.
func (h *file) Close() error {
	call := h.callName(Close, CloseDir)
	r := h.fs.recordAndMatch(call, h.Name())
	if r != nil && r.Do != nil && !r.After {
		r.Do()
	}
	err := h.File.Close()
	if r != nil && r.Do != nil && r.After {
		r.Do()
	}
	if r != nil && r.Err != nil {
		return pathError("close", h.Name())(r.Err)
	}
	return err
}

func (h *file) Truncate(size int64) error {
	return h.do(Truncate, func() error { return h.File.Truncate(size) })
}

// Chmod may fail. It goes by the file's name if the inner file has no such method.
func (h *file) Chmod(mode fs.FileMode) error {
	if inner, ok := h.File.(interface{ Chmod(fs.FileMode) error }); ok {
		return h.do(Chmod, func() error { return inner.Chmod(mode) })
	}
	return h.fs.Chmod(h.Name(), mode)
}

func (h *file) Stat() (info fs.FileInfo, err error) {
	err = h.do(Stat, func() error {
		info, err = h.File.Stat()
		return err
	})
	return info, err
}

func (h *file) Readdir(count int) (infos []fs.FileInfo, err error) {
	err = h.do(ReadDir, func() error {
		infos, err = h.File.Readdir(count)
		return err
	})
	return infos, err
}

func (h *file) Readdirnames(count int) (names []string, err error) {
	err = h.do(ReadDir, func() error {
		names, err = h.File.Readdirnames(count)
		return err
	})
	return names, err
}

// Read may fail, or with Short read half of what was asked for, or with Short
// and an error both.
func (h *file) Read(p []byte) (int, error) { return h.transfer(Read, p, h.File.Read) }

// Write may do the same.
func (h *file) Write(p []byte) (int, error) { return h.transfer(Write, p, h.File.Write) }

func (h *file) WriteString(s string) (int, error) { return h.Write([]byte(s)) }

func (h *file) WriteAt(p []byte, offset int64) (int, error) {
	return h.transfer(Write, p, func(part []byte) (int, error) { return h.File.WriteAt(part, offset) })
}

func (h *file) ReadAt(p []byte, offset int64) (int, error) {
	return h.transfer(Read, p, func(part []byte) (int, error) { return h.File.ReadAt(part, offset) })
}

func (h *file) transfer(call Call, p []byte, do func([]byte) (int, error)) (int, error) {
	r := h.fs.recordAndMatch(call, h.Name())
	if r == nil {
		return do(p)
	}
	if r.Do != nil && !r.After {
		r.Do()
	}
	n, err := 0, error(nil)
	switch {
	case r.Short:
		n, err = do(p[:len(p)/2])
	case r.After || r.Err == nil:
		n, err = do(p)
	}
	if r.Do != nil && r.After {
		r.Do()
	}
	if r.Err != nil {
		err = pathError(string(call), h.Name())(r.Err)
	}
	return n, err
}
