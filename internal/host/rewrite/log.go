package rewrite

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Entry is one line of the log ckpt-fix.log: the files that one run has changed.
type Entry struct {
	Time  time.Time `json:"time"`
	Files []Change  `json:"files"`
	Boot  bool      `json:"boot,omitempty"` // the run was ckpt fix --boot
}

// Change is the change of one file in the log. The old and new content are identified by their SHA-256.
type Change struct {
	File  string `json:"file"` // relative to the directory of the log
	Why   string `json:"why"`
	Basis string `json:"basis,omitempty"`
	Was   string `json:"was"` // the hash of the old content; "" if the file did not exist
	Is    string `json:"is"`  // the hash of the new content; "" if the file was deleted
	Cost  *Cost  `json:"cost,omitempty"`
	// Resealed is set if the change has kept an edit by the user.
	Resealed bool `json:"resealed,omitempty"`
}

func (c Change) isMigration() bool { return strings.HasPrefix(c.Why, ReasonMigration) }

// LastFixOf returns the last change that ckpt fix made to the file with this base name. log has the entries of ckpt-fix.log, and
// current is the content of the file now. The result is zero if that change was an undo, or if the file has changed since.
func LastFixOf(log []Entry, name string, current []byte) Change {
	for _, entry := range slices.Backward(log) {
		for _, change := range entry.Files {
			if filepath.Base(change.File) != name {
				continue
			}
			changedSince := change.Is != ContentHash(current)
			if changedSince || change.Why == ReasonUndo {
				return Change{}
			}
			return change
		}
	}
	return Change{}
}

// IsResealed reports whether ckpt fix --reseal wrote current, the content of the file with this base name. That need not be
// the last change in the log, because an undo or a restoration can bring the content back.
func IsResealed(log []Entry, name string, current []byte) bool {
	hash := sync.OnceValue(func() string { return ContentHash(current) })
	for _, entry := range log {
		for _, change := range entry.Files {
			if change.Resealed && filepath.Base(change.File) == name && change.Is == hash() {
				return true
			}
		}
	}
	return false
}

// logChanges adds an entry to the log of each of the files. unlog removes those entries again.
func (d *Dir) logChanges(files []File) (unlog func(), err error) {
	byLog := map[string][]File{}
	for _, f := range files {
		dir := cmp.Or(f.LogDir, d.Path)
		byLog[dir] = append(byLog[dir], f)
	}
	oldLogs := map[*Dir][]Entry{}
	unlog = func() {
		for dir, old := range oldLogs {
			_ = dir.writeLog(old) // if this fails, the extra entry does no harm
		}
	}
	for path, files := range sorted.All(byLog) {
		dir := d
		if path != d.Path {
			dir = &Dir{Path: path, root: d.root, files: d.files, store: d.store}
		}
		old, err := dir.addEntry(files)
		if err != nil {
			unlog()
			return nil, err
		}
		oldLogs[dir] = old
	}
	return unlog, nil
}

// addEntry logs a change of the files, and returns the log as it was before.
func (d *Dir) addEntry(files []File) (old []Entry, err error) {
	entry, err := d.newEntry(files)
	if err != nil {
		return nil, err
	}
	old, err = d.readLog()
	if err != nil {
		return nil, err
	}
	return old, d.writeLog(slices.Concat(old, []Entry{entry}))
}

// readLog returns the entries of ckpt-fix.log, oldest first, including those of a log in d.OldLogDir.
func (d *Dir) readLog() ([]Entry, error) {
	own, err := d.readLogIn(d.Path)
	if err != nil || d.OldLogDir == "" || d.OldLogDir == d.Path {
		return own, err
	}
	old, err := d.readLogIn(d.OldLogDir)
	if err != nil {
		return nil, err
	}
	prefix, err := filepath.Rel(d.Path, d.OldLogDir)
	if err != nil {
		return nil, err
	}
	all := slices.Clone(own)
	for _, entry := range old {
		for i := range entry.Files {
			entry.Files[i].File = filepath.Join(prefix, entry.Files[i].File)
		}
		wasCopied := slices.ContainsFunc(own, func(e Entry) bool { return reflect.DeepEqual(e, entry) })
		if wasCopied {
			continue
		}
		place := len(all)
		for place > 0 && all[place-1].Time.After(entry.Time) {
			place--
		}
		all = slices.Insert(all, place, entry)
	}
	return all, nil
}

