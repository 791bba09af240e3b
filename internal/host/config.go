package host

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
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
		r.Input.Gates, r.AskedGates = nil, r.Gates
	}
	r.Source = config.Source{Line: line, Part: r.Only != "", Vendor: r.Vendor}
	r.Source.Versions = append(slices.Clip(r.Versions), r.Kubelet.Version)
	r.readMain()
	r.Gaps.Add(gap.Config, cmp.Or(r.ConfigDir, line.DropInDir), r.readDropIns())
	r.findRuntime()
	if r.witnessed() {
		r.Vendor.Gates = r.foreignGates()
		r.Source.Vendor = r.Vendor
	}
	r.Configured = r.Source.Config()
	r.Input.Config = r.Configured
	for _, setting := range r.Settings {
		if err := r.Source.Change(setting, r.Input.Releases); err != nil {
			return &SettingError{setting, err}
		}
		if now := r.Source.Line; now.Config != line.Config || now.NoConfig != line.NoConfig || now.DropInDir != line.DropInDir ||
			cmp.Or(now.RootDir, node.StateDir) != cmp.Or(line.RootDir, node.StateDir) {
			return &SettingError{setting, errors.New("a setting cannot change which files are read; --config, --config-dir and --kubelet-flags can")}
		}
	}
	if len(r.Settings) > 0 {
		r.Input.Config = r.Source.Config()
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
	if r.Config+r.Source.Line.Config == "" && r.Origin != node.Presumed && (r.Flags == nil || r.Distribution != "") {
		return // a kubelet reads no file that it is not given
	}
	name := cmp.Or(r.Config, r.Source.Line.Config, node.ConfigFile)
	read := r.read
	if name != node.ConfigFile && (r.Config != "" || r.Options.Flags != nil) { // what a copy names is never a file of this machine
		read = r.readNamed
	}
	blob, err := read(name)
	fault := ""
	switch {
	case err == nil:
	case r.Config+r.Source.Line.Config == "" && r.Source.Line.Misspells("--config"):
		return // the kubelet ends at that flag, and a gap would hide it
	case r.Config == "" && r.Source.Line.Config == "" && Missing(err):
		if installed := r.Kubelet.Version != "" || isDir(r.files, r.place(r.Dir)); installed && r.Flags == nil {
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
	if !r.Live || r.IsGenerated(name) {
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
	if names, err = r.withCopies(dir, names); err != nil {
		return err
	}
	if len(names) == 0 && !r.Live && !r.configNamed() {
		r.Omitted = append(r.Omitted, "a drop-in in "+dir)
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

// withCopies puts the files that the node copies into dir at each start in the place of their
// copies, which may be out of date.
func (r *reader) withCopies(dir string, names []string) ([]string, error) {
	sources := map[string]string{}
	for _, name := range names {
		sources[name] = name
	}
	for _, to := range slices.Sorted(maps.Keys(r.Copied)) {
		switch from := r.Copied[to]; {
		case path.Dir(to) != dir:
		case path.Ext(to) == ".conf":
			sources[to] = from
		default:
			copied, err := r.dropIns(from + "/")
			if err != nil {
				return nil, err
			}
			for _, name := range copied {
				sources[to+strings.TrimPrefix(name, from)] = name
			}
		}
	}
	names = slices.SortedFunc(maps.Keys(sources), func(a, b string) int { return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/")) })
	for i, name := range names {
		names[i] = sources[name]
	}
	return names, nil
}

var errNoDirectory = errors.New("not a directory")

// dropIns walks as a kubelet does: what ends in .conf and is no directory counts,
// whatever it is; a link to a directory is not followed.
func (r *reader) dropIns(dir string) (names []string, err error) {
	// With a slash behind it, a link is followed.
	if info, err := r.files.Lstat(dir); err == nil && !info.IsDir() && !strings.HasSuffix(dir, "/") {
		if path.Ext(dir) == ".conf" {
			return []string{dir}, nil
		}
		return nil, errNoDirectory
	}
	tree, err := r.files.FS(dir)
	if err != nil {
		return nil, walkError(dir, cmp.Or(errors.Unwrap(err), err))
	}
	walked := 0
	err = fs.WalkDir(tree, ".", func(at string, e fs.DirEntry, err error) error {
		name := dir
		if at != "." {
			name = strings.TrimSuffix(dir, "/") + "/" + at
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

func walkError(name string, err error) error {
	var e *fs.PathError
	if errors.As(err, &e) {
		err = e.Err
	}
	return fmt.Errorf("%q cannot be read: %w", name, err)
}
