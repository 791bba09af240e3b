package host

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

const (
	// maxDropIns bounds the files of --config-dir, and maxWalked what lies there.
	maxDropIns = 1000
	maxWalked  = 100000
)

// readConfig reads what the kubelet is configured with, with and without settings.
func (r *reader) readConfig(line config.Line) error {
	if r.Only == "" && len(r.Gates) > 0 { // a manager alone is told its gates, whoever has them
		var all []string
		for _, name := range slices.Sorted(maps.Keys(r.Gates)) {
			all = append(all, fmt.Sprintf("%s=%t", name, r.Gates[name]))
		}
		line = line.With("--feature-gates=" + strings.Join(all, ","))
		r.Question.Gates = nil
	}
	r.Source = config.Source{Line: line, Part: r.Only != ""}
	r.readMain()
	r.Gaps.Add(gap.Config, cmp.Or(r.ConfigDir, line.DropInDir), r.readDropIns())
	r.Configured = r.Source.Config()
	r.Question.Config = r.Configured
	for _, setting := range r.Settings {
		if err := r.Source.Change(setting, r.Question.Releases); err != nil {
			return &SettingError{setting, err}
		}
	}
	if len(r.Settings) > 0 {
		r.Question.Config = r.Source.Config()
	}
	return nil
}

// SettingError is about one of Where.Settings.
type SettingError struct {
	Setting string
	Err     error
}

func (e *SettingError) Error() string { return fmt.Sprintf("--set %s: %v", e.Setting, e.Err) }

// readMain reads the configuration file. That a kubelet's own flag names one that
// is not there is part of the answer.
func (r *reader) readMain() {
	if r.NoConfig || r.Config == "" && r.Source.Line.NoConfig {
		return
	}
	name := cmp.Or(r.Config, r.Source.Line.Config, node.ConfigFile)
	read := r.read
	if name != node.ConfigFile && (r.Config != "" || r.Where.Flags != nil) { // what a copy names is never a file of this machine
		read = r.readNamed
	}
	blob, err := read(name)
	fault := ""
	switch {
	case err == nil:
	case r.Config == "" && r.Source.Line.Config == "" && Missing(err):
		if installed := r.Kubelet.Version != "" || isDir(r.files, r.place(r.Dir)); installed && r.Flags == nil && len(r.FlagFiles) == 0 {
			r.Gaps.Add(gap.Config, name, fmt.Errorf("there is no %s, and no unit says how the kubelet is configured", name))
			return
		}
		r.note("%s does not exist: taken for a kubelet with the default configuration; --config names another file", name)
		return
	default:
		if r.Config == "" && r.Source.Line.Config != "" {
			fault = r.fault("open", name, err)
		}
		if fault == "" {
			r.Gaps.Add(gap.Config, name, err)
			return
		}
	}
	r.Source.Main = &config.File{Name: name, Bytes: blob, Err: fault}
}

// fault is how a kubelet words that it cannot open what its configuration names;
// "": it may be able to. A copy of a node may lack what the node has.
func (r *reader) fault(op, name string, err error) string {
	if !r.Live {
		return ""
	}
	for _, errno := range []syscall.Errno{syscall.ENOENT, syscall.ENOTDIR, syscall.EISDIR} {
		if !errors.Is(err, errno) {
			continue
		}
		if errno == syscall.EISDIR {
			op = "read"
		}
		return (&fs.PathError{Op: op, Path: name, Err: errno}).Error()
	}
	return ""
}

// readDropIns reads the files of a kubelet's --config-dir in the order in which
// it merges them: those of directories within it as well, by their names. Each
// that it would open must be read, or nothing is known.
func (r *reader) readDropIns() error {
	dir := cmp.Or(r.ConfigDir, r.Source.Line.DropInDir)
	if dir == "" {
		return nil
	}
	r.Source.Dir = &config.File{Name: dir}
	names, err := r.dropIns(dir)
	if errors.Is(err, errNoDirectory) {
		r.note("%s is not a directory, and a kubelet follows no link to one: no drop-in file counts", dir)
		return nil
	}
	if err != nil {
		if r.ConfigDir == "" {
			r.Source.Dir.Err = r.fault("lstat", dir, err)
		}
		if r.Source.Dir.Err != "" {
			return nil
		}
		return err
	}
	files := *r.files
	files.Limit = config.MaxSize
	for _, name := range names {
		c, err := files.ReadFile(name, nil)
		fault := ""
		if err != nil {
			if fault = r.fault("open", name, err); fault == "" {
				return err
			}
		}
		r.Source.DropIns = append(r.Source.DropIns, config.File{Name: name, Bytes: c.Bytes, Err: fault})
	}
	return nil
}

var errNoDirectory = errors.New("not a directory")

// dropIns walks as a kubelet does: what ends in .conf and is no directory counts,
// whatever it is; a link to a directory is not followed.
func (r *reader) dropIns(dir string) (names []string, err error) {
	tree, top := os.DirFS(dir), "."
	lstat := func(string) (fs.FileInfo, error) { return os.Lstat(dir) }
	if r.Archive != nil {
		root, err := r.files.FS("/")
		if err != nil {
			return nil, err
		}
		tree, top, lstat = root, inside(dir), root.Lstat
	} else if r.Root != "" {
		root, err := os.OpenRoot(r.Root)
		if err != nil {
			return nil, walkError(r.Root, err)
		}
		defer root.Close()
		tree, top, lstat = root.FS(), inside(dir), root.Lstat
	}
	// With a slash behind it, a link is followed.
	if info, err := lstat(top); err == nil && !info.IsDir() && !strings.HasSuffix(dir, "/") {
		if path.Ext(dir) == ".conf" {
			return []string{dir}, nil
		}
		return nil, errNoDirectory
	}
	walked := 0
	err = fs.WalkDir(tree, top, func(at string, e fs.DirEntry, err error) error {
		name := dir
		if at != top {
			name = strings.TrimSuffix(dir, "/") + "/" + strings.TrimPrefix(at, top+"/")
		}
		switch walked++; {
		case err != nil:
			return walkError(name, err)
		case walked > maxWalked:
			return fmt.Errorf("%q holds more than %d files", dir, maxWalked)
		case e.IsDir() || path.Ext(e.Name()) != ".conf":
			return nil
		}
		if names = append(names, name); len(names) > maxDropIns {
			return fmt.Errorf("%q holds more than %d drop-in files", dir, maxDropIns)
		}
		return nil
	})
	return names, err
}

// inside is path as a name below a root.
func inside(name string) string {
	return cmp.Or(strings.TrimPrefix(path.Clean("/"+filepath.ToSlash(name)), "/"), ".")
}

func walkError(name string, err error) error {
	var e *fs.PathError
	if errors.As(err, &e) {
		err = e.Err
	}
	return fmt.Errorf("%q cannot be read: %w", name, err)
}
