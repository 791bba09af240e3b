package page

import phrase "github.com/kubeckpt/ckpt/internal/text/words"

// And joins names as a sentence does: "a", "a and b", "a, b and c".
func And(names ...string) string { return phrase.And(names...) }

// Count returns n with the singular or the plural of a noun, such as "1 pod" or "4,890 pods".
func Count(n int, one, many string) string { return phrase.Count(n, one, many) }

// Size returns bytes in the largest unit that they fill: "13.5 GiB", "4 KiB", "0 B".
func Size(bytes uint64) string { return phrase.Size(bytes) }
