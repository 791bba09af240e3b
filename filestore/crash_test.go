package filestore_test

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/testkit/crashfs"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

// long makes a value of four blocks of the simulated disk that no other has.
func long(name string) string { return strings.Repeat(name+".", 64)[:64] }

func named() []workload {
	return []workload{
		{"first write", contents{}, []step{put("k", "new")}},
		{"new directory", nil, []step{put("k", "1"), put("l", "2")}},
		{"overwrite", contents{"k": "old"}, []step{put("k", "new")}},
		{"overwrite twice, longer", contents{"k": long("old")}, []step{put("k", long("a")), put("k", long("b"))}},
		{"delete", contents{"k": "old"}, []step{del("k")}},
		{"two keys", contents{"k": "old", "l": "other"}, []step{put("k", "new"), put("l", "newer")}},
		{"write, delete, write", contents{}, []step{put("k", "1"), del("k"), put("k", "2")}},
		{"delete twice", contents{"k": "old"}, []step{del("k"), del("k")}},
	}
}

// bounded lists every sequence of at most n changes from a small alphabet, from three
// beginnings. Published bugs of file systems needed no more than three (Mohan et al.,
// "Finding Crash-Consistency Bugs with Bounded Black-Box Crash Testing", OSDI 2018).
func bounded(n int) (all []workload) {
	alphabet := []step{put("k", "a"), put("k", long("b")), put("l", "c"), del("k"), del("l")}
	for _, before := range []contents{{}, {"k": "a"}, {"k": "old", "l": "other"}} {
		last := [][]step{nil}
		for range n {
			var next [][]step
			for _, s := range last {
				for _, a := range alphabet {
					next = append(next, append(slices.Clip(s), a))
				}
			}
			for _, steps := range next {
				all = append(all, workload{fmt.Sprint(before, steps), before, steps})
			}
			last = next
		}
	}
	return all
}

// explore crashes workloads at every point and adds up what is found.
func explore(t *testing.T, ws []workload, open opener, m crashfs.Model) (sum crashfs.Report) {
	t.Helper()
	for _, w := range ws {
		disk, err := w.run(open)
		if err != nil {
			t.Fatalf("%s: %v, want the workload to run without a crash", w.name, err)
		}
		sum.Add(crashfs.Explore(disk, m, crashfs.Outcomes{}, w.invariant))
	}
	return sum
}

func TestCrashAnywhere(t *testing.T) {
	ws := append(named(), bounded(min(1+effort.Times(1), 3))...)
	ws = append(ws, workload{"keep", contents{"k": "old"}, []step{keep("k"), put("k", "new"), keep("k"), del("k"), keep("k")}})
	r := explore(t, ws, ours, crashfs.AnySubset)
	t.Logf("%d workloads, %d points, %d images", len(ws), r.Points, r.Images)
	if r.First != nil {
		t.Error(r.First)
	}
	if r.Images < 1500 {
		t.Errorf("only %d images: the exploration has lost its reach", r.Images)
	}
}

// Another program has changed the key without an fsync. Once an Update has confirmed that, it lasts.
func TestCrashAfterKeep(t *testing.T) {
	for name, faults := range map[string][]faultfs.Rule{
		"a healthy disk":          nil,
		"a full disk":             {{Call: faultfs.Create, Err: syscall.ENOSPC, To: -1}},
		"a file that cannot sync": {{Call: faultfs.Sync, Path: "k", Err: syscall.EIO, To: -1}},
	} {
		for _, change := range []step{put("k", long("new")), del("k")} {
			before := contents{"k": "old"}
			disk, err := workload{before: before}.disk()
			must(t, err)
			must(t, disk.Remove(storeDir+"/k"))
			if change.value != nil {
				must(t, afero.WriteFile(disk, storeDir+"/k", change.value, 0o600))
			}
			s, err := ours(faultfs.Wrap(disk, faults...))
			must(t, err)
			must(t, keep("k").do(s))
			disk.Mark(0)
			r := crashfs.Explore(disk, crashfs.AnySubset, crashfs.Outcomes{}, func(img crashfs.Image) error {
				if len(img.Acked) == 0 {
					return nil // the other program promises nothing
				}
				return recovered(img.FS, []contents{change.after(before)})
			})
			if r.First != nil {
				t.Errorf("%s, value %q: %v", name, change.value, r.First)
			}
		}
	}
}

// The control: the same test finds what the kubelet's order can lose.
func TestCrashKubeletOrder(t *testing.T) {
	for _, w := range named() {
		r := explore(t, []workload{w}, kubelets, crashfs.AnySubset)
		if r.First == nil {
			t.Errorf("%s: no loss found", w.name)
		}
	}
}

// A crash in the change that follows a crash.
func TestCrashTwice(t *testing.T) {
	var sum crashfs.Report
	for _, w := range named() {
		disk, err := w.run(ours)
		must(t, err)
		states := w.states()
		for img := range disk.Images(crashfs.AnySubset, crashfs.Outcomes{Whole: true}) {
			s, err := filestore.Open(img.FS, storeDir)
			must(t, err)
			must(t, put("k", "again").do(s))
			acked := len(img.Acked)
			allowed := states[acked:min(acked+2, len(states))]
			for _, before := range slices.Clone(allowed) {
				allowed = append(slices.Clip(allowed), put("k", "again").after(before))
			}
			sum.Add(crashfs.Explore(img.FS, crashfs.AnySubset, crashfs.Outcomes{Whole: true}, func(again crashfs.Image) error {
				return recovered(again.FS, allowed)
			}))
		}
	}
	t.Logf("%d points, %d images", sum.Points, sum.Images)
	if sum.First != nil {
		t.Error(sum.First)
	}
}

// Rename has to be atomic. What happens where it is not is told, not prevented.
func TestSplitRenameIsAnAssumption(t *testing.T) {
	if r := explore(t, named()[2:3], ours, crashfs.SplitRename); r.First == nil {
		t.Error("a rename in parts does no harm: docs/durability.md says it does")
	}
}

// What is on the disk after a crash at each step of an overwrite.
func TestStepsOfAnOverwrite(t *testing.T) {
	disk, err := workload{"", contents{"k": "old"}, []step{put("k", "new")}}.run(ours)
	must(t, err)
	var got []string
	for _, op := range disk.Trace() {
		if op.Kind != crashfs.Close && op.Kind != crashfs.Mark {
			got = append(got, op.String())
		}
	}
	want := []string{"syncdir var", "create .k.tmp", "write .k.tmp 3 bytes at 0", "chmod .k.tmp", "sync .k.tmp", "rename .k.tmp k", "syncdir s"}
	if !slices.Equal(got, want) {
		t.Errorf("steps are\n%q, want\n%q", got, want)
	}
}

var _ afero.Fs = (*crashfs.FS)(nil)
