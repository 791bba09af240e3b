package checksum

import (
	"hash/crc32"
	"strconv"
	"strings"
	"sync"

	"k8s.io/utils/dump"
)

// Checksum is a checksum as it is stored in a file. FNV sums use only the low 32 bits. The type has 64 bits, like the kubelet's, and
// all of them are compared: a stored 1<<32 does not match 0.
//
// The name of this type and of its package are part of the summed text of most formats
// ("Checksum:(checksum.Checksum)0").
type Checksum uint64

// New returns the checksum of v as the kubelet computes it, using the same library. As in the kubelet, a map that contains itself
// crashes the process, and a pointer to itself causes an endless loop. [Sum] returns an error for such values instead.
func New(v any) Checksum {
	sum, _ := sumAndText(v)
	return sum
}

// sumAndText returns New(v), and the text that it covers. The text is empty for bytes, which are summed without one.
func sumAndText(v any) (Checksum, string) {
	if b, ok := v.([]byte); ok && b != nil {
		return ofBytes(b), ""
	}
	text := dump.ForHash(v)
	return Checksum(continueFNV(fnvBasis, text)), text
}

// Verify compares cs with the sum of v and returns a [*CorruptCheckpointError] if they
// differ. If v contains its own checksum, set that field to 0 first, or use [Names.Verify].
//
// Verify accepts both names of json.RawMessage, as the package comment describes.
func (cs Checksum) Verify(v any) error {
	actual, text := sumAndText(v)
	if actual == cs || (strings.Contains(text, newRawJSON) && asInGo126.matches(v, nil, cs)) {
		return nil
	}
	return &CorruptCheckpointError{ActualCS: uint64(actual), ExpectedCS: uint64(cs)}
}

// OfString returns New(s). Formats that keep their document as a JSON string in a member
// called data sum that string in this way.
func OfString(s string) Checksum {
	return Checksum(continueFNV(continueFNV(fnvBasis, "(string)"), s))
}

// CRC32 returns the IEEE CRC-32 of b, which the kubelet's state of dynamic resource
// allocation uses since 1.31.
func CRC32(b []byte) uint32 { return crc32.ChecksumIEEE(b) }

// ofBytes is a faster New(b). It sums a text such as "([]uint8)[123 34 125]". Most programs that keep checkpoints sum their JSON in
// this way.
func ofBytes(b []byte) Checksum {
	h := continueFNV(fnvBasis, "([]uint8)[")
	if len(b) > 0 {
		h = continueFNV(h, strconv.Itoa(int(b[0])))
		steps, low := byteSteps(), uint8(h%64)
		for _, c := range b[1:] {
			step := &steps[c]
			h, low = h*step.factor+step.addend[low], step.low[low]
		}
	}
	return Checksum(continueFNV(h, "]"))
}

// decimals has the text of each byte in a dump, with the space that separates it from the previous byte.
var decimals = func() (all [256]string) {
	for i := range all {
		all[i] = " " + strconv.Itoa(i)
	}
	return all
}()

// A byteStep hashes a space and the digits of a byte at once. These characters are below 64,
// so FNV's XOR changes only the low six bits of the hash, and the rest is just multiplied.
type byteStep struct {
	factor uint32
	addend [64]uint32
	low    [64]uint8 // of the result, so that the next lookup need not wait for the product
}

var byteSteps = sync.OnceValue(func() *[256]byteStep {
	var steps [256]byteStep
	for c := range steps {
		step, text := &steps[c], decimals[c]
		step.factor = continueFNV(1, make([]byte, len(text)))
		for low := range uint32(64) {
			h := continueFNV(low, text)
			step.addend[low], step.low[low] = h-low*step.factor, uint8(h%64)
		}
	}
	return &steps
})

const fnvBasis uint32 = 2166136261

// continueFNV adds s to the 32-bit FNV-1a hash h. hash/fnv computes the same result, but does not accept strings and allocates for
// each sum.
func continueFNV[T string | []byte](h uint32, s T) uint32 {
	for i := range len(s) {
		h = (h ^ uint32(s[i])) * 16777619
	}
	return h
}
