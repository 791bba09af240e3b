package compare

import (
	"maps"
	"slices"
	"strings"
)

// A difference is a row of the table in docs/switch.md. Each says what ours does instead, so
// that it excuses nothing else.
type difference struct {
	row     string // how it begins
	applies func(c call, kubelet, ours outcome) bool
}

var differences = []difference{
	{"A checkpoint would be read as corrupt", func(c call, _, ours outcome) bool {
		return c.method == create && c.value == unreadableValue && refused(c, ours, "was not written: its checksum would not match")
	}},
	{"An invalid key", func(c call, kubelet, ours outcome) bool {
		return c.key == invalidKey && kubelet.result.err != "" && refused(c, ours, kubelet.result.err+": ")
	}},
	{"A replaced file", func(c call, kubelet, ours outcome) bool {
		want := maps.Clone(kubelet.files)
		file := want[c.key]
		file.mode, file.target = 0o644, 0o644
		want[c.key] = file
		like, exists := c.before[c.key]
		if c.key == backupKey && (!exists || like.target == 0) {
			like = c.before["a"]
		}
		for name, e := range ours.files { // links to the file show its mode too
			if e.target == 0o644 && !e.mode.IsRegular() {
				want[name] = e
			}
		}
		return c.method == create && ours.result == kubelet.result && like.target == 0o644 && maps.Equal(ours.files, want)
	}},
	{"`ListCheckpoints`", func(c call, kubelet, ours outcome) bool {
		want := slices.DeleteFunc(strings.Split(kubelet.result.value, ","), func(name string) bool {
			return name == backupKey || name == invalidKey || c.before[name].mode.IsDir()
		})
		return c.method == list && ours.result == result{value: strings.Join(want, ",")} && maps.Equal(ours.files, c.before)
	}},
	{"A directory, socket", func(c call, _, ours outcome) bool {
		return !c.before[c.key].target.IsRegular() && refused(c, ours, "is not a regular file")
	}},
	{"The directory is gone", func(c call, _, ours outcome) bool {
		onlyDirectory := len(ours.files) == 1
		cannotCreate := c.fault == noInode || c.fault == diskReadOnly
		return c.method == remove && len(c.before) == 0 && (onlyDirectory || (cannotCreate && refused(c, ours, "")))
	}},
	{"Only one inode", func(c call, _, ours outcome) bool {
		return c.method == create && c.fault == oneInode && refused(c, ours, "no space left on device")
	}},
	{"The directory cannot be opened", func(c call, _, ours outcome) bool {
		changes := c.method == open || c.method == create || c.method == remove
		cause := map[fault]string{dirUnreadable: "permission denied", dirClosed: "permission denied", noDescriptor: "too many open files"}[c.fault]
		return changes && cause != "" && refused(c, ours, cause)
	}},
	{"Several faults", func(c call, kubelet, ours outcome) bool {
		if c.fault == noFault || kubelet.result.err == "" {
			return false
		}
		file, exists := c.before[c.key]
		if !exists && c.method == get {
			return c.fault == noDescriptor && refused(c, ours, "not found")
		}
		otherFault := len(c.before) == 0 || (exists && !file.mode.IsRegular())
		return otherFault && refused(c, ours, "")
	}},
}

// refused reports whether a call has failed for a cause, and left all checkpoints as they were.
func refused(c call, o outcome, cause string) bool {
	before, after := maps.Clone(c.before), maps.Clone(o.files)
	delete(before, ".")
	delete(after, ".")
	return o.result.err != "" && strings.Contains(o.result.err, cause) && maps.Equal(before, after)
}

// explain returns the row of the difference between two outcomes, or "" if there is none for it.
func explain(c call, kubelet, ours outcome) string {
	for _, d := range differences {
		if d.applies(c, kubelet, ours) {
			return d.row
		}
	}
	return ""
}
