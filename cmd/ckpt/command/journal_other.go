//go:build !linux

package command

// journal does nothing: only Linux has a journal for kubelets.
func journal(string) {}
