// Package systemd works out which commands systemd runs for a service, from its unit
// file, drop-ins and environment files.
//
// # Guarantees
//
//   - Files are found and parsed by the rules of systemd.unit(5), systemd.syntax(7),
//     systemd.service(5) and systemd.exec(5). What systemd ignores is ignored.
//   - What may affect ExecStart and is unreadable, invalid, or read differently by
//     different versions of systemd is in [Service.Errors]. No error quotes a value.
//   - It does no I/O of its own. A command expands to at most 2 MiB.
//
// # Limits
//
//   - The result reflects the files on disk, as after "systemctl daemon-reload".
//   - Variables of the service manager itself (DefaultEnvironment=, "systemctl
//     set-environment") count as unset. Drop-ins of an alias are not found.
package systemd
