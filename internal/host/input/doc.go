// Package input reads the files that a command's path arguments name. It does not trust what it finds at those paths.
//
// State files and a node's configuration are read through it. Package sysfs has a
// reader of its own for /sys and /proc.
//
// # Guarantees
//
//   - Only regular files are read; Reader.Pipes are the one exception. A directory, named pipe,
//     socket or device is recognised before it is opened, because opening alone can do harm: a pipe
//     blocks, and /dev/watchdog starts a countdown. The type is checked again on the open file.
//   - No read of a file waits for data. A regular file in /proc that would wait, such as /proc/kmsg, is an error.
//   - At most Reader.Limit bytes of one file are kept in memory. A file whose size exceeds the limit
//     is refused at once. If the size is wrong (as in /proc) or unknown (a pipe), or if the
//     file grows, it is refused at the first byte over the limit.
//   - With Reader.Root set, nothing outside that directory is opened, even if links point outside or
//     are replaced during the lookup. Paths resolve as they would after chroot: an absolute link
//     starts at the root, and ".." stops there.
//   - With Reader.Archive set, the same rules apply within an archive. The archive is kept in memory
//     as far as it fits, and is never unpacked to disk. A file that did not fit gives a Gap error,
//     and never looks missing or empty.
//   - Every path gives either its content or one *Error. One bad path never hides another.
//
// # Limits
//
//   - A file that is changed in place while it is read may be read as a mix of old and new content.
//     The kubelet replaces its files by rename, which is safe.
//   - If another process moves a directory out of the root during a lookup, the lookup continues in
//     that directory.
//   - On Linux, the file types in a directory listing are trusted for three seconds. A device or pipe
//     that replaces a file in that time is opened before it is recognised. Even then, the open does
//     not wait for a pipe or follow a link.
//   - If the file system hangs, as with a dead NFS server, the read hangs too.
//   - On other systems than Linux, lookups use os.Root. They do not leave the root either, but they
//     need read permission on every directory in the path, where Linux needs only search permission.
//     A link that is swapped in during the lookup may be followed within the root. On Windows, the
//     drive of an absolute link is dropped.
package input
