// Package checkpoint stores what a program must remember across a restart, such as which claims are prepared or which devices are
// assigned.
//
// A [State] is one value of a Go type in one file:
//
//	type Claims struct{ Prepared map[string][]string }
//
//	claims, err := checkpoint.Open[Claims]("/var/lib/driver/claims", nil)
//	err = claims.Update(ctx, func(c *Claims) error {
//		c.Prepared["claim-a"] = []string{"gpu-0"}
//		return nil
//	})
//	c, err := claims.Load()
//
// Most programs need only [Open], [State.Update] and [State.Load]. They need [Options] when the type changes. Use [Read] in a
// program that only inspects the file.
//
// [NewCheckpointManager] replaces k8s.io/kubernetes/pkg/kubelet/checkpointmanager. A program that uses that package can change the
// import path and keep its files.
//
// # What a State promises
//
// When Update returns nil, the value survives a power cut. After a crash at any moment, the file contains either the complete old
// value or the complete new one. Updates of one file run one at a time, even across processes. Package filestore describes what this
// requires of the file system.
//
// Maps in the value are never nil when a program receives it. If T is a pointer, the value is not nil either.
//
// The value is stored as JSON. If decoding that JSON would give a different value, Update fails and names the field. Fields tagged
// json:"-" are not stored, nor are the unexported fields of a struct that also has exported ones. [docs/state.md] has the full rules,
// and the sizes that a State is designed for.
//
// # Versions
//
// To change the shape of the value, keep the old type, and provide functions that convert between the old and the new type:
//
//	v2 := migrate.Next(migrate.First[ClaimsV1]("v1"), "v2", up, down)
//	claims, err := checkpoint.Open("/var/lib/driver/claims", &checkpoint.Options[ClaimsV2]{Version: v2})
//
// A State reads every version in the chain. It writes the newest version. If that version has a down function, it also writes the
// previous version, so that the program can be rolled back. After a rollback, the older release writes only the versions that it
// knows. Its first Update therefore drops any data that exists only in the newer version.
//
// Adding a field does not need a new version. An older release ignores the field, reports a [Dropped] event, and drops the field
// with its next Update. However, a program that uses the kubelet's checkpoint manager rejects a file with a new field as corrupt.
//
// # Adopting a State
//
// Two options help a program to switch from a file format of its own to a State. "The old program" is the last release before that
// switch. [Options.Import] reads the old program's file. [Options.Export] keeps writing what the old program reads, so that a
// rollback remains possible. [docs/switch.md] has the details.
//
// # Damage
//
// Load, Read and Update give exactly the stored value, or fail with [ErrDamaged] and leave the file unchanged. Each version in the
// file has its own checksum, which covers the stored bytes and does not depend on Go types. If the newest version is damaged, the
// State rebuilds it from the previous version or the export, and uses the result only if the file proves that nothing is lost. A
// program that can rediscover its state may set [Options.StartEmpty], and then continues with whatever is left.
//
// If the file is intact but contains only versions that the program does not know, calls fail with [ErrNewer] and the file is not
// changed. If its value does not fit the program's type, they fail with [ErrIncompatible]. A file in another program's format gives
// ErrIncompatible or ErrDamaged, unless [Options.Import] reads it.
//
// If the State has reported an [Event] about the file's content, the next Update saves a copy of the file. The first copy and the
// four newest copies are kept. There is no event and no copy if an up function leaves out a field.
//
// # The file
//
//	{"checksum":1273885234,"checksums":[1273885234,3162097514],"v1":{…},"v2":{…}}
//
// Some drivers use the kubelet's package with a checksum of the JSON. They write a similar file, with v1 and without "checksums". A
// State reads their files. They can also read the file of a State if they use the same type, because "checksum" covers only the
// oldest version.
//
// This format is called State 2. The earlier format, State 1, has the value in the JSON member "ckpt". It can still be read.
//
// [docs/state.md]: https://github.com/kubeckpt/ckpt/blob/main/docs/state.md
// [docs/switch.md]: https://github.com/kubeckpt/ckpt/blob/main/docs/switch.md
package checkpoint
