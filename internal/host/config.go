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
	"github.com/kubeckpt/ckpt/internal/sorted"
)

const (
	// maxDropIns bounds the files of --config-dir, and maxWalked all entries below it.
	maxDropIns = 1000
	maxWalked  = 100000
)

// readConfig reads the configuration of the kubelet with this command line. It stores the node's own configuration in
// Snapshot.Configured, and the one to simulate, which has Options.Settings applied, in Snapshot.Input.Config. It fails
// only for a setting that cannot be applied.
func (r *reader) readConfig(line config.Line) error {
	if r.opts.Only == "" && len(r.opts.Gates) > 0 { // a single manager gets the gates directly, whether or not its release has them
		line = line.With("--feature-gates=" + config.GateList(r.opts.Gates))
		r.snap.Input.Gates = nil
		r.snap.AskedGates = r.opts.Gates
	}
	r.snap.Source = config.Source{Line: line, Part: r.opts.Only != "", Vendor: r.snap.Vendor, Installed: r.snap.Kubelet.Version}
	r.snap.Source.Versions = append(slices.Clip(r.opts.Versions), r.snap.Kubelet.Version)
	r.readConfigFile()
	if err := r.readDropIns(); err != nil {
		r.snap.Gaps.Add(gap.Config, cmp.Or(r.opts.ConfigDir, line.DropInDir), err)
	}
	r.findRuntime()
	checker := crossChecker{r.snap, r.files, r.opts}
	if checker.runsWithCurrentConfig() { // the kubelet runs with these gates, so it has them even if upstream does not
		r.snap.Vendor.Gates = foreignGates(r.snap)
		r.snap.Source.Vendor = r.snap.Vendor
	}
	r.snap.OwnSource = r.snap.Source
	r.snap.Configured = r.snap.Source.Config()
	r.snap.Input.Config = r.snap.Configured
	for _, setting := range r.opts.Settings {
		if err := r.snap.Source.Change(setting, r.snap.Input.Releases); err != nil {
			return &SettingError{setting, err}
		}
		if !readsSameFiles(r.snap.Source.Line, line) {
			err := errors.New("a setting cannot change which files are read; use --config, --config-dir or --kubelet-flags for that")
			return &SettingError{setting, err}
		}
	}
	if len(r.opts.Settings) > 0 {
		r.snap.Input.Config = r.snap.Source.Config()
	}
	return nil
}

// readsSameFiles reports whether two command lines name the same configuration and state files.
func readsSameFiles(a, b config.Line) bool {
	return a.Config == b.Config && a.NoConfig == b.NoConfig && a.DropInDir == b.DropInDir &&
		cmp.Or(a.RootDir, node.StateDir) == cmp.Or(b.RootDir, node.StateDir)
}

// SettingError says why one of Options.Settings (--set) cannot be applied.
type SettingError struct {
	Setting string
	Err     error
}

func (e *SettingError) Error() string { return fmt.Sprintf("--set %s: %v", e.Setting, e.Err) }

// readsConfigFile reports whether a configuration file of the kubelet should be read. That is so if the caller or the
// kubelet's flags name one. It is also so if ckpt may not know all flags; the file is then presumed to be at the usual
// path.
func (r *reader) readsConfigFile() bool {
	switch {
	case r.opts.NoConfig:
		return false
	case r.opts.Config != "":
		return true
	case r.snap.Source.Line.NoConfig:
		return false
	}
	// A kubelet without --config reads no file, but ckpt may not know all of its flags.
	flagsMayBePartial := r.snap.Origin == node.Presumed || (r.opts.Flags != nil && r.snap.Distribution == "")
	return r.snap.Source.Line.Config != "" || flagsMayBePartial
}

// readConfigFile reads the kubelet's configuration file into Snapshot.Source.Main. If ckpt cannot read the file and the
// kubelet would fail in the same way, the kubelet's error is stored there instead, so that the simulated start fails too.
// Any other failure adds a gap, or only a note if no flag names the file and the defaults can be assumed.
func (r *reader) readConfigFile() {
	if !r.readsConfigFile() {
		return
	}
	presumed := r.opts.Config == "" && r.snap.Source.Line.Config == ""
	name := cmp.Or(r.opts.Config, r.snap.Source.Line.Config, node.ConfigFile)
	read := r.files.readFile
	namedByCaller := name != node.ConfigFile && (r.opts.Config != "" || r.opts.Flags != nil)
	if namedByCaller { // only such a file may be outside the root
		read = r.readUserFile
	}
	blob, err := read(name)
	if err == nil {
		err = config.CheckSize(config.File{Name: name, Bytes: blob})
	}
	fault := "" // the kubelet's own message, if it cannot read the file either
	switch {
	case err == nil:
	case presumed && r.snap.Source.Line.Misspells("--config"):
		return // the kubelet exits because of the misspelled flag, and a gap would hide that answer
	case presumed && IsMissing(err):
		installed := r.snap.Kubelet.Version != "" || r.files.isDir(r.snap.Dir)
		if installed && r.opts.Flags == nil {
			r.snap.Gaps.Add(gap.Config, name, fmt.Errorf("there is no %s, and no systemd unit shows the kubelet's configuration", name))
			return
		}
		r.addNote("%s does not exist, so ckpt assumes the default configuration; use --config to name another file", name)
		return
	default:
		if r.opts.Config == "" && r.snap.Source.Line.Config != "" {
			fault = r.kubeletOpenError("open", name, err)
		}
		if fault == "" {
			r.snap.Gaps.Add(gap.Config, name, err)
			return
		}
	}
	r.snap.Source.Main = &config.File{Name: name, Bytes: r.opts.maskConfig(blob), Err: fault}
}

