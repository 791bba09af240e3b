package host

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"sync"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// dynamicCDIDirs are where drivers write CDI files by default. On most nodes, both paths lead to the same directory.
var dynamicCDIDirs = []string{"/run/cdi", "/var/run/cdi"}

// maxCDIFile bounds what is decoded as YAML. The files of NVIDIA's driver have some kilobytes for each GPU.
const maxCDIFile = 1 << 20

// defaultCDIDirs are where the container runtime looks for CDI files, unless its configuration names directories.
var defaultCDIDirs = append(slices.Clone(dynamicCDIDirs), "/etc/cdi")

// cdiDirs returns the directories in which the container runtime may look for CDI files.
func cdiDirs(files nodeFiles) []string {
	named := collections.MapSlice(configuredDirs(files, dradriver.CDIDirsIn), path.Clean)
	if len(named) == 0 {
		return defaultCDIDirs
	}
	namesDynamicDir := slices.ContainsFunc(dynamicCDIDirs, func(dir string) bool { return slices.Contains(named, dir) })
	if namesDynamicDir { // a copy of a node may lack the link from one path to the other
		return append(slices.Clone(dynamicCDIDirs), named...)
	}
	return named
}

// findCDIDevices looks for the definitions of the CDI devices with these IDs in the CDI files of the directories dirs. The
// result says for each device what was found, and lists the files that are invalid or unreadable. A device is left out if
// ckpt cannot tell whether any file defines it.
func (r driverReader) findCDIDevices(dirs, ids []string) dradriver.Evidence {
	if len(ids) == 0 {
		return dradriver.Evidence{}
	}
	scan := r.newCDIScan()
	var scanned []dradriver.CDIDirectory
	seen := map[string]bool{}
	for _, dir := range dirs {
		resolved, _ := r.files.resolve(dir)
		if seen[cmp.Or(resolved, dir)] { // a link, such as /var/run/cdi, leads to a directory that was already read
			continue
		}
		seen[cmp.Or(resolved, dir)] = true
		scanned = append(scanned, scan.readDir(dir))
	}
	sawAllFiles := r.seesDynamicCDIFiles() && scan.found.Unread == nil
	inDefaultDirs := sync.OnceValue(func() []dradriver.CDIDirectory { return collections.MapSlice(defaultCDIDirs, r.newCDIScan().readDir) })
	for _, id := range ids {
		device := dradriver.FindCDIDevice(id, scanned, sawAllFiles)
		if device.Definition == dradriver.Undefined { // the driver may write to a directory that the runtime no longer reads
			device.Files = dradriver.FindCDIDevice(id, inDefaultDirs(), sawAllFiles).Files
		}
		if device.Definition == dradriver.DefinitionUnknown {
			continue
		}
		if scan.found.CDI == nil {
			scan.found.CDI = map[string]dradriver.CDIDevice{}
		}
		scan.found.CDI[id] = device
	}
	return scan.found
}

func (r driverReader) newCDIScan() *cdiScan {
	specs := r.files.root.WithQuota(input.MaxSize, "CDI files")
	specs.Limit = maxCDIFile
	return &cdiScan{files: r.files, specs: specs}
}

// seesDynamicCDIFiles reports whether ckpt would see the CDI files that drivers write to /run/cdi, if there were any. A copy
// of a node may have left that directory out. On a running system, a missing directory only means that no driver has
// created it since the boot.
func (r driverReader) seesDynamicCDIFiles() bool {
	if slices.ContainsFunc(dynamicCDIDirs, r.files.isDir) {
		return true
	}
	return r.absenceIsConclusive() && r.files.isDir("/run")
}

// cdiScan reads directories of CDI files.
type cdiScan struct {
	files nodeFiles
	specs *input.Reader      // reads the CDI files, and limits their total size
	found dradriver.Evidence // collects the files that are unreadable or invalid
}

// readDir reads the CDI files in dir. It returns, for each device ID, the paths of the files that define that device. If dir
// exists but cannot be listed, it is recorded in s.found.Unread.
func (s *cdiScan) readDir(dir string) dradriver.CDIDirectory {
	devices := dradriver.CDIDirectory{}
	names, err := s.files.names(dir)
	if err != nil && !IsMissing(err) {
		s.found.Unread = append(s.found.Unread, dir)
	}
	for _, name := range names {
		file := path.Join(dir, name)
		if ext := path.Ext(name); ext == ".json" || ext == ".yaml" {
			for _, id := range s.readSpec(file) {
				devices[id] = append(devices[id], file)
			}
		}
	}
	return devices
}

// readSpec returns the IDs of the devices that a CDI file defines. If the file is unreadable or invalid, it records that in
// s.found.
func (s *cdiScan) readSpec(file string) []string {
	c, err := s.specs.ReadFile(s.files.pathInRoot(file), nil)
	switch {
	case IsMissing(err): // the driver has just deleted the file, because its DRA claim was released
		return nil
	case err != nil:
		s.found.Unread = append(s.found.Unread, file)
		return nil
	}
	ids, err := dradriver.ReadCDISpec(c.Bytes)
	if errors.Is(err, yamldoc.ErrTooLarge) {
		s.files.reportLimit(file, err)
		s.found.Unread = append(s.found.Unread, file)
	} else if err != nil {
		s.found.InvalidCDIFiles = append(s.found.InvalidCDIFiles, file)
	}
	return ids
}
