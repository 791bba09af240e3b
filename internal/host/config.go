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

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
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

// readConfig reads the configuration of the kubelet with this command line. It stores the configuration without the user's
// --set options in Snapshot.Configured, and the one to simulate, which has them applied, in Snapshot.Input.Config. It fails
// only for a setting that cannot be applied.
func (r *reader) readConfig(line config.Line) error {
	if simulatesWholeKubelet := r.opts.Only == ""; simulatesWholeKubelet {
		line = r.moveGatesToFlag(line)
	}
	r.readSource(line)
	r.checkEmptyFlags()
	if own := r.readOverriddenSource(); own != nil {
		r.snap.OverriddenSource, r.snap.Overridden = *own, new(own.Config())
	}
	r.findRuntime()
	r.learnVendorGates()
	// OwnSource keeps the files and flags as they are now, because applySettings changes Source.
	r.snap.OwnSource = r.snap.Source
	r.snap.Configured = r.snap.Source.Config()
	r.snap.Input.Config = r.snap.Configured
	return r.applySettings(line)
}

// readSource fills Snapshot.Source with the command line, and with the configuration file and drop-ins that it names.
func (r *reader) readSource(line config.Line) {
	r.snap.Vendor = launch.Patches(r.snap.Layout, cmp.Or(r.opts.Config, line.Config))
	// For a question about one manager, the file may be only a part of a configuration, without kind and apiVersion.
	simulatesOneManager := r.opts.Only != ""
	r.snap.Source = config.Source{Line: line, Part: simulatesOneManager, Vendor: r.snap.Vendor, Installed: r.snap.Kubelet.Version}
	// The full versions are needed, because some feature gates exist only from a certain patch release on. The user's versions come
	// first in the list, and so win: if the user asks about 1.36.4 on a node with 1.36.1, then 1.36.4 is simulated.
	r.snap.Source.Versions = append(slices.Clip(r.opts.Versions), r.snap.Kubelet.Version)
	r.readConfigFile()
	if err := r.readDropIns(); err != nil {
		r.snap.Gaps.Add(gap.Config, cmp.Or(r.opts.ConfigDir, line.DropInDir), err)
	}
}

// checkEmptyFlags adds a gap if the caller has given an empty list of flags, and nothing else describes the kubelet. That list
// is also what a failed command substitution leaves, so the caller has to confirm that the kubelet has only its defaults.
func (r *reader) checkEmptyFlags() {
	isEmpty := r.opts.Flags != nil && len(r.opts.Flags.Args()) == 0
	hasConfig := r.snap.Source.Main != nil || r.snap.Source.Dir != nil
	if !isEmpty || hasConfig || r.opts.NoConfig || r.snap.Gaps.Has(gap.Config) {
		return
	}
	r.snap.DefaultConfigNote = ""
	r.snap.Gaps = append(r.snap.Gaps, gap.Gap{Part: gap.Config,
		Err:  errors.New("--kubelet-flags is empty, and no configuration file was found"),
		Next: "give all of the kubelet's flags with --kubelet-flags; if it has no flags and no configuration file, add --config ''"})
}

// readOverriddenSource returns the node's own configuration if the user has given other files or flags in its place. It
// returns nil if a part of that configuration is unknown, because the user's options then describe the node as it is.
func (r *reader) readOverriddenSource() *config.Source {
	if !r.opts.isConfigOverridden() {
		return nil
	}
	return r.readOwnSource(r.opts)
}

// readOwnSource returns the node's own configuration, whatever opts gives in its place. It returns nil if a part of it is unknown.
func (r *reader) readOwnSource(opts Options) *config.Source {
	opts.Config, opts.ConfigDir, opts.NoConfig, opts.Flags = "", "", false, nil
	own := reader{snap: new(node.Snapshot), opts: opts, files: r.files}
	own.snap.Layout, own.snap.Kubelet = r.facts.Launch.Layout, r.snap.Kubelet
	own.snap.Live = r.snap.Live // on a running system, a missing file is a known fault and not missing evidence
	suppliesExtraArgs := own.snap.LacksExtraArgs() && r.opts.Flags != nil
	if own.snap.Origin == node.Presumed || suppliesExtraArgs || r.facts.Launch.Gaps.Has(gap.Config) {
		return nil
	}
	own.readSource(own.chooseFlags())
	if own.snap.Gaps.Has(gap.Config) {
		return nil
	}
	return &own.snap.Source
}