// kubeletOpenError returns the message that the kubelet would print when it reads the file name, given that ckpt has failed
// to read it with err. op is the system call that the message names. It returns "" if the kubelet might succeed where ckpt
// has failed, for example because only a copy of the node lacks the file.
func (r *reader) kubeletOpenError(op, name string, err error) string {
	if !r.snap.Live || r.snap.IsGenerated(name) {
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

// readDropIns reads the drop-in files below the kubelet's --config-dir into Snapshot.Source, in the order in which the
// kubelet merges them. It stores an error that the kubelet would meet too in Snapshot.Source, and returns any other
// error.
func (r *reader) readDropIns() error {
	dir := cmp.Or(r.opts.ConfigDir, r.snap.Source.Line.DropInDir)
	if dir == "" {
		return nil
	}
	r.snap.Source.Dir = &config.File{Name: dir}
	names, err := listDropIns(r.files, dir)
	if errors.Is(err, errNoDirectory) {
		r.addNote("%s is not a directory, so the kubelet reads no drop-in files (it does not follow a link there)", dir)
		return nil
	}
	if err != nil {
		if r.opts.ConfigDir == "" {
			r.snap.Source.Dir.Err = r.kubeletOpenError("lstat", dir, err)
		}
		if r.snap.Source.Dir.Err != "" {
			return nil
		}
		return err
	}
	names, err = r.replaceCopiesBySources(dir, names)
	if err == nil {
		err = r.checkCompanions(names)
	}
	if err != nil {
		return err
	}
	if len(names) == 0 && !r.snap.Live && !r.opts.isConfigOverridden() {
		r.snap.Omitted = append(r.snap.Omitted, "a drop-in in "+dir)
	}
	files := r.files.root.WithQuota(config.MaxSize, "drop-in files")
	files.Limit = config.MaxSize
	var dropIns []config.File
	for _, name := range names {
		c, err := files.ReadFile(name, nil)
		fault := ""
		if err != nil {
			fault = r.kubeletOpenError("open", name, err)
			if fault == "" {
				return err
			}
		}
		dropIns = append(dropIns, config.File{Name: name, Bytes: c.Bytes, Err: fault})
	}
	if err := config.CheckSize(dropIns...); err != nil {
		return err
	}
	for i, f := range dropIns {
		dropIns[i].Bytes = r.opts.maskConfig(f.Bytes)
	}
	r.snap.Source.DropIns = dropIns
	return nil
}

// replaceCopiesBySources takes the paths of the drop-ins that were found in dir (names), and returns the paths to read
// instead, in the kubelet's order. Some distributions copy files into dir at each start. The copies may be out of date, so
// the result has the paths of their originals.
func (r *reader) replaceCopiesBySources(dir string, names []string) ([]string, error) {
	sources := map[string]string{} // the file to read, by the path that the kubelet will see
	for _, name := range names {
		sources[name] = name
	}
	for to, from := range sorted.All(r.snap.Copied) {
		switch {
		case path.Dir(to) != dir: // copied elsewhere
		case path.Ext(to) == ".conf":
			sources[to] = from
		default: // a whole directory
			copied, err := listDropIns(r.files, from+"/")
			if err != nil {
				return nil, err
			}
			for _, name := range copied {
				sources[to+strings.TrimPrefix(name, from)] = name
			}
		}
	}
	// Comparing the paths element by element gives the order of a walk through the directory.
	names = slices.SortedFunc(maps.Keys(sources), func(a, b string) int {
		return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/"))
	})
	for i, name := range names {
		names[i] = sources[name]
	}
	return names, nil
}

var errNoDirectory = errors.New("not a directory")

// listDropIns returns the paths of the drop-in files below dir, in the kubelet's order. A drop-in is anything whose
// name ends in .conf and that is not a directory. A link to a directory is not followed.
func listDropIns(files nodeFiles, dir string) (names []string, err error) {
	// The kubelet follows a link only if the path ends with a slash.
	if info, err := files.root.Lstat(dir); err == nil && !info.IsDir() && !strings.HasSuffix(dir, "/") {
		if path.Ext(dir) == ".conf" {
			return []string{dir}, nil
		}
		return nil, errNoDirectory
	}
	tree, err := files.root.FS(dir)
	if err != nil {
		return nil, unreadableError(dir, cmp.Or(errors.Unwrap(err), err))
	}
	walked := 0
	err = fs.WalkDir(tree, ".", func(at string, e fs.DirEntry, err error) error {
		name := dir
		if at != "." {
			name = strings.TrimSuffix(dir, "/") + "/" + at
		}
		walked++
		switch {
		case err != nil:
			return unreadableError(name, err)
		case walked > maxWalked:
			return fmt.Errorf("%q contains more than %d files", dir, maxWalked)
		case e.IsDir() || path.Ext(e.Name()) != ".conf":
			return nil
		}
		names = append(names, name)
		if len(names) > maxDropIns {
			return fmt.Errorf("%q contains more than %d drop-in files", dir, maxDropIns)
		}
		return nil
	})
	return names, err
}

// unreadableError returns an error that says why the file name cannot be read, without repeating the path in err.
func unreadableError(name string, err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	return fmt.Errorf("%q cannot be read: %w", name, err)
}

// foreignGates returns the configured feature gates that no upstream release has.
func foreignGates(snap *node.Snapshot) []string {
	gates := snap.Source.Config().In(snap.Kubelet.Release).FeatureGates
	return slices.DeleteFunc(sorted.Keys(gates), config.UpstreamGate)
}
