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

// set reads a cpuset file. Most containers have the same few, so each is parsed once.
func (r *reader) set(file string) (cpuset.CPUSet, error) {
	text, err := r.text(file)
	set, parsed := r.sets[text]
	if err == nil && !parsed {
		if set, err = cpulist.ParseSet(text); err == nil {
			r.sets[text] = set
		}
	}
	return set, err
}

// readCpuset replaces the CPUs of a container's record with those of its cgroup.
func (r *reader) readCpuset(c *Container, dir string, guaranteed bool) (err error) {
	c.InitialCPUs = c.CPUs
	if c.CPUs, err = r.set(dir + "/cpuset.cpus"); err != nil {
		return err
	}
	if inner := dir + "/container"; c.CPUs.IsEmpty() && !r.removed(inner) { // crun keeps the limits there
		dir = inner
		if c.CPUs, err = r.set(dir + "/cpuset.cpus"); err != nil {
			return err
		}
	}
	if c.CPUs.IsEmpty() && !c.InitialCPUs.IsEmpty() {
		if procs, err := r.text(dir + "/cgroup.procs"); err == nil && procs == "" {
			return errors.New("the cgroup that has its processes was not found")
		}
	}
	if c.Asked == maxShares/1024 && c.CPUs.Size() > c.Asked {
		c.Asked = c.CPUs.Size()
	}
	effective := func(kind string) cpuset.CPUSet {
		file := "/cpuset." + kind + ".effective"
		if r.top == cpusetV1 {
			file = "/cpuset.effective_" + kind
		}
		set, _ := r.set(dir + file) // empty stands for unknown
		return set
	}
	c.EffectiveCPUs = effective("cpus")
	if guaranteed {
		if c.EffectiveMems, _ = r.set(dir + "/cpuset.mems"); c.EffectiveMems.IsEmpty() {
			c.EffectiveMems = effective("mems")
		}
	}
	return nil
}

// limit matches the file with how many bytes of hugepages of a size a cgroup may use.
var limit = regexp.MustCompile(`^hugetlb\.(\d+[KMG]B)\.(max|limit_in_bytes)$`)

// pageType is what a kubelet calls hugepages of 2MB: hugepages-2Mi.
func pageType(size string) string { return "hugepages-" + strings.TrimSuffix(size, "B") + "i" }

// hugePages reads what a pod may have; nil: unknown. A kubelet limits pages of each size, also
// to none.
func (r *reader) hugePages(dir string) (all map[string]uint64) {
	if rest, ok := strings.CutPrefix(dir, cpusetV1); ok {
		dir = cgroups + "/hugetlb" + rest
	}
	names, err := r.names(dir)
	if err != nil {
		return nil
	}
	for _, name := range names {
		m := limit.FindStringSubmatch(name)
		if m == nil {
			continue
		}
		text, err := r.text(path.Join(dir, name))
		n, wrong := strconv.ParseUint(text, 10, 62)
		if errors.Join(err, wrong) != nil { // version 2 says "max" for no limit, and version 1 nearly 1<<63
			return nil
		}
		if all == nil {
			all = map[string]uint64{}
		}
		all[pageType(m[1])] = n
	}
	return all
}