// readLogIn returns the entries of the log in dir. A missing log has none.
func (d *Dir) readLogIn(dir string) ([]Entry, error) {
	path := filepath.Join(dir, Log)
	blob, err := d.files.read(path, input.MaxSize)
	return ParseLog(blob), explainError(path, err)
}

// newEntry returns the line of the log for a change of these files.
func (d *Dir) newEntry(files []File) (Entry, error) {
	entry := Entry{Time: time.Now().UTC().Truncate(time.Second), Boot: d.Boot}
	for _, f := range files {
		name, err := filepath.Rel(d.Path, f.Path)
		if err != nil {
			return Entry{}, err
		}
		change := Change{File: name, Why: f.Why, Basis: f.Basis, Was: ContentHash(f.Old), Is: ContentHash(f.New), Cost: f.Cost, Resealed: f.Resealed}
		entry.Files = append(entry.Files, change)
	}
	return entry, nil
}

// These limits bound the memory and the time needed to read a log. A limit on the size is not enough, because a change can be as
// short as "{}". A log that ckpt writes reaches maxLogSize first.
const (
	maxLogSize    = 8 << 20
	maxLogValues  = 500_000
	maxLogChanges = 50_000
)

// ParseLog decodes the newest maxEntries of the log's lines of JSON, and returns them oldest first. It skips a line that is invalid,
// or that would exceed the limits together with the newer lines.
func ParseLog(log []byte) (all []Entry) {
	log = log[max(0, len(log)-maxLogSize):]
	valuesLeft, changesLeft := maxLogValues, maxLogChanges
	for len(log) > 0 && len(all) < maxEntries {
		start := bytes.LastIndexByte(log[:len(log)-1], '\n') + 1
		line := log[start:]
		log = log[:start]

		values := 1 + bytes.Count(line, []byte(",")) // an estimate that needs no decoding
		if values > valuesLeft {
			continue
		}
		valuesLeft -= values
		var e Entry
		if json.Unmarshal(line, &e) == nil && len(e.Files) <= changesLeft {
			changesLeft -= len(e.Files)
			all = append(all, e)
		}
	}
	slices.Reverse(all)
	return all
}

// encodeLog returns the last maxEntries of the entries, as lines of JSON. It leaves out the oldest if they exceed maxLogSize.
func encodeLog(all []Entry) (text []byte, err error) {
	for _, e := range all[max(0, len(all)-maxEntries):] {
		line, err := json.Marshal(e)
		if err != nil {
			return nil, err
		}
		text = append(text, line...)
		text = append(text, '\n')
	}
	for len(text) > maxLogSize {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	if len(text) == 0 && len(all) > 0 {
		return nil, errors.New("the change is too large for " + Log + "; name fewer files")
	}
	return text, nil
}

// writeLog replaces ckpt-fix.log with these entries, or with the newest maxEntries of them.
func (d *Dir) writeLog(all []Entry) error {
	text, err := encodeLog(all)
	if err != nil {
		return err
	}
	path := filepath.Join(d.Path, Log)
	s, err := d.store(d.Path, d.Path)
	if err == nil {
		err = s.Write(Log, text)
	}
	return explainError(path, err)
}

// ContentHash returns the SHA-256 by which the log identifies a file's content. For nil, which stands for a missing
// file, it returns "".
func ContentHash(blob []byte) string {
	if blob == nil {
		return ""
	}
	s := sha256.Sum256(blob)
	return hex.EncodeToString(s[:])
}