// learnVendorGates records the configured feature gates that upstream Kubernetes lacks, if the kubelet is running with this
// configuration. That kubelet evidently knows them, so they must not count as mistakes.
func (r *reader) learnVendorGates() {
	checker := crossChecker{r.snap, r.files, r.opts}
	// A kubelet of an unknown release may instead have an upstream gate that is older or newer than those that ckpt knows.
	if r.snap.Kubelet.Release != "" && checker.runsWithCurrentConfig() {
		r.snap.Vendor.Gates = foreignGates(r.snap)
		r.snap.Source.Vendor = r.snap.Vendor
	}
}

// moveGatesToFlag returns line with the feature gates that the user has given to ckpt as a flag, so that the simulated kubelet
// validates them as a real one does. It removes them from Snapshot.Input.Gates, where readAll has put them, and where they would
// apply even to a release that lacks them.
func (r *reader) moveGatesToFlag(line config.Line) config.Line {
	if len(r.opts.Gates) == 0 {
		return line
	}
	r.snap.Input.Gates = nil
	r.snap.AskedGates = r.opts.Gates
	return line.With("--feature-gates=" + config.GateList(r.opts.Gates))
}

// applySettings applies the user's --set options to Snapshot.Source, and stores the configuration that results in
// Snapshot.Input.Config. original is the kubelet's command line before these options. It fails for a setting that is invalid,
// or that would make the kubelet read other files than those that ckpt reads.
func (r *reader) applySettings(original config.Line) error {
	if len(r.opts.Settings) == 0 {
		return nil
	}
	for _, setting := range r.opts.Settings {
		if err := r.snap.Source.Change(setting, r.snap.Input.Releases); err != nil {
			return &SettingError{setting, err}
		}
		if !readsSameFiles(r.snap.Source.Line, original) {
			err := errors.New("a setting cannot change which files are read; use --config, --config-dir or --kubelet-flags for that")
			return &SettingError{setting, err}
		}
	}
	r.snap.Input.Config = r.snap.Source.Config()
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
	case r.snap.Source.Line.NoConfig: // the kubelet gets --config with an empty value
		return false
	}
	// A kubelet without --config reads no file. But the known flags may be incomplete: no service was found, or the user may have
	// given only some flags. The usual path is kubeadm's, so it is not presumed for a distribution with a layout of its own.
	flagsMayBePartial := r.snap.Origin == node.Presumed || (r.opts.Flags != nil && r.snap.Distribution == "")
	return r.snap.Source.Line.Config != "" || flagsMayBePartial
}

// readConfigFile reads the kubelet's configuration file into Snapshot.Source.Main, with secrets masked. If no flag names a
// file, it tries the usual path. If the file cannot be read, recordConfigError decides what that means for the node.
func (r *reader) readConfigFile() {
	if !r.readsConfigFile() {
		return
	}
	name := cmp.Or(r.opts.Config, r.snap.Source.Line.Config, node.ConfigFile)
	blob, err := r.loadConfigFile(name)
	if err == nil {
		r.snap.Source.Main = &config.File{Name: name, Bytes: r.opts.maskConfig(blob)}
		return
	}
	if kubeletError := r.recordConfigError(name, err); kubeletError != "" {
		// A file with an Err makes the simulated start fail with that message.
		r.snap.Source.Main = &config.File{Name: name, Bytes: r.opts.maskConfig(blob), Err: kubeletError}
	}
}

