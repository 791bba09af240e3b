package systemd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Files are the files of a machine, by absolute path.
type Files interface {
	// Read returns a file's content, and ErrMissing if there is no such file.
	Read(path string) ([]byte, error)
	// Names lists a directory in order, without hidden files; or returns ErrMissing.
	Names(dir string) ([]string, error)
	// Link returns the target of a symbolic link, or "" if path is not a link.
	Link(path string) string
}

// ErrMissing is the error of Files for what does not exist.
var ErrMissing = errors.New("it does not exist")

// unitDirs are where systemd looks for system units, in order of precedence.
var unitDirs = []string{
	"/etc/systemd/system.control", "/run/systemd/system.control", "/run/systemd/transient", "/run/systemd/generator.early",
	"/etc/systemd/system", "/etc/systemd/system.attached", "/run/systemd/system", "/run/systemd/system.attached",
	"/run/systemd/generator", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system",
	"/run/systemd/generator.late",
}

// Units is an index of a machine's unit directories.
type Units struct {
	// Errors are the directories that could not be listed.
	Errors   []*Error
	files    Files
	hostname string
	paths    map[string][]string // by base name, in order of precedence
}

// Index reads the names in all of systemd's unit directories through files. It returns them as Units, from which a service
// can then be loaded. hostname is the value of the specifier %H, or "" if that is unknown.
func Index(files Files, hostname string) *Units {
	u := &Units{files: files, hostname: hostname, paths: map[string][]string{}}
	for _, dir := range unitDirs {
		names, err := files.Names(dir)
		if err != nil && !errors.Is(err, ErrMissing) {
			u.Errors = append(u.Errors, &Error{File: dir, Err: err})
		}
		for _, name := range names {
			u.paths[name] = append(u.paths[name], dir+"/"+name)
		}
	}
	return u
}

// Services returns the names of the services that have a unit file or drop-ins, sorted.
func (u *Units) Services() (names []string) {
	for name := range u.paths {
		name = strings.TrimSuffix(name, ".d")
		isTemplate := strings.HasSuffix(name, "@.service")
		if strings.HasSuffix(name, ".service") && !isTemplate {
			names = append(names, name)
		}
	}
	return sorted.Unique(names)
}

// Enabled reports whether a target wants or requires the service.
func (u *Units) Enabled(service string) bool {
	for name, dirs := range u.paths {
		listsDependencies := strings.HasSuffix(name, ".target.wants") || strings.HasSuffix(name, ".target.requires")
		linksToService := func(dir string) bool { return u.files.Link(dir+"/"+service) != "" }
		if listsDependencies && slices.ContainsFunc(dirs, linksToService) {
			return true
		}
	}
	return false
}

// DependencyDirs returns the directories whose links add dependencies to the service.
func (u *Units) DependencyDirs(service string) []string {
	return slices.Concat(u.paths[service+".wants"], u.paths[service+".requires"], u.paths[service+".upholds"])
}

// Service describes a service as its unit file, drop-ins and environment files define it.
type Service struct {
	Name string
	File string // the unit file; "": there is none
	// DropIns are the drop-in files, in the order in which they apply.
	DropIns []string
	// Mask is the file that masks the service; "": none. The other fields describe the
	// service as it is without that file.
	Mask string

	// Start are the commands of ExecStart.
	Start []Command
	// Hooks are the other commands of a restart: ExecStop, ExecStopPost, ExecCondition
	// and ExecStartPre. Those that are not understood are left out.
	Hooks            []Command
	WorkingDirectory string
	// Slices are those that systemd starts with the service: its own, and those that it wants or requires.
	Slices []string

	Env map[string]Word
	// Uncertain are the variables whose value is not known, with the reason.
	Uncertain map[string]*Error
	// Absent are the environment files that do not exist.
	Absent []EnvFile
	// Errors are the reasons why Start may be wrong.
	Errors []*Error
}

// Limits for the files of one service.
const (
	maxFiles = 1000
	maxBytes = 1 << 20
)

// loader collects the settings of one service from its files, and builds the Service from them.
type loader struct {
	Service
	files      Files
	specifiers specifiers
	settings   map[string][]setting // by key, in the order in which the unit file and the drop-ins give them
	// What counts against maxFiles, maxBytes and maxCommand.
	fileCount, fileBytes, expandedBytes int
}

func (u *Units) newLoader(name string) *loader {
	return &loader{
		Service:    Service{Name: name, Env: map[string]Word{}, Uncertain: map[string]*Error{}},
		files:      u.files,
		specifiers: newSpecifiers(name, u.hostname),
		settings:   map[string][]setting{},
	}
}

