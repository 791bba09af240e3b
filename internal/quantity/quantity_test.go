package quantity

import (
	"errors"
	"math"
	"strings"
	"testing"

	"gopkg.in/inf.v0"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/dump"
)

func parse(t *testing.T, text string) Quantity {
	t.Helper()
	q, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

// What a kubelet would compute for minutes, or crash of, is refused at once.
func TestTooLarge(t *testing.T) {
	nines := strings.Repeat("9", 19)
	for text, want := range map[string]error{
		"1e2000000000": ErrTooLarge, "1e-2147483648": ErrTooLarge, nines + "e2147483639": ErrTooLarge, "-.5E+00012345": ErrTooLarge,
		strings.Repeat("7", 1_000_000): ErrTooLarge, nines + "e9999": nil, "1e-00009": nil, "1E": nil, "12345": nil, "100Ei": nil,
		"1x": resource.ErrFormatWrong, "1ee12345": resource.ErrSuffix, "": resource.ErrFormatWrong, "1.1.1": resource.ErrFormatWrong,
	} {
		_, err := Parse(text)
		var q Quantity
		decoded := q.UnmarshalJSON([]byte(`" ` + text + ` "`))
		if !errors.Is(err, want) || !errors.Is(decoded, want) {
			t.Errorf("%.40q: %v, as JSON %v, want %v", text, err, decoded, want)
		}
	}
}

// No method changes what it is called on, since that would change the hash.
func TestNothingChanges(t *testing.T) {
	for _, text := range []string{"0.5", "1.5Gi", "99999999999999999999", "1e3", "0"} {
		q, r := parse(t, text), parse(t, "1.25")
		before := dump.ForHash(q) + dump.ForHash(r)
		_, _ = q.String(), q.Sign()
		_, _ = q.Cmp(r), q.Add(r)
		_, _ = q.Int64()
		_, _ = q.Plain()
		_, _ = q.Scaled(resource.Milli)
		_, _ = q.MarshalJSON()
		if after := dump.ForHash(q) + dump.ForHash(r); after != before {
			t.Errorf("%s was\n%s\nand is\n%s", text, before, after)
		}
	}
}

func TestAdd(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{"0", "100Mi", "100Mi"},
		{"1Gi", "100Mi", "1124Mi"},
		{"1505755136", "100Mi", "1610612736"},
		{"100Mi", "1505755136", "1536Mi"},
		{"1.5", "0.5", "2"},
		{"9223372036854775807", "1", "9223372036854775808"},
	} {
		if sum := parse(t, c.a).Add(parse(t, c.b)); sum.String() != c.want {
			t.Errorf("%s + %s = %s, want %s", c.a, c.b, sum, c.want)
		}
	}
}

func TestAmounts(t *testing.T) {
	const none = math.MinInt64
	for _, c := range []struct {
		text                string
		whole, plain, milli int64
	}{
		{"1", 1, 1, 1000},
		{"1Gi", 1 << 30, 1 << 30, 1000 << 30},
		{"1.5Gi", 3 << 29, none, 3000 << 29},
		{"2000m", 2, none, 2000},
		{"0.5", none, none, 500},
		{"1n", none, none, 1},
		{"9223372036854775807", math.MaxInt64, none, none},
		{"9223372036854775808", none, none, none},
		{"1e30", none, none, none},
	} {
		q := parse(t, c.text)
		whole, isWhole := q.Int64()
		plain, isPlain := q.Plain()
		milli, fits := q.Scaled(resource.Milli)
		for _, got := range []struct {
			what    string
			n, want int64
			ok      bool
		}{{"Int64", whole, c.whole, isWhole}, {"Plain", plain, c.plain, isPlain}, {"Scaled", milli, c.milli, fits}} {
			if got.ok != (got.want != none) || got.ok && got.n != got.want {
				t.Errorf("%s: %s %d, %t, want %d", c.text, got.what, got.n, got.ok, got.want)
			}
		}
	}
}

// FuzzScaled compares the short cut of Scaled with big numbers.
func FuzzScaled(f *testing.F) {
	for _, text := range []string{"1500m", "1n", "1.5Gi", "-0.5", "0", "9223372036854775807", "9223372036854776", "1e30", "16Ei"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		q, err := Parse(text)
		if err != nil {
			return
		}
		for _, scale := range []resource.Scale{0, resource.Milli} {
			want := new(inf.Dec).Round(new(resource.Quantity(q)).AsDec(), inf.Scale(-scale), inf.RoundUp).UnscaledBig()
			if got, ok := q.Scaled(scale); ok != want.IsInt64() || (ok && got != want.Int64()) {
				t.Errorf("%v at scale %d: got %d, %t, want %v", q, scale, got, ok, want)
			}
		}
	})
}
