package kubelet

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/fastsum"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// agree holds the verdict on a file against the one that takes no short cut, and
// reports whether there is one: the file is just as a kubelet writes it.
func agree(t *testing.T, name string, blob []byte, o Options) bool {
	t.Helper()
	k := testedKind(o.Kind)
	if got, want := k.open(blob).judge(&o, ""), k.judgePlainly(blob, o); !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\nfast %+v\nslow %+v\n%.600s", name, got, want, blob)
	}
	return AsWritten(blob, o.Kind)
}

// TestShortCuts: a verdict does not depend on the way that was taken to it.
func TestShortCuts(t *testing.T) {
	short, total := map[Kind]int{}, map[Kind]int{}
	for _, g := range effort.Sample(goldens(t)) {
		o := g.options()
		if total[g.Kind]++; agree(t, g.File, g.read(t), o) {
			short[g.Kind]++
		}
		o.Policy, o.Releases = "other", []string{"1.35", "1.37"}
		agree(t, g.File+", other policy", g.read(t), o)
	}
	for kind, n := range total {
		if short[kind] < n/2 { // each kind has a few files with odd names
			t.Errorf("%s: %d of %d files are as a kubelet writes them", kind, short[kind], n)
		}
	}
	for _, s := range sampleFormats {
		if !agree(t, s.name, sampleFile(t, s.kind, s.release, 30), Options{Kind: s.kind}) {
			t.Errorf("%s: there is no short cut", s.name)
		}
	}
	for name := range editedFiles {
		if kind := Judge(editedFile(t, name), Options{}).Kind; kind != Unknown {
			agree(t, name, editedFile(t, name), Options{Kind: kind})
		}
	}
}

// TestScanAllocates nothing.
func TestScanAllocates(t *testing.T) {
	for _, s := range sampleFormats {
		var sc fastsum.Scanner
		blob, scan := sampleFile(t, s.kind, s.release, 20), testedKind(s.kind).scanner(s.name)
		run := func() {
			if !scan(&sc, blob) {
				t.Fatalf("%s: not taken: %.300s", s.name, blob)
			}
		}
		for range 1 + 100_000/len(blob) { // until the tables are built
			run()
		}
		if n := testing.AllocsPerRun(20, run); n > 0 {
			t.Errorf("%s: %v allocations", s.name, n)
		}
	}
}

// FuzzShortCuts holds both ways together.
func FuzzShortCuts(f *testing.F) {
	for _, g := range effort.Some(goldens(f)) {
		if b := g.read(f); len(b) < 4<<10 {
			f.Add(b)
		}
	}
	f.Fuzz(func(t *testing.T, blob []byte) {
		for _, k := range kinds {
			agree(t, "fuzz", blob, Options{Kind: Kind(k.Name())})
		}
	})
}

// TestSmallChanges changes goldens a little, as disks, editors and merges do, and
// holds both ways together.
func TestSmallChanges(t *testing.T) {
	var small []golden
	var blobs [][]byte
	for _, g := range goldens(t) {
		if b := g.read(t); len(b) < 3<<10 {
			small, blobs = append(small, g), append(blobs, b)
		}
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	taken := 0
	n := effort.Cases(500, 15)
	for range n {
		i := rnd.IntN(len(small))
		if agree(t, small[i].File, mutate(rnd, blobs[i], blobs[rnd.IntN(len(blobs))]), Options{Kind: small[i].Kind}) {
			taken++
		}
		if t.Failed() {
			break
		}
	}
	t.Logf("%d files, %d of them as a kubelet writes them", n, taken)
}

// mutate returns blob with one or two small changes. Most keep it JSON.
func mutate(rnd *rand.Rand, blob, other []byte) []byte {
	out := bytes.Clone(blob)
	for range 1 + rnd.IntN(2) {
		i := rnd.IntN(len(out))
		switch rnd.IntN(12) {
		case 0: // a bit
			out[i] ^= 1 << rnd.IntN(8)
		case 1: // any byte
			out[i] = byte(rnd.IntN(256))
		case 2: // a letter or digit for another
			if j := next(out, i, isWord); j >= 0 {
				out[j] = "0123456789abcdefAZ-"[rnd.IntN(19)]
			}
		case 3, 4: // a digit for another
			if j := next(out, i, isDigit); j >= 0 {
				out[j] = byte('0' + rnd.IntN(10))
			}
		case 5: // a digit more
			if j := next(out, i, isDigit); j >= 0 {
				out = append(out[:j], append([]byte{byte('0' + rnd.IntN(10))}, out[j:]...)...)
			}
		case 6: // a byte less
			out = append(out[:i], out[i+1:]...)
		case 7: // a piece twice
			j := min(i+1+rnd.IntN(40), len(out))
			out = append(out[:j], append(bytes.Clone(out[i:j]), out[j:]...)...)
		case 8: // a piece less
			out = append(out[:i], out[min(i+1+rnd.IntN(20), len(out)):]...)
		case 9: // a piece of another file
			j := rnd.IntN(len(other))
			piece := other[j:min(j+1+rnd.IntN(30), len(other))]
			out = append(out[:i], append(bytes.Clone(piece), out[min(i+len(piece), len(out)):]...)...)
		case 10: // what JSON has besides
			tokens := []string{" ", "\n", "null", `{}`, `[]`, `""`, "0", "-0", "-1", "1e3", "0.5", `\u0041`, `\\`, "é", "<", "=", `,"x":1`, "true"}
			token := tokens[rnd.IntN(len(tokens))]
			out = append(out[:i], append([]byte(token), out[i:]...)...)
		case 11: // a value for another
			if j := bytes.IndexByte(out[i:], ':'); j >= 0 {
				j += i + 1
				if end := bytes.IndexAny(out[j:], ",}]"); end >= 0 {
					values := []string{"null", "{}", "[]", `""`, "0", "7", `"x"`}
					out = append(out[:j], append([]byte(values[rnd.IntN(len(values))]), out[j+end:]...)...)
				}
			}
		}
		if len(out) == 0 {
			return out
		}
	}
	return out
}

func next(b []byte, from int, is func(byte) bool) int {
	for i := from; i < len(b); i++ {
		if is(b[i]) {
			return i
		}
	}
	return -1
}

func isDigit(c byte) bool { return c-'0' < 10 }

func isWord(c byte) bool { return isDigit(c) || c-'a' < 26 || c-'A' < 26 }
