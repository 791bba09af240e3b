package allocation

import (
	"strconv"
	"strings"

	"gopkg.in/inf.v0"
)

// divideByUnit divides a decimal number by 1000, or by 1024 if binary is set. It writes the exact result without an
// exponent or needless zeros. It returns false if number is invalid or has an extreme exponent.
func divideByUnit(number string, binary bool) (string, bool) {
	mantissa, power, scientific := strings.Cut(strings.ToLower(number), "e")
	n, ok := new(inf.Dec).SetString(mantissa)
	if !ok {
		return "", false
	}
	if scientific {
		const maxExponent = 1000
		exponent, err := strconv.Atoi(power)
		if err != nil || exponent < -maxExponent || exponent > maxExponent {
			return "", false
		}
		n.SetScale(n.Scale() - inf.Scale(exponent)) // the scale counts decimal places, so this multiplies n by 10^exponent
	}
	unit := inf.NewDec(1000, 0)
	if binary {
		unit = inf.NewDec(1024, 0)
	}
	quotient := new(inf.Dec).QuoExact(n, unit)
	whole, fraction, _ := strings.Cut(quotient.String(), ".")
	fraction = strings.TrimRight(fraction, "0")
	if fraction == "" {
		return whole, true
	}
	return whole + "." + fraction, true
}
