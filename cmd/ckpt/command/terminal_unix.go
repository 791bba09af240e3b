//go:build linux || darwin

package command

import (
	"os"
	"syscall"
	"unsafe"
)

// windowColumns returns the width of the terminal f, or 0 if the terminal does not know it. isTerminal is false for
// other character devices, such as /dev/null.
func windowColumns(f *os.File) (columns int, isTerminal bool) {
	var size struct{ rows, columns, x, y uint16 }
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), syscall.TIOCGWINSZ, uintptr(unsafe.Pointer(&size)))
	return int(size.columns), errno == 0
}
