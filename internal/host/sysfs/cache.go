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

// assignUncoreCaches sets the Uncore field in the cores of one NUMA node. An uncore cache is a last-level cache that only some
// cores of the node share, such as the L3 cache of one chiplet. Like cadvisor, which does this for the kubelet, it takes the ID of
// the first cache above level 2 that is not shared by all CPUs of the node.
//
// It stops at the first core whose caches cannot be read, as in many virtual machines. A core that gets no cache keeps the
// ID of its socket in that field.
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
	const maxCaches = 64
	dir := cpuPath(cpu) + "/cache"
	cacheDir := r.openAttributes(dir)
	defer cacheDir.close()
	if cacheDir.err != nil {
		return nil, cacheDir.err
	}
	names, err := readNames(cacheDir.fsys, ".", maxCaches, func(name string) bool { return strings.HasPrefix(name, "index") })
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

// readCache reads the ID and the level of one CPU cache from its directory in /sys, and counts the CPUs that share it. It
// does not need the files "size" and "type". It still fails without them, because cadvisor does when it reads /sys for the
// kubelet.
func (r *reader) readCache(dir string) (c cache, err error) {
	index := r.openAttributes(dir)
	defer index.close()
	if !r.Machine.SystemZ { // on s390, a cache has no ID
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
	for mask := range strings.SplitSeq(shared, ",") { // hexadecimal words, with one bit for each CPU
		m, err := strconv.ParseUint(strings.TrimSpace(mask), 16, 64)
		if err != nil {
			return c, err
		}
		c.cpus += bits.OnesCount64(m)
	}
	return c, nil
}
