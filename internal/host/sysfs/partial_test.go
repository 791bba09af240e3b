package sysfs

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// kernelTree lists /sys and /proc of a machine with two threads a core, of which CPU 3 is
// offline. The last NUMA node may have memory only.
func kernelTree(sockets, nodes int) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, "sys/"+format+"\n", args...) }
	var online []string
	info := ""
	for node := range nodes {
		var own []string
		for cpu := node * 6; cpu < (node+1)*6 && node < sockets; cpu++ {
			line("%s/cpu%d -> ../../cpu/cpu%[2]d", nodePath(node), cpu)
			line("%s/node%d -> ../../node/node%[2]d", cpuPath(cpu), node)
			if cpu == 3 {
				continue
			}
			own = append(own, fmt.Sprint(cpu))
			info += fmt.Sprintf(`processor : %d\nphysical id : %d\n`, cpu, node)
			for _, file := range []string{fmt.Sprint("topology/core_id = ", cpu%3), fmt.Sprint("topology/physical_package_id = ", node),
				fmt.Sprint("cache/index3/id = ", 10+cpu%3), "cache/index3/level = 3", "cache/index3/size = 1K", "cache/index3/type = Unified", "cache/index3/shared_cpu_map = 9"} {
				line("%s/%s", cpuPath(cpu), file)
			}
		}
		online = append(online, own...)
		line("%s/cpulist = %s", nodePath(node), strings.Join(own, ","))
		line("%s/meminfo = MemTotal: 1000000 kB", nodePath(node))
		line("%s/distance = 10%s", nodePath(node), strings.Repeat(" 20", nodes-1))
		line("%s/hugepages/hugepages-2048kB/nr_hugepages = %d", nodePath(node), node+1)
		line("%s/hugepages/hugepages-1048576kB/nr_hugepages = 0", nodePath(node))
	}
	line("kernel/mm/hugepages/hugepages-2048kB/nr_hugepages = %d", nodes*(nodes+1)/2)
	line("kernel/mm/hugepages/hugepages-1048576kB/nr_hugepages = 0")
	line("%s/online = 0-%d", nodeDir, nodes-1)
	line("%s/online = %s", cpuDir, strings.Join(online, ","))
	line("%s/present = 0-%d", cpuDir, sockets*6-1)
	return b.String() + fmt.Sprintf("proc/cpuinfo = %s\nproc/meminfo = MemTotal: %d000000 kB\\nHugepagesize: 2048 kB\n", info, nodes)
}

// partial is a file system in which some paths, and all below them, fail with err.
type partial struct {
	whole  fs.FS
	hidden []string
	err    error
}

func (p partial) Open(name string) (fs.File, error) {
	if slices.ContainsFunc(p.hidden, func(h string) bool { return strings.HasPrefix(name+"/", h+"/") }) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: p.err}
	}
	f, err := p.whole.Open(name)
	if err != nil || p.err != fs.ErrNotExist {
		return f, err
	}
	return partialDir{f.(fs.ReadDirFile), name, p.hidden}, nil
}

type partialDir struct {
	fs.ReadDirFile
	name   string
	hidden []string
}

func (d partialDir) ReadDir(n int) ([]fs.DirEntry, error) {
	entries, err := d.ReadDirFile.ReadDir(n)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return slices.Contains(d.hidden, path.Join(d.name, e.Name())) }), err
}

func readWithout(t *testing.T, dir string, cause error, hidden ...string) (Reading, error) {
	tree := partial{os.DirFS(dir), hidden, cause}
	sys, err := fs.Sub(tree, "sys")
	must(t, err)
	proc, err := fs.Sub(tree, "proc")
	must(t, err)
	return ReadPartial(sys, proc)
}

// claims are the facts of a machine that a reading with these unknowns vouches for.
func claims(m machine.Machine, u Unknown) []string {
	all := []string{fmt.Sprint(m.Online(), m.CPUs, m.Sockets, m.MemoryCapacity)}
	for _, n := range m.Nodes {
		if u.Cores == nil && n.Cores != nil {
			all = append(all, fmt.Sprint("cores ", n.ID, n.Cores))
		}
		if u.Memory != nil {
			continue
		}
		all = append(all, fmt.Sprint("memory ", n.ID, n.Memory))
		if !u.PageSizes {
			all = append(all, fmt.Sprint("hugepages ", n.Hugepages))
		}
	}
	return all
}

// Whatever is left out or unreadable, ReadPartial never gives another machine.
func TestReadPartialWithLessEvidence(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, shape := range [][2]int{{1, 1}, {1, 2}, {2, 2}} {
		dir := t.TempDir()
		plant(t, dir, kernelTree(shape[0], shape[1]))
		whole, err := read(t, dir)
		must(t, err)
		if got, err := readWithout(t, dir, nil); err != nil || !reflect.DeepEqual(got, whole) {
			t.Fatalf("whole copy: %+v, %v; want %+v", got, err, whole)
		}
		var paths []string
		var cases [][]string
		must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, _ fs.DirEntry, err error) error {
			paths, cases = append(paths, path), append(cases, []string{path})
			return err
		}))
		for range effort.Times(100) {
			random.Shuffle(len(paths), reflect.Swapper(paths))
			// Two paths cannot hide the caches of all three cores, which nothing would reveal.
			cases = append(cases, slices.Clone(paths[:2]))
		}
		for _, hidden := range effort.Sample(cases) {
			for _, cause := range []error{fs.ErrNotExist, fs.ErrPermission} {
				got, err := readWithout(t, dir, cause, hidden...)
				if err != nil {
					if !slices.ContainsFunc(hidden, func(path string) bool { return strings.HasPrefix(path, "proc") }) {
						t.Errorf("without %s: %v", hidden, err)
					}
				} else if diff := cmp.Diff(claims(whole.Machine, got.Unknown), claims(got.Machine, got.Unknown)); diff != "" {
					t.Errorf("%v without %s (%v): -whole +partial\n%s", shape, hidden, cause, diff)
				}
			}
		}
	}
}

// CPUs and memory are unknown separately, as in the reports of sos.
func TestReadPartialOfSOS(t *testing.T) {
	dir := t.TempDir()
	plant(t, dir, kernelTree(2, 2))
	whole, err := read(t, dir)
	must(t, err)
	for pattern, want := range map[string]string{
		nodeDir + "/node*/cpu[0-9]*": "<nil>; <nil>",
		nodeDir + "/node*/*":         "<nil>; this copy of /sys lacks the memory of NUMA node 0",
		cpuDir + "/cpu[35]":          "only 10 of 11 CPUs (sos collects 64 CPUs by default; use -k processor.max_cpu_dirs=N for more); <nil>",
	} {
		hidden, err := fs.Glob(os.DirFS(dir), "sys/"+pattern)
		must(t, err)
		if len(hidden) == 0 {
			t.Fatalf("%s matches no file, so nothing would be left out", pattern)
		}
		got, err := readWithout(t, dir, fs.ErrNotExist, hidden...)
		must(t, err)
		u := got.Unknown
		if !strings.HasSuffix(fmt.Sprintf("%v; %v", u.Cores, u.Memory), want) || !slices.Equal(claims(whole.Machine, u), claims(got.Machine, u)) ||
			!slices.Equal(got.Machine.Offline, []int{3}) {
			t.Errorf("without %s: %+v", pattern, got)
		}
	}
}