// loadConfigFile returns the unmasked content of the kubelet's configuration file name. A file that is too large is an error.
func (r *reader) loadConfigFile(name string) (blob []byte, err error) {
	// Only a file that the caller has named may be outside the node's root. The usual path is always read from the node,
	// because outside the root it would be the configuration of this machine's own kubelet.
	mayBeOutsideRoot := name != node.ConfigFile && (r.opts.Config != "" || r.opts.Flags != nil)
	if mayBeOutsideRoot {
		blob, err = r.readUserFile(name)
	} else {
		blob, err = r.files.readFile(name)
	}
	if err != nil {
		return blob, err
	}
	return blob, config.CheckSize(config.File{Name: name, Bytes: blob})
}

// recordConfigError handles err, the failure to read the kubelet's configuration file name. What the failure means depends on
// who has named the file:
//   - The kubelet's flags name it, and the kubelet would fail to read it too. The result is the kubelet's error message.
//   - Nobody names it, and the usual path does not exist. If no kubelet is installed, or if the user has given its flags, ckpt
//     assumes the default configuration and adds a note.
//   - In most other cases the configuration is unknown, which is recorded as missing evidence (a gap).
//
// Except in the first case, the result is "".
func (r *reader) recordConfigError(name string, err error) (kubeletError string) {
	namedByCaller := r.opts.Config != ""
	namedByKubelet := !namedByCaller && r.snap.Source.Line.Config != ""
	pathIsGuessed := !namedByCaller && !namedByKubelet
	if pathIsGuessed && r.snap.Source.Line.Misspells("--config") {
		return "" // the kubelet exits because of the misspelled flag, and a gap would hide that answer
	}
	if pathIsGuessed && IsMissing(err) {
		kubeletInstalled := r.snap.Kubelet.Version != "" || r.files.isDir(r.snap.Dir)
		if kubeletInstalled && r.opts.Flags == nil {
			r.snap.Gaps.Add(gap.Config, name, fmt.Errorf("there is no %s, and no systemd unit shows the kubelet's configuration", name))
		} else {
			r.snap.DefaultConfigNote = name + " does not exist, so ckpt assumes the default configuration; use --config to name another file"
		}
		return ""
	}
	if namedByKubelet {
		kubeletError = r.kubeletOpenError("open", name, err)
	}
	if kubeletError == "" {
		r.snap.Gaps.Add(gap.Config, name, err)
	}
	return kubeletError
}

// kubeletOpenError returns the message that the kubelet would print when it reads the file name, given that ckpt has failed
// to read it with err. op is the system call that the message names. It returns "" if the kubelet might succeed where ckpt
// has failed, for example because only a copy of the node lacks the file.
func (r *reader) kubeletOpenError(op, name string, err error) string {
	// A file that the node generates may be written anew before the kubelet reads it.
	if !r.snap.Live || r.snap.IsGenerated(name) || isBehindBrokenLink(r.snap, name) {
		return ""
	}
	for _, errno := range []syscall.Errno{syscall.ENOENT, syscall.ENOTDIR, syscall.EISDIR} {
		if !errors.Is(err, errno) {
			continue
		}
		if errno == syscall.EISDIR { // a directory can be opened, and only reading it fails
			op = "read"
		}
		return (&fs.PathError{Op: op, Path: name, Err: errno}).Error()
	}
	return ""
}

