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
	Name string
	// Files are the unit file and then the drop-ins, in the order in which they apply.
	Files []string
	// Since is the time from the boot until systemd last began to load its units.
	Since time.Duration
}

// MatchesDisk reports whether the node at root still has the files that systemd loaded for the unit, all unchanged. In doubt, it
// returns false.
func (u LoadedUnit) MatchesDisk(root string) bool {
	opts := Options{Root: root}
	files := nodeFiles{root: opts.plainFiles()}
	units := systemd.Index(newLaunchHost(files, opts), "")
	service := units.Load(u.Name)
	onDisk := append([]string{service.File}, service.DropIns...)
	hasUnitFile := service.File != "" && service.Mask == ""
	if len(units.Errors) > 0 || !hasUnitFile || !slices.EqualFunc(onDisk, u.Files, files.isSamePath) {
		return false
	}
	// systemd records the time of the load in this file, but systemd-analyze verify also touches the file. The time since the
	// boot is not enough either, because the clock may have been set forward. So the earlier of the two counts.
	loaded := files.modTime("/run/systemd/systemd-units-load")
	if byUptime := bootTime(files).Add(u.Since); byUptime.Before(loaded) {
		loaded = byUptime
	}
	return !slices.ContainsFunc(append(onDisk, units.DependencyDirs(u.Name)...), func(file string) bool {
		return files.touchedSince(file, loaded)
	})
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
		if !changed.Before(t) && !onlyEntriesChanged {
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
