// Package checksum computes the sums that guard a kubelet's checkpoint files.
//
// Most programs need only [New] and [Checksum.Verify]. They are the kubelet's functions, and
// take any value. Add [Names] when you rename or move a type that a stored sum covers.
//
// The kubelet does not sum the bytes of a file. It prints the decoded Go value as text and
// sums that:
//
//	value ──dump.ForHash──▶ (*state.T){Name:(string)x M:(map[string]int)map[a:1 b:2]} ──FNV-1a, 32 bit──▶ Checksum
//
// So the names of Go types and fields are part of a sum; strings are not quoted, so
// different values can have one text; and 32 bits detect accidents, not intent. Newer
// formats sum one string (see [OfString]), those of dynamic resource allocation bytes (see
// [CRC32]).
//
// [Dump] and [Sum] print types under other names if need be (see [Names]). For a value
// whose text is endless or can differ between processes, such as one with an open channel or
// with pointers as map keys, they return an error, never a wrong sum.
// Like ForHash, they print some repeated addresses as "<shown>", so a value with
// shared pointers may have another sum once it has been encoded and decoded.
//
// All functions are safe for concurrent use.
package checksum
