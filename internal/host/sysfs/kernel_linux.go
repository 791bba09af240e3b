package sysfs

import "syscall"

const sysfsMagic = 0x62656572

// Kernel reports whether d is a mounted sysfs, as opposed to a copy.
func (d *Dir) Kernel() bool {
	f, err := d.root.Open(".")
	if err != nil {
		return false
	}
	defer f.Close()
	var st syscall.Statfs_t
	return syscall.Fstatfs(int(f.Fd()), &st) == nil && st.Type == sysfsMagic
}
