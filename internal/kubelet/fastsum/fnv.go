package fastsum

// FNV-1a with 32 bits.
const (
	basis uint32 = 2166136261
	prime uint32 = 16777619
)

// sums are the FNV sums of two texts that differ in their beginning only, as
// under two names of a type. The second costs next to nothing: the processor
// computes it while it waits for the first.
type sums struct{ a, b uint32 }

// byte returns both FNV-1a states after hashing c.
func (h sums) byte(c byte) sums {
	return sums{(h.a ^ uint32(c)) * prime, (h.b ^ uint32(c)) * prime}
}

func (h sums) text(s string) sums {
	for i := range len(s) {
		h = h.byte(s[i])
	}
	return h
}

// fnvText returns the FNV-1a state after hashing s, starting from the state h.
func fnvText(h uint32, s string) uint32 { return sums{a: h}.text(s).a }

// fragment is a constant piece of the summed text.
type fragment struct {
	text  string
	power uint32       // prime to the length of text
	table *[256]uint32 // nil: not built
}

// build computes the table with which add sums the whole text in one step. The package comment has the formula.
func (f *fragment) build() {
	f.power = 1
	for range len(f.text) {
		f.power *= prime
	}
	f.table = new([256]uint32)
	for low := range uint32(256) {
		f.table[low] = fnvText(low, f.text) - f.power*low
	}
}

// add returns h after the text of f has been summed.
func (f *fragment) add(h sums) sums {
	if t := f.table; t != nil {
		return sums{f.power*h.a + t[uint8(h.a)], f.power*h.b + t[uint8(h.b)]}
	}
	return h.text(f.text)
}
