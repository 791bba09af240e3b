// Package ckpt verifies, explains and repairs the kubelet's checkpoint files. The module has a command for operators, and libraries
// for programs that read those files or keep checkpoints of their own. Its code is in these packages:
//
//   - [github.com/kubeckpt/ckpt/cmd/ckpt] is the command.
//   - [github.com/kubeckpt/ckpt/checkpoint] keeps a program's state in a file. Start here if you write a driver, or want to replace
//     the kubelet's checkpoint manager in your program.
//   - [github.com/kubeckpt/ckpt/checkpoint/checkpointtest] tests such a program against power cuts, I/O errors and upgrades.
//   - [github.com/kubeckpt/ckpt/checkpoint/kubelet] reads and verifies the kubelet's files.
//   - [github.com/kubeckpt/ckpt/checkpoint/kubelet/preflight] says whether the kubelet of a node will start.
//   - [github.com/kubeckpt/ckpt/migrate] converts between the versions of a stored value.
//   - [github.com/kubeckpt/ckpt/checksum] computes the kubelet's checksums, also for a Go type that was renamed or moved.
//   - [github.com/kubeckpt/ckpt/filestore] writes files that survive a power cut.
package ckpt
