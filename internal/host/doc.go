// Package host reads a node into a snapshot, which has everything that decides how the node's kubelet starts. It also
// finds nodes in directories and archives, and [Collect] packs a node into an archive.
//
// # Guarantees
//
//   - [Read] never writes, and runs none of the node's programs. It does connect to the sockets of the node's kubelet,
//     containerd and DRA drivers.
//   - If Options.Root is set, nothing outside that directory is read, even through a symbolic link. The only exceptions
//     are the files that the caller names.
//   - A part that cannot be read becomes a gap in the snapshot, with the reason, and the other parts are still read.
//     Read returns an error only if the caller names a root, collected archive, file, setting or release that cannot be
//     used.
//   - A copy of a node is never mixed with this machine. If the copy has no /sys, its machine is unknown.
//
// # Limits
//
// If a node changes while it is read, the snapshot may mix earlier and later states. A state file is read again if the
// kubelet seems to be between two writes.
//
// # Structure
//
// The type reader reads the parts of a node in order, and stores them in the snapshot. It reaches files through
// nodeFiles. The larger parts have types of their own: driverReader, runningReader, cgroupReader and staticPodReader.
// At the end, crossChecker compares the parts with each other.
package host
