// Package nolocks imitates a file system that does not support locks. It needs no root.
package nolocks

import (
	"runtime"
	"syscall"
	"testing"
	"unsafe"
)

// FailFlock makes each later flock call of the test's goroutine fail with errno.
func FailFlock(t *testing.T, errno syscall.Errno) {
	const (
		setNoNewPrivileges = 38         // PR_SET_NO_NEW_PRIVS
		modeFilter         = 2          // SECCOMP_MODE_FILTER
		fail               = 0x00050000 // SECCOMP_RET_ERRNO
		allow              = 0x7fff0000 // SECCOMP_RET_ALLOW
	)
	rules := []syscall.SockFilter{
		{Code: syscall.BPF_LD | syscall.BPF_W | syscall.BPF_ABS}, // the number of the system call
		{Code: syscall.BPF_JMP | syscall.BPF_JEQ, K: syscall.SYS_FLOCK, Jf: 1},
		{Code: syscall.BPF_RET, K: fail | uint32(errno)},
		{Code: syscall.BPF_RET, K: allow},
	}
	filter := syscall.SockFprog{Len: uint16(len(rules)), Filter: &rules[0]}

	runtime.LockOSThread() // it is never unlocked, so the thread and its filter end with the test
	_, _, failure := syscall.RawSyscall6(syscall.SYS_PRCTL, setNoNewPrivileges, 1, 0, 0, 0, 0)
	if failure == 0 {
		_, _, failure = syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_SECCOMP, modeFilter, uintptr(unsafe.Pointer(&filter)))
	}
	if failure != 0 {
		t.Fatalf("cannot install a seccomp filter: %v", failure)
	}
}