// Load reads a service, such as "kubelet.service", from its unit file, its drop-ins and its environment files. What cannot be
// read or understood is in the result's Errors.
func (u *Units) Load(name string) *Service {
	l := u.newLoader(name)
	l.readUnitFile(u)
	l.readDropIns(u)
	l.loadEnvironment()
	l.loadCommands()
	l.loadSlices()
	l.loadWorkingDirectory()
	l.reportChangedRoot()
	return &l.Service
}

// loadSlices collects the slices that systemd starts with the service: its own, and those that it wants or requires.
func (l *loader) loadSlices() {
	for _, s := range slices.Concat(l.settings["Slice"], l.settings["Wants"], l.settings["Requires"]) {
		for unit := range strings.FieldsSeq(s.value) {
			if strings.HasSuffix(unit, ".slice") {
				l.Slices = append(l.Slices, unit)
			}
		}
	}
}

// reportChangedRoot records an error for each setting that gives the service a root directory of its own. The paths in
// the service's commands then do not refer to the files that ckpt reads.
func (l *loader) reportChangedRoot() {
	for _, s := range slices.Concat(l.settings["RootDirectory"], l.settings["RootImage"]) {
		l.addError(s.wrapError(fmt.Errorf("because of %s, the service does not see the host's files", s.key)))
	}
}

// readUnitFile applies the service's unit file of the highest precedence, or else that of its template.
//
// A file that is empty or links to /dev/null masks the service. Such a file is recorded in l.Mask, and the search goes on, so
// that the result describes the service as it would be without the mask.
func (l *loader) readUnitFile(u *Units) {
	for _, file := range slices.Concat(u.paths[l.Name], u.paths[templateOf(l.Name)]) {
		text, exists := l.readFile(file)
		readFailed := len(l.Errors) > 0 // the unit file is read first, so any error is from this read
		isMask := exists && text == "" && !readFailed
		if isMask {
			l.Mask = file
			continue
		}
		l.File = file
		l.applyFile(file, text, exists)
		return
	}
}

// loadCommands parses the service's ExecStart settings into l.Start, and the other commands that a restart runs into l.Hooks.
// Only an invalid ExecStart is recorded as an error, because the other commands do not decide the kubelet's flags.
func (l *loader) loadCommands() {
	for _, s := range l.settings["ExecStart"] {
		commands, err := l.parseCommands(s)
		l.Start = append(l.Start, commands...)
		l.addError(err)
	}
	for _, key := range []string{"ExecStop", "ExecStopPost", "ExecCondition", "ExecStartPre"} {
		for _, s := range l.settings[key] {
			commands, _ := l.parseCommands(s)
			l.Hooks = append(l.Hooks, commands...)
		}
	}
}

// loadWorkingDirectory sets l.WorkingDirectory from the last such setting. A directory that ckpt cannot work out is recorded as
// an error, because the meaning of each relative path depends on it.
func (l *loader) loadWorkingDirectory() {
	settings := l.settings["WorkingDirectory"]
	if len(settings) == 0 {
		return
	}
	last := settings[len(settings)-1]
	dir, err := l.resolveWorkingDirectory(last.value)
	if err != nil {
		l.addError(last.wrapError(err))
		return
	}
	l.WorkingDirectory = dir
}

// resolveWorkingDirectory returns the directory that a value of WorkingDirectory= stands for.
func (l *loader) resolveWorkingDirectory(value string) (string, error) {
	dir, err := l.specifiers.expand(strings.TrimPrefix(value, "-")) // "-" only makes the directory optional
	if err != nil {
		return "", err
	}
	if dir == "~" {
		return l.homeDirectory()
	}
	return dir, nil
}

// homeDirectory returns the home directory of the user that the service runs as, which is root by default. It fails for any other
// user, because ckpt does not read the node's user database.
func (l *loader) homeDirectory() (string, error) {
	user := "root"
	if settings := l.settings["User"]; len(settings) > 0 {
		user = settings[len(settings)-1].value
	}
	if user != "root" && user != "0" {
		return "", errors.New("the home directory of the service's user is not known")
	}
	return "/root", nil
}

// templateOf returns a@.service for a@b.service, and "" for a service that is no instance.
func templateOf(name string) string {
	if prefix, _, ok := strings.Cut(name, "@"); ok {
		return prefix + "@.service"
	}
	return ""
}

