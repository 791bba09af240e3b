// Package quantity reads and writes amounts ("500m", "1536Mi", "1e3") as kubelets up to
// 1.37 do, whichever version of k8s.io/apimachinery a program has.
//
// There are two differences from that module. An amount that would be too expensive to compute with gives [ErrTooLarge]. And the
// methods of a Quantity never modify it, except for decoding, while those of resource.Quantity do.
package quantity

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gopkg.in/inf.v0"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Quantity is an amount and the way it was written. It converts to a
// resource.Quantity.
type Quantity resource.Quantity

// Resource is the name of a resource, such as "cpu", "memory" or "hugepages-1Gi".
type Resource string

// Formats of new amounts.
const (
	BinarySI  = resource.BinarySI
	DecimalSI = resource.DecimalSI
)

// ErrTooLarge reports an amount such as 1e-2000000000. A kubelet has no such error: it writes out all the zeros, and runs out of
// memory.
var ErrTooLarge = errors.New("quantity is too large to compute with")

func tooLarge(text string) bool {
	const longest, digits = 5000, 4 // of an amount, of an exponent
	large := len(text) > longest
	if i := strings.IndexAny(text, "eE"); i >= 0 && !large {
		exponent := strings.TrimLeft(text[i+1:], "+-0")
		large = len(exponent) > digits && strings.Trim(exponent, "0123456789") == ""
	}
	// A kubelet rejects a text with other characters immediately, so that text gets the kubelet's own error.
	return large && strings.Trim(text, "0123456789.+-eEinumkKMGTP") == ""
}

// Parse reads an amount.
func Parse(text string) (Quantity, error) {
	h, err := ParseHashed(text)
	return h.Quantity(), err
}

// New returns n, or n thousandths if milli, in the given format.
func New(n int64, milli bool, format resource.Format) Quantity {
	if milli {
		return Quantity(*resource.NewMilliQuantity(n, format))
	}
	return Quantity(*resource.NewQuantity(n, format))
}

// Fields returns q as %v prints the struct in a kubelet up to 1.37.
func Fields(q Quantity) string {
	type plain Quantity
	parts := strings.Split(fmt.Sprint(plain(q)), " ")
	if len(parts) == 6 { // from v0.38 on, the cached text is a struct: "{1Gi 2}"
		parts = append(parts[:3], strings.TrimPrefix(parts[3], "{"), parts[5])
	}
	return strings.Join(parts, " ")
}

// UnmarshalJSON decodes a string, a number or null.
func (q *Quantity) UnmarshalJSON(b []byte) error {
	var h Hashed
	err := h.UnmarshalJSON(b)
	if err == nil {
		*q = h.Quantity()
	}
	return err
}

// MarshalJSON encodes q as it was written, or in its canonical form.
func (q Quantity) MarshalJSON() ([]byte, error) { return resource.Quantity(q).MarshalJSON() }

func (q Quantity) String() string { return (*resource.Quantity)(&q).String() }

// Sign returns -1, 0 or 1.
func (q Quantity) Sign() int { return (*resource.Quantity)(&q).Sign() }

// Cmp returns -1 if q is less than r, 0 if it is the same amount, else 1.
func (q Quantity) Cmp(r Quantity) int { return (*resource.Quantity)(&q).Cmp(resource.Quantity(r)) }

// Equal reports whether q and r are the same amount, however they are written.
func (q Quantity) Equal(r Quantity) bool { return q.Cmp(r) == 0 }

// Add returns the sum, in the format of q, or of r if q is 0.
func (q Quantity) Add(r Quantity) Quantity {
	sum := resource.Quantity(q).DeepCopy()
	sum.Add(resource.Quantity(r))
	return Quantity(sum)
}

// Int64 returns the amount if it is an integer which fits an int64.
func (q Quantity) Int64() (n int64, ok bool) {
	n, ok = q.Scaled(0)
	return n, ok && (*resource.Quantity)(&q).CmpInt64(n) == 0
}

// Plain returns the amount if it is kept as an integer: it is false not only for a
// fraction, but also for 1000m and for 1.5Gi, which a kubelet cannot convert.
func (q Quantity) Plain() (n int64, ok bool) { return (*resource.Quantity)(&q).AsInt64() }

// Scaled returns how many times 10^scale goes into the amount, rounded away from zero.
// It reports false if that does not fit an int64.
func (q Quantity) Scaled(scale resource.Scale) (n int64, ok bool) {
	// Versions of ScaledValue differ on negative amounts and on overflow, so its result is checked.
	cmpUnits := func(n int64) int { return q.Cmp(Quantity(*resource.NewScaledQuantity(n, scale))) }
	if n := (*resource.Quantity)(&q).ScaledValue(scale); n > 0 && cmpUnits(n-1) > 0 && cmpUnits(n) <= 0 {
		return n, true
	}
	times := new(inf.Dec).Round((*resource.Quantity)(&q).AsDec(), inf.Scale(-scale), inf.RoundUp).UnscaledBig()
	if !times.IsInt64() {
		return 0, false
	}
	return times.Int64(), true
}

// MilliValue is [Quantity.Scaled] to thousandths, such as millicores.
func (q Quantity) MilliValue() (n int64, ok bool) { return q.Scaled(resource.Milli) }

// MicroValue is [Quantity.Scaled] to millionths.
func (q Quantity) MicroValue() (n int64, ok bool) { return q.Scaled(resource.Micro) }

// Float64 returns the nearest float64, which may be infinite.
func (q Quantity) Float64() float64 {
	f, _ := strconv.ParseFloat((*resource.Quantity)(&q).AsDec().String(), 64) // out of range is ±Inf
	return f
}
