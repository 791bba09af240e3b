package sumsearch

import (
	"hash/crc32"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"testing"
)

func sumOf(alg Algorithm, text string) uint32 {
	if alg == CRC32 {
		return crc32.ChecksumIEEE([]byte(text))
	}
	h := fnv.New32a()
	h.Write([]byte(text))
	return h.Sum32()
}

func randomText(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

var algorithms = map[string]Algorithm{"fnv": FNV1a, "crc": CRC32}

// Every edit that is made must be found, and what is found must have the sum.
func TestOneEdit(t *testing.T) {
	for name, alg := range algorithms {
		t.Run(name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(1, 2))
			for range 200 {
				old := randomText(r, 1+r.IntN(200))
				sum := sumOf(alg, string(old))
				if !New(alg, "", old, sum).Fits() {
					t.Fatal("a text does not have its own sum")
				}
				i := r.IntN(len(old))

				changed := slices.Clone(old)
				changed[i] ^= byte(1 + r.IntN(255))
				if c, ok := New(alg, "", changed, sum).OneByte(i, i+1); !ok || c != old[i] {
					t.Fatalf("byte %d was %#x, found %#x, %v", i, old[i], c, ok)
				}
				if New(alg, "", changed, sum).Fits() {
					t.Fatal("a text with one byte changed has the old sum")
				}

				lost := slices.Delete(slices.Clone(old), i, i+1)
				if c, ok := New(alg, "", lost, sum).OneByte(i, i); !ok || c != old[i] {
					t.Fatalf("byte %d was %#x, found %#x, %v", i, old[i], c, ok)
				}

				j := i + r.IntN(len(old)-i) + 1
				put := string(randomText(r, r.IntN(9)))
				replaced := string(old[:i]) + put + string(old[j:])
				if !New(alg, "", []byte(replaced), sum).FitsWith(i, i+len(put), string(old[i:j])) {
					t.Fatal("what was replaced does not fit in its place")
				}
				added := string(old[:i]) + put + string(old[i:])
				if !New(alg, "", []byte(added), sum).FitsWithout(i, i+len(put)) {
					t.Fatal("without what was added the text does not have its sum")
				}
			}
		})
	}
}

// Passing a stretch must lead to where hashing it leads, from any state.
func TestPass(t *testing.T) {
	for name, alg := range algorithms {
		t.Run(name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(3, 4))
			text := New(alg, "", randomText(r, 1000), r.Uint32())
			for range 2000 {
				a := r.IntN(1001)
				b, h := a+r.IntN(1001-a), r.Uint32()
				got, want := text.Pass(a, b, h), hashFrom(alg, h, text.Bytes[a:b])
				if got != want {
					t.Fatalf("%d to %d: state %#x, want %#x", a, b, got, want)
				}
			}
		})
	}
}

// Several edits, and pieces that moved, are tested as what they make of the text.
func TestFits(t *testing.T) {
	const now, was = "policy=static set=0-3 pods=b:1 a:2 end", "(string)policy=none set=0-3 pods=a:2 b:1 end!"
	edits := []Edit{
		{From: 7, To: 13, New: "none"},
		{From: 27, To: 27, Copy: [2]int{31, 34}},
		{From: 27, To: 27, New: " "},
		{From: 30, To: 34},
		{From: 38, To: 38, New: "!"},
	}
	for name, alg := range algorithms {
		text := New(alg, "(string)", []byte(now), sumOf(alg, was))
		if !text.Fits(edits...) || !text.With(edits[:2]...).Fits(edits[2:]...) {
			t.Errorf("%s: the edits do not give the text", name)
		}
		if text.Fits() || text.Fits(edits[:3]...) {
			t.Errorf("%s: some of the edits are enough", name)
		}
	}
}

// How often a wrong sum is "explained" by one byte must be what chance gives.
func TestChance(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	hits, asked := 0, 0
	for range 30 {
		text := New(FNV1a, "", randomText(r, 100_000), r.Uint32())
		for i := range text.Bytes {
			asked++
			if _, ok := text.OneByte(i, i+1); ok {
				hits++
			}
		}
	}
	// 3,000,000 · 256 / 2³² = 0.18 are expected.
	if hits > 4 {
		t.Errorf("%d of %d places explain a random sum", hits, asked)
	}
}

func FuzzReplace(f *testing.F) {
	f.Add("policy=statix", 7, 13, "static")
	f.Add("", 0, 0, "x")
	f.Fuzz(func(t *testing.T, text string, a, b int, old string) {
		if a < 0 || b < a || b > len(text) {
			t.Skip()
		}
		for _, alg := range algorithms {
			sum := sumOf(alg, text[:a]+old+text[b:])
			if !New(alg, "", []byte(text), sum).FitsWith(a, b, old) {
				t.Errorf("algorithm %d: %q in place of %q does not give its own sum", alg, old, text[a:b])
			}
		}
	})
}
