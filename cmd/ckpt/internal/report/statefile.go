package report

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/fileanswer"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
)

// programState describes the file of a checkpoint.State. It leaves out the value, which may hold secrets.
type programState struct {
	Format   string           `json:"format"`
	Corrupt  bool             `json:"corrupt"`
	Versions []programVersion `json:"versions"`

	problem error // why the file is corrupt, or nil
}

// programVersion describes one encoding of the value in a [programState]. Such a file can store the value in several versions
// of the program's schema, each with its own checksum.
type programVersion struct {
	Name  string `json:"name"`  // such as "v2"
	Bytes int    `json:"bytes"` // the size of the encoded value
	OK    bool   `json:"ok"`    // its checksum matches
	Stale bool   `json:"stale"` // left from an earlier write
}

// CheckState checks whether a program has written blob, the content of f, with the library type checkpoint.State. If so,
// it describes the file in f.StateFile, and replaces f's findings by those of that check. Otherwise f stays unchanged.
func (f *File) CheckState(blob []byte) {
	file := statefile.Parse(blob)
	if file.Format == statefile.Foreign {
		return
	}
	s := &programState{Format: fmt.Sprint("State ", file.Format), Versions: []programVersion{}, problem: file.Check()}
	for i, v := range slices.Concat(file.Versions, file.Stale) {
		isStale := i >= len(file.Versions) // left from an earlier write
		s.Versions = append(s.Versions, programVersion{Name: v.Name, Bytes: len(v.JSON), OK: v.Intact, Stale: isStale})
	}
	f.StateFile = s
	f.Verdict.Findings = nil
	s.Corrupt = s.problem != nil
	if s.Corrupt {
		f.Verdict.Findings = []kubelet.Finding{finding.StateCorrupt.At("", s.problem)}
	}
}

// summary converts s, the file of a program that uses checkpoint.State, to the form from which package fileanswer
// writes an answer. Such a file stores its value in several versions, and the stale ones, which an earlier write has
// left, are omitted. It returns nil if s is nil.
func (s *programState) summary() *fileanswer.ProgramState {
	if s == nil {
		return nil
	}
	summary := &fileanswer.ProgramState{Format: s.Format, Corrupt: s.Corrupt}
	for _, v := range s.Versions {
		if !v.Stale {
			summary.Versions = append(summary.Versions, v.Name)
		}
	}
	return summary
}

// versionRows returns a row for each stored version, with its size and whether its checksum matches; nil if s is nil.
func (s *programState) versionRows() (rows output.Rows) {
	if s == nil {
		return nil
	}
	for _, v := range s.Versions {
		text := v.Name + ": " + page.Count(v.Bytes, "byte", "bytes")
		if v.OK {
			text += ", checksum matches"
		} else {
			text += ", checksum does not match"
		}
		if v.Stale {
			text += ", left from an earlier write"
		}
		rows.Add("version", text)
	}
	return rows
}
