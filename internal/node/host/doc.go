// Package host reads a node: everything that decides how its kubelet starts,
// once, into one plain value.
//
// # What is promised
//
//   - Read never writes, and executes nothing of the node.
//   - With Where.Root set, nothing outside of it is read, whatever links say. Files
//     that the caller names are the exception.
//   - What cannot be read is part of the value, with the reason, and hides nothing
//     else. Only what the caller names itself, and gets wrong, is an error.
//   - A copy of a node is never taken for a part of this machine: without a /sys of
//     its own, its machine is unknown.
//
// # What is not
//
//   - A node that changes while it is read may come out torn. The state files are
//     read again if they are between two writes.
package host
