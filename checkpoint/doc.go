// Package checkpoint keeps what a program must know after a restart: which claims are
// prepared, which devices are assigned.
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
// Most programs need only [Open], [State.Update] and [State.Load], and [Options] once the type
// changes. [Read] is for a program that only looks.
//
// [NewCheckpointManager] is the kubelet's checkpoint manager, for programs that have used
// k8s.io/kubernetes/pkg/kubelet/checkpointmanager: change the import path, keep the files.
//
// # What a State promises
//
// When Update returns nil, the value survives a power cut. After a crash at any moment
// the file has the old value or the new one, whole. Updates of one file are serialized,
// also across processes. Package filestore says what this needs.
//
// Maps in the value are never nil when a program gets it, nor is the value itself if T is
// a pointer. Update fails, and names the field, if the value would not come back from its
// JSON. Fields tagged json:"-", and unexported ones beside exported ones, are not part of the
// value. docs/state.md has the rules, and the sizes that a State is meant for.
//
// # Versions
//
// To change the shape of the value, keep the old type, and say how to get from one to the
// other:
//
//	v2 := migrate.Next(migrate.First[ClaimsV1]("v1"), "v2", up, down)
//	claims, err := checkpoint.Open("/var/lib/driver/claims", &checkpoint.Options[ClaimsV2]{Version: v2})
//
// Every version in the chain can be read. The newest is written and, if it has a down
// function, so is the one before it, for a rollback. The older release writes only the
// versions that it knows, so its first Update drops what only the newer one can hold.
//
// A new field needs no new version. An older release ignores it, reports that, and drops
// it with its next Update. But a program that uses the kubelet's checkpoint manager
// rejects a file with a new field as corrupt.
//
// # Adopting a State
//
// [Options.Import] reads the file of the release that had no State yet. [Options.Export] goes on
// writing what that release reads, so that it can be rolled back to. docs/switch.md has the details.
//
// # Damage
//
// Each version in the file has a checksum of its bytes, not of what a Go type makes of
// them. If the newest is damaged, the one before it is used, unless NoFallBack is set. If
// none is left, calls fail with [ErrDamaged], or start empty with StartEmpty. An intact
// file that has only versions of a newer release fails with [ErrNewer], and is left alone.
// Before an Update drops anything, it copies the file; the first copy and the newest four stay.
//
// # The file
//
//	{"checksum":1273885234,"checksums":[1273885234,3162097514],"v1":{…},"v2":{…}}
//
// Drivers that use the kubelet's package and a checksum of the JSON write such a file with
// v1 and without "checksums". It is read, and their programs read this one if they have the
// same type: the first checksum is that of the oldest version, without the others.
//
// That is the format State 2. State 1, which has the value in a member "ckpt", is read too.
package checkpoint
