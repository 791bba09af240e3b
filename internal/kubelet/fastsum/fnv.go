package fastsum

// FNV-1a with 32 bits.
const (
	basis uint32 = 2166136261
	prime uint32 = 16777619
)

// sums are two running FNV-1a states. They hash the same text after two different Go type names, because kubelet releases
// differ in that name. The second state costs almost no time: the processor computes it while it waits for the first.
type sums struct{ a, b uint32 }

// byte returns both FNV-1a states after hashing c.
func (h sums) byte(c byte) sums {
	return sums{(h.a ^ uint32(c)) * prime, (h.b ^ uint32(c)) * prime}
}

// text returns both FNV-1a states after hashing s.
func (h sums) text(s string) sums {
	for i := range len(s) {
		h = h.byte(s[i])
	}
	return h
}

// fnvText returns the FNV-1a state after hashing s, starting from the state h.
func fnvText(h uint32, s string) uint32 { return sums{a: h}.text(s).a }

// fragment is a constant piece of the hashed text, such as the name and type of a field.
type fragment struct {
	text  string
	power uint32       // prime to the power of len(text); set by build
	table *[256]uint32 // set by build; if it is nil, text is hashed byte by byte
}

// build computes f.power and f.table, with which the whole of f.text can be hashed in one step. Hashing a text takes an
// FNV-1a state h to h*prime^length plus a term that depends only on the low byte of h. The table holds those terms.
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

// add returns both FNV-1a states after hashing the constant text of f, starting from h. If f has a lookup table, that
// takes one step instead of one for each byte.
func (f *fragment) add(h sums) sums {
	if t := f.table; t != nil {
		return sums{f.power*h.a + t[uint8(h.a)], f.power*h.b + t[uint8(h.b)]}
	}
	return h.text(f.text)
}
