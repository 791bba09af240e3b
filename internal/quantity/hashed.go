package quantity

import (
	"math"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/inf.v0"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Hashed is an amount with the same fields as resource.Quantity has in kubelets up to 1.37. Kubelets 1.29 to 1.31 hash these fields.
// A [Quantity] cannot be used for that, because its fields depend on the importing program's version of apimachinery, and v0.38
// changes both their types and their values.
type Hashed struct {
	i      small
	d      large  // used instead of i if set
	s      string // the text, if the kubelet takes it for canonical
	Format resource.Format
}

type small struct {
	value int64
	scale resource.Scale
}

type large struct{ Dec *decimal }

// decimal has the fields of an inf.Dec on a 64-bit machine. Those of the real one depend on the machine that runs ckpt.
type decimal struct {
	unscaled bigInt
	scale    inf.Scale
}

type bigInt struct {
	neg bool
	abs digits
}

// digits are those of a big.Int, the lowest first.
type digits []uint64

func digitsOf(n *big.Int, bits uint) (all digits) {
	if n.Bits() != nil { // nil and empty differ in a hash
		all = digits{}
	}
	base := new(big.Int).Lsh(big.NewInt(1), bits)
	for rest, digit := new(big.Int).Abs(n), new(big.Int); rest.Sign() > 0; {
		rest.QuoRem(rest, base, digit)
		all = append(all, digit.Uint64())
	}
	return all
}

func (b bigInt) value() *big.Int {
	n := new(big.Int)
	for _, digit := range slices.Backward(b.abs) {
		n.Lsh(n, 64).Or(n, new(big.Int).SetUint64(digit))
	}
	if b.neg {
		n.Neg(n)
	}
	return n
}

// On32Bits returns h as a 32-bit kubelet has it. The result is only good for hashing.
func (h Hashed) On32Bits() Hashed {
	if h.d.Dec == nil || len(h.d.Dec.unscaled.abs) == 0 {
		return h
	}
	d := *h.d.Dec
	d.unscaled.abs = digitsOf(d.unscaled.value(), 32)
	h.d.Dec = &d
	return h
}

// PrintedNames has the names under which a kubelet prints the types of this package.
func PrintedNames() map[reflect.Type]string {
	return map[reflect.Type]string{
		reflect.TypeFor[Quantity](): "resource.Quantity",
		reflect.TypeFor[Hashed]():   "resource.Quantity",
		reflect.TypeFor[small]():    "resource.int64Amount",
		reflect.TypeFor[large]():    "resource.infDecAmount",
		reflect.TypeFor[decimal]():  "inf.Dec",
		reflect.TypeFor[bigInt]():   "big.Int",
		reflect.TypeFor[digits]():   "big.nat",
	}
}

// ParseHashed reads an amount.
func ParseHashed(text string) (Hashed, error) {
	if tooLarge(text) {
		return Hashed{}, ErrTooLarge
	}
	q, err := resource.ParseQuantity(text)
	if err != nil {
		return Hashed{}, err
	}
	h, n := Hashed{Format: q.Format}, split(text)
	if !n.isSmall() {
		d := n.decimal()
		h.d.Dec = &decimal{bigInt{d.Sign() < 0, digitsOf(d.UnscaledBig(), 64)}, d.Scale()}
		return h, nil
	}
	digits := n.whole + n.fraction
	value, _ := strconv.ParseInt(digits, 10, 64) // small enough
	h.i = small{n.sign * value << n.twos, resource.Scale(n.tens - len(n.fraction))}
	canonical := h.i.scale%3 == 0 && value%1000 != 0 && n.whole != "0"
	if n.twos > 0 {
		canonical = value%8 != 0
	}
	if canonical || text == "0" {
		h.s = text
	}
	return h, nil
}

// Quantity returns the amount to compute with.
func (h Hashed) Quantity() Quantity {
	switch {
	case h.s != "":
		q, _ := resource.ParseQuantity(h.s) // it was parsed before; nothing else keeps a text
		return Quantity(q)
	case h.d.Dec != nil:
		return Quantity(*resource.NewDecimalQuantity(*inf.NewDecBig(h.d.Dec.unscaled.value(), h.d.Dec.scale), h.Format))
	}
	q := resource.NewScaledQuantity(h.i.value, h.i.scale)
	q.Format = h.Format
	return Quantity(*q)
}

func (h Hashed) String() string { return h.Quantity().String() }

// MarshalJSON encodes h as a [Quantity].
func (h Hashed) MarshalJSON() ([]byte, error) { return h.Quantity().MarshalJSON() }

// UnmarshalJSON decodes a string, a number or null.
func (h *Hashed) UnmarshalJSON(b []byte) error {
	if string(b) == "null" {
		*h = Hashed{}
		return nil
	}
	text := strings.TrimSuffix(strings.TrimPrefix(string(b), `"`), `"`) // a kubelet resolves no escapes here
	parsed, err := ParseHashed(strings.TrimSpace(text))
	if err == nil {
		*h = parsed
	}
	return err
}

// number is sign × whole.fraction × 10^tens × 2^twos.
type number struct {
	sign            int64
	whole, fraction string
	tens, twos      int
}

// split takes a valid amount apart.
func split(text string) number {
	n := number{sign: 1}
	if text[0] == '-' {
		n.sign = -1
	}
	text = strings.TrimLeft(text, "+-0")
	suffix := strings.TrimLeft(text, "0123456789.")
	n.whole, n.fraction, _ = strings.Cut(strings.TrimSuffix(text, suffix), ".")
	if n.whole == "" {
		n.whole = "0"
	}
	switch {
	case suffix == "":
	case len(suffix) == 1:
		n.tens = 3*strings.Index("num kMGTPE", suffix) - 9
	case suffix[1] == 'i':
		n.twos = 10 * strings.IndexByte(" KMGTPE", suffix[0])
	default:
		n.tens, _ = strconv.Atoi(suffix[1:])
	}
	return n
}

// isSmall reports whether a kubelet keeps n in an int64. The kubelet decides that by the number of digits.
func (n number) isSmall() bool {
	if n.twos > 0 {
		return n.fraction == "" && len(n.whole)+n.twos/10*3 <= 14
	}
	return len(n.whole)+len(n.fraction) <= 18 && len(n.fraction)-n.tens <= 9
}

// decimal returns n with nine places, unless it is zero, or binary and capped.
func (n number) decimal() *inf.Dec {
	d, _ := new(inf.Dec).SetString(n.whole + "." + n.fraction)
	d.Mul(d, inf.NewDec(n.sign<<n.twos, inf.Scale(-n.tens)))
	switch {
	case d.Sign() == 0:
		return d
	case n.twos > 0 && new(inf.Dec).Abs(d).Cmp(inf.NewDec(math.MaxInt64, 0)) > 0:
		return inf.NewDec(n.sign*math.MaxInt64, 0)
	}
	return d.Round(d, 9, inf.RoundUp)
}
