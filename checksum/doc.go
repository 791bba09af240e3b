// Package checksum computes the checksums that protect a kubelet's checkpoint files.
//
// Most programs need only [New] and [Checksum.Verify]. They are the kubelet's functions, and
// take any value. Add [Names] when you rename or move a type that a stored sum covers. Package migrate uses such
// names to read and write several versions of a type.
//
// The kubelet does not sum the bytes of a file. It prints the decoded Go value as text and
// sums that:
//
//	value ──dump.ForHash──▶ (*state.T){Name:(string)x M:(map[string]int)map[a:1 b:2]} ──FNV-1a, 32 bit──▶ Checksum
//
// This has four consequences:
//
//   - The names of Go types, and the names and the order of their fields, affect the checksum. [Names] can make up only for a
//     renamed type, so never rename or reorder the fields that a stored sum covers.
//   - The checksum changes if another module changes the unexported fields of a type that you store. apimachinery v0.38 did that to
//     resource.Quantity.
//   - Strings are not quoted, so different values can have the same text.
//   - A 32-bit sum detects accidental damage, but not deliberate changes.
//
// Newer formats sum a single string (see [OfString]). The formats of dynamic resource allocation sum bytes (see [CRC32]).
//
// [Dump] and [Sum] can print types under other names (see [Names]). They return an error if the text of a value is endless or
// depends on memory addresses. Examples are a value with a non-nil channel, or with pointers as map keys.
//
// All functions are safe for concurrent use.
//
// # Raw JSON and Go 1.26
//
// A json.RawMessage is printed under that name up to Go 1.26, and as jsontext.Value since Go 1.27. [Checksum.Verify] and
// [Names.Verify] accept both names, so call them instead of comparing checksums yourself.
//
// A new checksum has the new name, which a program that was built with Go 1.26 rejects. To allow a rollback to such a program, pass
// Name[json.RawMessage]("json.RawMessage") to [Sum], [Names.Seal] or migrate's Sealed. Unlike other names, this one also applies
// in type arguments and unnamed structs. Use [Merge] if you rename other types too. A State needs the old name only for Sealed
// versions, and for a checksum that your Export function computes.
//
// # Values that change when they are stored
//
// If encoding and decoding changes a value, an intact file no longer matches its checksum. The text includes unexported fields, so
// even a change of notation counts. Take care with these values:
//
//   - A time.Time has a time zone, and may have a reading of the monotonic clock. Call its UTC method before you store it, or
//     store a string. A metav1.Time is decoded in the local time zone, so store a string instead.
//   - A resource.Quantity can be decoded in another notation: 0.5 comes back as 500m. Store a string.
//   - JSON replaces the bytes of a string that are not UTF-8. Store a []byte.
//   - Raw JSON loses its spaces, and characters such as & are escaped. Store a string.
//   - A nil json.RawMessage comes back as the four bytes "null". Store those bytes, or add the tag omitzero.
//   - A net.IP of 4 bytes, such as an IPv4 address from net.ParseCIDR, comes back as 16 bytes. Store the result of its To16 method.
//   - An empty map or slice with the tag omitempty comes back as nil, unless the reader has made it before decoding. Remove
//     the tag.
//   - With encoding/json/v2, a nil map or slice comes back empty. Initialize it before you compute the checksum.
//   - A value in an interface can come back with another type. For example, an int becomes a float64.
//   - A field that JSON leaves out does not come back. A cpuset.CPUSet has only such a field, so store its String.
//   - Some repeated addresses are printed as "<shown>", so a value must not have shared pointers.
//   - Marshalling a protobuf message fills its hidden fields. Store the marshalled bytes instead of the message.
//
// encoding/json/v2 does not sort the keys of maps. If your checksum covers the encoded bytes, pass the option Deterministic to Marshal.
// Otherwise verification fails at random, and the manager may still write the file.
//
// # The check of the checkpoint manager
//
// The manager of package checkpoint catches most of the mistakes above, and refuses the write. The check follows three rules:
//
//   - It never reads the caller's value. It decodes the bytes into a new value of the same type.
//   - It checks only plain data, in which each field is stored by JSON or is a mutex. That applies to nested structs and pointers,
//     but not to the entries of maps or the elements of slices. A time or a quantity counts as stored, and an interface does not. A
//     struct that only wraps plain data, with or without a mutex, is plain data too. Any other type is written without a check.
//   - VerifyChecksum sees no mismatch for a readable checkpoint. The reader's constructor may have made an omitted map or slice, so
//     the check first looks for a combination of those that is encoded to the same bytes. If it finds one, the manager writes the file.
//
// The manager also writes the file in these cases:
//
//   - An emptied map with the tag omitempty is left out of the bytes, and the decoder does not reset its receiver. The reader's
//     constructor may have made that map, so the check cannot tell whether the file is readable.
//   - There are too many combinations: more than ten maps and slices are empty, or fewer in a large file. A decoder that starts from
//     a zero value avoids most combinations.
//   - A map or slice is empty, and MarshalCheckpoint either does not compute the checksum, or gives other bytes on each call. The
//     check ignores the order of JSON members when it compares bytes.
//   - Decoding or verifying panics, or fails with an error that is not [ErrCorruptCheckpoint].
//   - A method blocks, for example on a global lock that the caller holds. That write waits a second or more, and the process never
//     checks the type again.
//
// The check assumes that decoding sets every stored field, and replaces the entries of maps and the elements of slices. It can
// therefore refuse a readable checkpoint if the checksum covers something that only the constructor sets. Leave that out of the checksum.
//
// If UnmarshalCheckpoint verifies the checksum itself, it can see a mismatch while the check tries the combinations.
package checksum
