package input

import (
	"archive/tar"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"testing"
)

// What gives way is a gap, never missing or empty, and essential files stay.
func TestEviction(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	a, files := NewArchive(), map[string]Held{}
	r := &Reader{Archive: a}
	gaps := 0
	for round := range 20 {
		for range 50 {
			name := fmt.Sprintf("/%d/%d/f%d", random.IntN(3), random.IntN(40), len(files))
			files[name] = Held{Bytes: make([]byte, random.IntN(1000)), Priority: Priority(random.IntN(9) / 4)}
			if err := a.Add(&tar.Header{Name: name, Size: int64(len(files[name].Bytes))}, files[name]); err != nil {
				t.Fatal(err)
			}
		}
		a.Trim(Priority(round%2), 5000)
		before := a.Held()
		if dir := a.Shed(Priority(round%2), 9000); dir != "" && a.Held() > before-9000 {
			t.Errorf("shedding %s freed %d bytes", dir, before-a.Held())
		}
		if want := a.top.totalCost("") - a.top.ownCost(""); a.Held() != want {
			t.Fatalf("%d bytes are counted, %d are held", a.Held(), want)
		}
		for name, want := range files {
			if got, err := r.ReadFile(name, nil); IsGap(err) && want.Priority != Essential {
				gaps++
			} else if err != nil || len(got.Bytes) != len(want.Bytes) {
				t.Fatalf("%s: %d bytes, %v", name, len(got.Bytes), err)
			}
			if names, err := r.Names(path.Dir(name)); !IsGap(err) && !slices.Contains(names, path.Base(name)) {
				t.Fatalf("%s is not listed: %v", name, err)
			}
		}
	}
	if gaps == 0 {
		t.Error("nothing was evicted")
	}
}
