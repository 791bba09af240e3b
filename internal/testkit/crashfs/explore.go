package crashfs

import (
	"fmt"
	"strings"
)

// Report says what Explore has seen.
type Report struct {
	Points  int // of the trace, at which it may crash
	Images  int
	Sampled bool            // whether Outcomes.Budget has left out some images
	First   *Counterexample // nil if there is none
}

// Add adds up two reports and keeps the first counterexample.
func (r *Report) Add(other Report) {
	r.Points += other.Points
	r.Images += other.Images
	r.Sampled = r.Sampled || other.Sampled
	if r.First == nil {
		r.First = other.First
	}
}

// Counterexample is a crash after which something does not hold.
type Counterexample struct {
	Trace []Op
	After int
	Files string
	Err   error

	Unsynced    []string // the files and directories with pending changes at the crash
	NeverSynced []string // those at the end of the trace
}

// Explore checks an invariant on the images of f's trace, until it fails for one of them.
func Explore(f *FS, m Model, o Outcomes, invariant func(Image) error) Report {
	r := Report{Points: len(f.trace) + 1}
	for img := range f.Images(m, o) {
		r.Images++
		r.Sampled = r.Sampled || img.Sampled
		found := img.FS.base // the check may change the image
		if err := invariant(img); err != nil {
			r.First = f.counterexample(m, img.After, found, err)
			break
		}
	}
	return r
}

func (f *FS) counterexample(m Model, after int, found tree, err error) *Counterexample {
	c := &Counterexample{Trace: f.Trace(), After: after, Files: newFromTree(found, f.next).String(), Err: err}
	for i, d := range f.points(m) {
		if i == after {
			c.Unsynced = d.unsynced()
		}
		if i == len(f.trace) {
			c.NeverSynced = d.unsynced()
		}
	}
	return c
}

// String shows what was not synced, the trace with the crash in it, and the files
// that were left in the manner of txtar.
func (c *Counterexample) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v\n", c.Err)
	if len(c.Unsynced) > 0 {
		fmt.Fprintf(&b, "not synced at the crash: %s\n", strings.Join(c.Unsynced, ", "))
	}
	if len(c.NeverSynced) > 0 {
		fmt.Fprintf(&b, "not synced at the end of the work: %s\n", strings.Join(c.NeverSynced, ", "))
	}
	for i := range len(c.Trace) + 1 {
		if i == c.After {
			b.WriteString("    ---- crash ----\n")
		}
		if i < len(c.Trace) {
			fmt.Fprintf(&b, "    %v\n", c.Trace[i])
		}
	}
	return b.String() + c.Files
}

// String shows the files in the manner of txtar, other than printable bytes quoted.
func (f *FS) String() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	var b strings.Builder
	f.live.visit(func(name string, _ int, n *node) {
		if n.mode.IsRegular() {
			q := fmt.Sprintf("%q", n.data)
			fmt.Fprintf(&b, "-- %s --\n%s\n", name, q[1:len(q)-1])
		}
	})
	return b.String()
}
