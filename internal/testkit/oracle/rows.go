package oracle

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"unicode/utf8"
)

// Row is a file with what every kubelet said of it: a line of
// testdata/mutations/*.jsonl.gz.
type Row struct {
	Name       string               `json:"name"`
	Base       string               `json:"base,omitempty"`     // the genuine file that was changed: KIND/PATCH/CASE.json
	FileName   string               `json:"fileName,omitempty"` // on the node
	Kind       string               `json:"kind"`
	Policy     string               `json:"policy"`
	Containers map[string][2]string `json:"containers,omitempty"`
	Content    *string              `json:"content,omitempty"` // the file, or else B64
	B64        []byte               `json:"b64,omitempty"`
	Kubelets   map[string]RowAnswer `json:"kubelets"` // by Label
}

// RowAnswer is the part of an Answer that a Row keeps.
type RowAnswer struct {
	Accepted  bool   `json:"accepted"`
	Error     string `json:"error,omitempty"`
	SameState bool   `json:"sameStateAsUnmutated,omitempty"` // as restored from Base
	Panic     bool   `json:"panic,omitempty"`
}

// Blob returns the bytes of the file.
func (r *Row) Blob() []byte {
	if r.Content != nil {
		return []byte(*r.Content)
	}
	return r.B64
}

// SetBlob stores the bytes as text if they are text.
func (r *Row) SetBlob(b []byte) {
	r.Content, r.B64 = nil, nil
	if utf8.Valid(b) && len(b) > 0 {
		s := string(b)
		r.Content = &s
		return
	}
	r.B64 = b
}

// ReadRows reads a file of rows.
func ReadRows(path string) ([]Row, error) { return ReadLines[Row](path) }

// ReadLines reads a compressed file of one JSON value a line.
func ReadLines[T any](path string) ([]T, error) { return ReadEvery[T](path, 1) }

// ReadEvery is ReadLines for every nth line. It does not decode the others.
func ReadEvery[T any](path string, n int) ([]T, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	var rows []T
	lines := bufio.NewScanner(z)
	lines.Buffer(nil, 64<<20)
	for i := 0; lines.Scan(); i++ {
		if i%n != 0 {
			continue
		}
		var r T
		if err := json.Unmarshal(lines.Bytes(), &r); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, i+1, err)
		}
		rows = append(rows, r)
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return rows, nil
}

// WriteRows writes a file of rows. The same rows give the same bytes.
func WriteRows(path string, rows []Row) error {
	var buf bytes.Buffer
	z := gzip.NewWriter(&buf)
	enc := json.NewEncoder(z)
	enc.SetEscapeHTML(false)
	for i := range rows {
		if err := enc.Encode(&rows[i]); err != nil {
			return err
		}
	}
	if err := z.Close(); err != nil {
		return err
	}
	return os.WriteFile(path, buf.Bytes(), 0o644)
}
