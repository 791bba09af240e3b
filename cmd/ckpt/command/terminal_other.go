//go:build !linux && !darwin

package command

import "os"

// windowColumns cannot ask for a terminal's width on this system, so it reports a terminal of unknown width for any
// character device. That includes NUL on Windows, where the layout does not matter.
func windowColumns(*os.File) (columns int, isTerminal bool) { return 0, true }
