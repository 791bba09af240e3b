package running

import (
	"errors"
	"path"
	"regexp"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

// readSet reads a cpuset file. Most containers have the same few, so each is parsed once.
func (r *reader) readSet(file string) (cpuset.CPUSet, error) {
	text, err := r.readText(file)
	set, parsed := r.sets[text]
	if err != nil || parsed {
		return set, err
	}
	set, err = cpulist.ParseSet(text)
	if err == nil {
		r.sets[text] = set
	}
	return set, err
}

// readCpuset replaces the CPUs of a container's record with those of its cgroup.
func (r *reader) readCpuset(c *Container, dir string, guaranteed bool) (err error) {
	c.InitialCPUs = c.CPUs
	c.CPUs, err = r.readSet(dir + "/cpuset.cpus")
	if err != nil {
		return err
	}
	if inner := dir + "/container"; c.CPUs.IsEmpty() && !r.isRemoved(inner) { // crun keeps the limits there
		dir = inner
		c.CPUs, err = r.readSet(dir + "/cpuset.cpus")
		if err != nil {
			return err
		}
	}
	if c.CPUs.IsEmpty() && !c.InitialCPUs.IsEmpty() {
		if procs, err := r.readText(dir + "/cgroup.procs"); err == nil && procs == "" {
			return errors.New("the cgroup that has its processes was not found")
		}
	}
	if c.Asked == maxShares/1024 && c.CPUs.Size() > c.Asked {
		c.Asked = c.CPUs.Size()
	}
	effective := func(kind string) cpuset.CPUSet {
		file := "/cpuset." + kind + ".effective"
		if r.hierarchy == cpusetV1 {
			file = "/cpuset.effective_" + kind
		}
		set, _ := r.readSet(dir + file) // empty stands for unknown
		return set
	}
	c.EffectiveCPUs = effective("cpus")
	if guaranteed {
		c.EffectiveMems, _ = r.readSet(dir + "/cpuset.mems")
		if c.EffectiveMems.IsEmpty() {
			c.EffectiveMems = effective("mems")
		}
	}
	return nil
}

// hugePageLimitFile matches the file with how many bytes of hugepages of a size a cgroup may use.
var hugePageLimitFile = regexp.MustCompile(`^hugetlb\.(\d+[KMG]B)\.(max|limit_in_bytes)$`)

// pageType is what a kubelet calls hugepages of 2MB: hugepages-2Mi.
func pageType(size string) string { return "hugepages-" + strings.TrimSuffix(size, "B") + "i" }

// readHugePageLimits returns how many bytes of hugepages a pod may have, by type; nil: unknown.
// A kubelet sets a limit for each page size, even if it is zero.
func (r *reader) readHugePageLimits(dir string) (all map[string]uint64) {
	if rest, ok := strings.CutPrefix(dir, cpusetV1); ok {
		dir = cgroupMount + "/hugetlb" + rest
	}
	names, err := r.listDir(dir)
	if err != nil {
		return nil
	}
	for _, name := range names {
		m := hugePageLimitFile.FindStringSubmatch(name)
		if m == nil {
			continue
		}
		text, err := r.readText(path.Join(dir, name))
		n, parseErr := strconv.ParseUint(text, 10, 62)
		if err != nil || parseErr != nil { // version 2 says "max" for no limit, and version 1 nearly 1<<63
			return nil
		}
		if all == nil {
			all = map[string]uint64{}
		}
		all[pageType(m[1])] = n
	}
	return all
}
