package host

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/systemd"
)

// LoadedUnit is what systemd says of a unit that it has loaded.
type LoadedUnit struct {
	Name     string
	HasAlias bool
	// Files are the unit file and then the drop-ins, in the order in which they apply.
	Files []string
	// Source is the file from which a generator has made the unit, or "".
	Source string
	// Start describes the command line, for [systemd.Units.StartDiffers].
	Start string
	// Since is the time from the boot until systemd last began to load its units.
	Since time.Duration
	// AsksForReload is set if systemd asks for a reload, possibly because of another unit.
	AsksForReload bool
}

// Staleness says how a loaded unit compares with its files on disk.
type Staleness int

const (
	// Fresh means that nothing shows a change.
	Fresh Staleness = iota
	// Touched means that a file has changed since the load, but possibly not in a way that matters.
	Touched
	// Stale means that the unit must not be started before a reload.
	Stale
)

// CompareWithDisk compares the unit with its files on the node at root. In doubt, the unit is Stale only if systemd asks for a reload.
func (u LoadedUnit) CompareWithDisk(root string) Staleness {
	opts := Options{Root: root}
	files := nodeFiles{root: opts.plainFiles()}
	units := systemd.Index(newLaunchHost(files, opts), "")
	service := units.Load(u.Name)
	onDisk := append([]string{service.File}, service.DropIns...)
	// ckpt does not find the drop-ins of an alias.
	seesAllFiles := len(units.Errors) == 0 && service.File != "" && service.Mask == "" && !u.HasAlias

	loaded := u.loadTime(files)
	inputs := slices.Concat(onDisk, units.DependencyDirs(u.Name))
	if u.Source != "" {
		inputs = append(inputs, u.Source)
	}
	mayHaveChanged := slices.ContainsFunc(inputs, func(file string) bool { return files.touchedSince(file, loaded) })
	if u.AsksForReload && (mayHaveChanged || !seesAllFiles || !slices.EqualFunc(onDisk, u.Files, files.isSamePath)) {
		return Stale
	}
	// systemd misses a change that keeps an old modification time. Compare the command lines, but only if something may have changed.
	// Otherwise a unit that ckpt misreads would still be Stale after every reload.
	if (mayHaveChanged || u.AsksForReload) && seesAllFiles && units.StartDiffers(u.Name, u.Start) {
		return Stale
	}
	if !loaded.IsZero() && slices.ContainsFunc(onDisk, func(file string) bool { return files.editedSince(file, loaded) }) {
		return Touched
	}
	return Fresh
}

// loadTime returns when systemd last loaded its units, or the zero time if that is unknown.
func (u LoadedUnit) loadTime(files nodeFiles) time.Time {
	recorded := files.modTime("/run/systemd/systemd-units-load")
	if recorded.IsZero() { // systemd before 250 has no such record, but makes this directory anew for each load
		return files.modTime(generatorDir)
	}
	booted := bootTime(files)
	if booted.IsZero() || u.Since == 0 {
		return time.Time{}
	}
	// systemd-analyze verify also touches the record. The time since the boot is not enough either, because the clock may have been
	// set forward. So the earlier of the two counts.
	if byUptime := booted.Add(u.Since); byUptime.Before(recorded) {
		return byUptime
	}
	return recorded
}

const generatorDir = "/run/systemd/generator" // there are also generator.early and generator.late

// isGenerated reports whether a path belongs to a generator. Generators run during a reload, so their files look like later edits.
func isGenerated(path string) bool { return strings.HasPrefix(path, generatorDir) }

// editedSince reports whether a file of a unit has changed since t. Unlike touchedSince, it is false in doubt, and ignores the
// directories that other units share.
func (f nodeFiles) editedSince(file string, t time.Time) bool {
	if isGenerated(file) || strings.Contains(file, "/system.control/") { // systemctl set-property applies its files at once
		return false
	}
	link, linkErr := f.root.Lstat(file)
	target, targetErr := f.root.Stat(file)
	dir, dirErr := f.root.Stat(path.Dir(file))
	if linkErr != nil || targetErr != nil || dirErr != nil || !target.Mode().IsRegular() {
		return false
	}
	dirWasMoved := path.Ext(path.Dir(file)) == ".d" && input.ChangeTime(dir).After(t) && !dir.ModTime().After(t)
	return dirWasMoved || input.ChangeTime(link).After(t) || input.ChangeTime(target).After(t)
}

// isSamePath reports whether two paths of the node are equal once their links are resolved.
func (f nodeFiles) isSamePath(a, b string) bool {
	resolvedA, errA := f.resolve(a)
	resolvedB, errB := f.resolve(b)
	return a == b || (errA == nil && errB == nil && resolvedA == resolvedB)
}

// touchedSince reports whether file may have been written or replaced since t, also through a link or a directory on the way to
// it. It uses change times, because mv, cp -p and package managers keep a file's old modification time.
func (f nodeFiles) touchedSince(file string, t time.Time) bool {
	const maxLinks = 40 // as in Linux
	dir, names := "/", strings.Split(strings.Trim(file, "/"), "/")
	for links := 0; len(names) > 0; {
		current := path.Join(dir, names[0])
		names = names[1:]
		info, err := f.root.Lstat(current)
		if err != nil || links > maxLinks {
			return true
		}
		changed := input.ChangeTime(info)
		// A new entry sets both times of a directory, whereas moving the directory sets only its change time.
		onlyEntriesChanged := len(names) > 0 && info.IsDir() && changed.Equal(info.ModTime())
		if !changed.Before(t) && !onlyEntriesChanged && !isGenerated(current) {
			return true
		}
		switch target := f.root.Readlink(current); {
		case target == "":
			dir = current
		case target == "/dev/null": // a masked drop-in
			return false
		default:
			if path.IsAbs(target) {
				dir = "/"
			}
			names = append(strings.Split(strings.Trim(target, "/"), "/"), names...)
			links++
		}
	}
	return false
}
