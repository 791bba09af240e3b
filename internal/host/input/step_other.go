//go:build !linux

package input

// openTop opens the directory root as the first step of a walk.
func openTop(root string) (step, error) { return openRootStep(root) }