// readDropIns applies the service's drop-in files in the order of their names. If several files have the same name, it applies
// only the one in the directory of the highest precedence.
func (l *loader) readDropIns(u *Units) {
	pathByName := map[string]string{}
	for _, dir := range u.dropInDirs(l.Name) {
		for _, name := range l.listDir(dir) {
			if pathByName[name] == "" && strings.HasSuffix(name, ".conf") {
				pathByName[name] = dir + "/" + name
			}
		}
	}
	for _, file := range sorted.All(pathByName) {
		l.DropIns = append(l.DropIns, file)
		text, exists := l.readFile(file)
		l.applyFile(file, text, exists)
	}
}

// dropInDirs returns the existing directories with drop-in files for a service, highest precedence first.
//
// They are ordered by the unit directory that they are in, so /etc comes before /usr/lib. Within one unit directory, the one that
// names the service most exactly comes first. The directories service.d, which apply to all services, come last.
func (u *Units) dropInDirs(service string) (dirs []string) {
	// The drop-ins of a-b.service are in a-b.service.d and a-.service.d. An instance also gets those of its template.
	// For a service without a template, the second name is ".d". That matches nothing, because u has no hidden files.
	dirNames := []string{service + ".d", templateOf(service) + ".d"}
	for i := len(service) - 1; i > 0; i-- {
		if service[i] == '-' {
			dirNames = append(dirNames, service[:i+1]+".service.d")
		}
	}
	for _, unitDir := range unitDirs {
		for _, name := range dirNames {
			if dir := unitDir + "/" + name; slices.Contains(u.paths[name], dir) {
				dirs = append(dirs, dir)
			}
		}
	}
	return append(dirs, u.paths["service.d"]...)
}

// applyFile adds the settings of a unit file or drop-in to l.settings. As in systemd, an empty value, such as "ExecStart=",
// removes all earlier values of its key.
//
// text and exists are the results of reading file. The caller has seen the file's name in a directory, so a file that does not
// exist must be a dangling link. That is recorded as an error.
func (l *loader) applyFile(file, text string, exists bool) {
	if !exists {
		l.addError(&Error{File: file, Err: errors.New("it links to a file that does not exist")})
	}
	settings, err := parseUnit(file, text)
	l.addError(err)
	for _, s := range settings {
		if s.value == "" {
			delete(l.settings, s.key)
		} else {
			l.settings[s.key] = append(l.settings[s.key], s)
		}
	}
}

// addError records err, unless it is nil.
func (l *loader) addError(err *Error) {
	if err != nil {
		l.Errors = append(l.Errors, err)
	}
}

// countFile counts one more file of size bytes against maxFiles and maxBytes, and reports whether both still hold. The
// first file beyond them is recorded as an error.
func (l *loader) countFile(file string, size int) bool {
	if l.overLimits() {
		return false // an earlier call has recorded the error
	}
	l.fileCount++
	l.fileBytes += size
	if l.overLimits() {
		l.addError(&Error{File: file, Err: fmt.Errorf("the service has more than %d files or %d MiB", maxFiles, maxBytes>>20)})
		return false
	}
	return true
}

// overLimits reports whether the service has used more than maxFiles files or maxBytes bytes.
func (l *loader) overLimits() bool { return l.fileCount > maxFiles || l.fileBytes > maxBytes }

// readFile returns a file's text, and whether the file exists. A link to /dev/null exists and is empty. A file that cannot
// be read or exceeds the limits is also returned as existing and empty, and the error is added to l.Errors.
func (l *loader) readFile(file string) (text string, exists bool) {
	if l.overLimits() {
		return "", true
	}
	blob, err := l.files.Read(file)
	if withinLimits := l.countFile(file, len(blob)); !withinLimits {
		return "", true // countFile has recorded the error
	}
	switch {
	case err == nil:
		return string(blob), true
	case strings.HasSuffix(l.files.Link(file), "/dev/null"):
		return "", true
	case errors.Is(err, ErrMissing):
		return "", false
	}
	l.addError(&Error{File: file, Err: err})
	return "", true
}

// listDir returns the names in dir, which counts as one file against maxFiles. It records an error, unless dir is
// merely missing.
func (l *loader) listDir(dir string) []string {
	if !l.countFile(dir, 0) {
		return nil
	}
	names, err := l.files.Names(dir)
	if err != nil && !errors.Is(err, ErrMissing) {
		l.addError(&Error{File: dir, Err: err})
	}
	return names
}