// readDropIns reads the drop-in files below the kubelet's --config-dir into Snapshot.Source, in the order in which the
// kubelet merges them.
//
// If the kubelet would fail to read them too, as when the directory does not exist, the kubelet's error is stored in
// Snapshot.Source, so that the simulated start fails with it. readDropIns returns an error only if ckpt cannot tell what the
// kubelet would read.
func (r *reader) readDropIns() error {
	dir := cmp.Or(r.opts.ConfigDir, r.snap.Source.Line.DropInDir)
	if dir == "" {
		return nil
	}
	r.snap.Source.Dir = &config.File{Name: dir}
	names, err := listDropIns(r.files, dir)
	if errors.Is(err, errNotADirectory) {
		r.addNote("%s is not a directory, so the kubelet reads no drop-in files (it does not follow a link there)", dir)
		return nil
	}
	if err != nil {
		if namedByCaller := r.opts.ConfigDir != ""; namedByCaller {
			return err
		}
		kubeletError := r.kubeletOpenError("lstat", dir, err)
		if kubeletError == "" { // the kubelet might be able to read the directory
			return err
		}
		r.snap.Source.Dir.Err = kubeletError
		return nil
	}
	names, err = r.replaceCopiesBySources(dir, names)
	if err != nil {
		return err
	}
	if err := r.checkCompanions(names); err != nil {
		return err
	}
	copyMayLackFiles := len(names) == 0 && !r.snap.Live
	if copyMayLackFiles && !r.opts.isConfigOverridden() { // checkOmittedConfig later looks for signs that a file is missing
		r.snap.Omitted = append(r.snap.Omitted, "a drop-in in "+dir)
	}
	return r.readDropInFiles(names)
}

// readDropInFiles reads the drop-in files with these paths into Snapshot.Source.DropIns, with secrets masked. If the kubelet
// could not read a file either, the file is stored with the kubelet's error message. For any other failure, or if the files
// are too large, it stores nothing and returns an error.
func (r *reader) readDropInFiles(names []string) error {
	files := r.files.root.WithQuota(config.MaxSize, "drop-in files")
	files.Limit = config.MaxSize
	var dropIns []config.File
	for _, name := range names {
		c, err := files.ReadFile(name, nil)
		kubeletError := ""
		if err != nil {
			kubeletError = r.kubeletOpenError("open", name, err)
			if kubeletError == "" {
				return err
			}
		}
		dropIns = append(dropIns, config.File{Name: name, Bytes: c.Bytes, Err: kubeletError})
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
	// Snapshot.Copied maps the destination of each copy to its original.
	for to, from := range sorted.All(r.snap.Copied) {
		switch {
		case path.Dir(to) != dir: // this copy does not go into dir
		case path.Ext(to) == ".conf": // a single file
			sources[to] = from
		default: // a whole directory
			copied, err := listDropIns(r.files, from+"/") // the slash makes listDropIns follow a link to the directory
			if err != nil {
				return nil, err
			}
			for _, name := range copied {
				sources[to+strings.TrimPrefix(name, from)] = name
			}
		}
	}
	// The kubelet orders the files by the paths that it sees, and not by those of their originals.
	inWalkOrder := func(a, b string) int { return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/")) }
	paths := slices.SortedFunc(maps.Keys(sources), inWalkOrder)
	for i, seenByKubelet := range paths {
		paths[i] = sources[seenByKubelet]
	}
	return paths, nil
}

// errNotADirectory is the error of listDropIns for a path that is a file, or a link that the kubelet does not follow, unless
// its name ends in .conf. The kubelet then starts without drop-in files.
var errNotADirectory = errors.New("not a directory")

// listDropIns returns the paths of the drop-in files below dir, in the kubelet's order. A drop-in is anything whose
// name ends in .conf and that is not a directory. A link to a directory is not followed.
func listDropIns(files nodeFiles, dir string) (names []string, err error) {
	info, err := files.root.Lstat(dir)
	isFileOrLink := err == nil && !info.IsDir()
	followsLink := strings.HasSuffix(dir, "/") // the kubelet follows a link only if the path ends with a slash
	if isFileOrLink && !followsLink {
		if path.Ext(dir) == ".conf" { // the kubelet then takes dir itself for its only drop-in
			return []string{dir}, nil
		}
		return nil, errNotADirectory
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
	return fmt.Errorf("%q cannot be read: %w", name, input.Cause(err))
}

// foreignGates returns the configured feature gates that no upstream release has.
func foreignGates(snap *node.Snapshot) []string {
	gates := snap.Source.Config().In(snap.Kubelet.Release).FeatureGates
	return slices.DeleteFunc(sorted.Keys(gates), config.UpstreamGate)
}
