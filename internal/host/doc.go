// Package host reads everything that decides how a node's kubelet starts into a
// snapshot. It also finds the nodes in directories and archives, and [Collect] packs one.
//
// # What is promised
//
//   - Read never writes, and executes nothing of the node. It does connect to the sockets
//     of the node's kubelet, containerd and DRA drivers.
//   - With Options.Root set, nothing outside of it is read, whatever links say. Files
//     that the caller names are the exception.
//   - What cannot be read is a gap in the snapshot, with the reason, and hides nothing
//     else. Errors are for what the caller names: a root, a collected archive, a file,
//     a setting or a release that cannot be used.
//   - A copy of a node is never taken for a part of this machine: without a /sys of
//     its own, its machine is unknown.
//
// # What is not
//
//   - A node that changes while it is read may come out torn. The state files are
//     read again if they are between two writes.
package host
