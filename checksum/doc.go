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
// This has three consequences:
//
//   - The names of Go types, and the names and the order of their fields, affect the checksum. [Names] can make up only for a
//     renamed type, so never rename or reorder the fields that a stored sum covers.
//   - Strings are not quoted, so different values can have the same text.
//   - A 32-bit sum detects accidental damage, but not deliberate changes.
//
// Newer formats sum a single string (see [OfString]). The formats of dynamic resource allocation sum bytes (see [CRC32]).
//
// [Dump] and [Sum] can print types under other names (see [Names]). They return an error if the text of a value is endless or
// depends on memory addresses. Examples are a value with a non-nil channel, or with pointers as map keys.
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
//   - An empty map or slice with the tag omitempty comes back as nil, unless the reader has made it before decoding. Remove
//     the tag.
//   - A value in an interface can come back with another type. For example, an int becomes a float64.
//   - A field that JSON leaves out does not come back. A cpuset.CPUSet has only such a field, so store its String.
//   - Some repeated addresses are printed as "<shown>", so a value must not have shared pointers.
//
// The manager of package checkpoint refuses a write if it can tell that such a value makes the checkpoint corrupt. It never sees
// the program's reader, so it cannot always tell. It then writes the checkpoint, mainly in these cases:
//
//   - The reader's constructor could supply what is missing, such as an empty map or an unexported field. That includes
//     the elements of a slice, but not the entries of a map. A decoder that starts from a zero value rules this case out.
//   - Decoding or verifying fails with an error that is not [ErrCorruptCheckpoint], or the bytes may be meant for another type.
//   - The checkpoint holds something that the manager cannot imitate, such as a function, a channel or an atomic value.
//   - The checksum does not match, but the checkpoint has none of the values that are listed above.
//   - The checkpoint's methods block, for example on a global lock that the caller holds. Each write then waits a second or more.
//     After three such writes in a row, the manager stops checking that type.
//
// The manager assumes that decoding replaces the entries of a map. It can therefore refuse a readable checkpoint if the checksum
// covers a hidden field that the decoder copies from the constructor's entries. Leave such a field out of the checksum.
//
// All functions are safe for concurrent use.
package checksum
