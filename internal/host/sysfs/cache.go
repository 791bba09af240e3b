package sysfs

import (
	"math/bits"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// cache describes one processor cache of a CPU.
type cache struct {
	id, level int
	cpus      int // how many CPUs share the cache
}

// assignUncoreCaches sets the Uncore ID of the cores of one NUMA node, as cadvisor does: to the ID of the first cache
// above level 2 that the node's CPUs do not all share. It stops at the first core whose caches cannot be read, as in
// many virtual machines; the remaining cores keep the ID of their socket.
func (r *reader) assignUncoreCaches(cores []machine.Core) {
	for i := range cores {
		caches, err := r.readCaches(cores[i].Threads[0])
		if err != nil {
			return
		}
		cpusInNode := len(cores) * len(cores[i].Threads)
		for _, c := range caches {
			if c.level > 2 && c.cpus != cpusInNode {
				cores[i].Uncore = c.id
				break
			}
		}
	}
}

// readCaches reads all caches of a CPU from its cache/index* directories. It fails if any of them is unreadable.
func (r *reader) readCaches(cpu int) ([]cache, error) {
	dir := cpuPath(cpu) + "/cache"
	in := r.openAttributes(dir)
	defer in.close()
	if in.err != nil {
		return nil, in.err
	}
	names, err := readNames(in.fsys, ".", 64, func(name string) bool { return strings.HasPrefix(name, "index") })
	if err != nil {
		return nil, err
	}
	var all []cache
	for _, name := range names {
		c, err := r.readCache(dir + "/" + name)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// readCache reads one cache index. It also requires files whose content does not matter,
// because cadvisor does.
func (r *reader) readCache(dir string) (c cache, err error) {
	index := r.openAttributes(dir)
	defer index.close()
	if !r.Machine.SystemZ {
		c.id, err = index.readInt("id", leadingInt)
		if err != nil {
			return c, err
		}
	}
	if _, err := index.readInt("size", leadingKiB); err != nil {
		return c, err
	}
	c.level, err = index.readInt("level", leadingInt)
	if err != nil {
		return c, err
	}
	if _, err := index.readText("type"); err != nil {
		return c, err
	}
	shared, err := index.readText("shared_cpu_map")
	if err != nil {
		return c, err
	}
	for mask := range strings.SplitSeq(shared, ",") {
		m, err := strconv.ParseUint(strings.TrimSpace(mask), 16, 64)
		if err != nil {
			return c, err
		}
		c.cpus += bits.OnesCount64(m)
	}
	return c, nil
}
