package crashfs

import (
	"fmt"
	"strconv"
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
	c := &Counterexample{Trace: f.Trace(), After: after, Files: found.show(excerpt), Err: err}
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
	return f.live.show(escape)
}

// show lists the files, each with the text that format makes of its bytes.
func (t tree) show(format func([]byte) string) string {
	var b strings.Builder
	t.visit(func(name string, _ int, n *node) {
		if n.mode.IsRegular() {
			fmt.Fprintf(&b, "-- %s --\n%s\n", name, format(n.data))
		}
	})
	return b.String()
}

// escape makes bytes printable. It leaves quotation marks as they are, so that JSON stays readable.
func escape(data []byte) string {
	quoted := strconv.Quote(string(data))
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// excerpt is like escape, but leaves out the middle of a long file.
func excerpt(data []byte) string {
	const shown = 80 // bytes at each end
	if len(data) <= 3*shown {
		return escape(data)
	}
	return fmt.Sprintf("%s[… %d more bytes …]%s", escape(data[:shown]), len(data)-2*shown, escape(data[len(data)-shown:]))
}
