package running

import (
	"errors"
	"math"
	"path"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// readSet reads a cpuset file. Most containers have the same few cpusets, so each distinct text is parsed only once.
func (r *reader) readSet(file string) (cpuset.CPUSet, error) {
	text, err := r.readText(file)
	if err != nil {
		return cpuset.CPUSet{}, err
	}
	if set, cached := r.sets[text]; cached {
		return set, nil
	}
	set, err := cpulist.ParseSet(text)
	if err == nil {
		r.sets[text] = set
	}
	return set, err
}

// readCpuset reads a running container's configured and effective CPUs from its cgroup in dir. The CPUs that c had from
// the runtime's record become its InitialCPUs. If the pod is guaranteed, it also reads the container's NUMA nodes.
func (r *reader) readCpuset(c *Container, dir string, guaranteed bool) error {
	cpus, cpusetDir, err := r.readConfiguredCPUs(dir)
	c.InitialCPUs = c.CPUs
	c.CPUs = cpus
	if err != nil {
		return err
	}
	// The container was created with a cpuset, but this cgroup shows none. If the cgroup has no processes either, the
	// container must be running in another cgroup, whose cpuset is not known.
	if c.CPUs.IsEmpty() && !c.InitialCPUs.IsEmpty() {
		if procs, err := r.readText(cpusetDir + "/cgroup.procs"); err == nil && procs == "" {
			return errors.New("the cgroup that has its processes was not found")
		}
	}
	// The CPU request (Asked) was derived from cpu.shares, which cannot express more than 256 CPUs. A container at that maximum
	// may have requested more, so the size of its cpuset is used if that is larger.
	const maxRequestFromShares = maxShares / sharesPerCPU
	if c.Asked == maxRequestFromShares {
		c.Asked = max(c.Asked, c.CPUs.Size())
	}
	c.EffectiveCPUs = r.readEffectiveSet(cpusetDir, "cpus")
	if guaranteed {
		c.EffectiveMems, _ = r.readSet(cpusetDir + "/cpuset.mems")
		if c.EffectiveMems.IsEmpty() { // it is inherited from the parent cgroup
			c.EffectiveMems = r.readEffectiveSet(cpusetDir, "mems")
		}
	}
	return nil
}

// readConfiguredCPUs returns the cpuset of the container with the cgroup dir, and the cgroup from which to read its other cpuset
// files. Normally both come from dir. But the runtime crun may keep the processes in an inner cgroup, dir/container. If that
// inner cgroup has a cpuset of its own, it takes precedence.
func (r *reader) readConfiguredCPUs(dir string) (cpus cpuset.CPUSet, cpusetDir string, err error) {
	outerCPUs, err := r.readSet(dir + "/cpuset.cpus")
	if err != nil {
		return outerCPUs, dir, err
	}
	innerDir := dir + "/container"
	if hasNoInnerCgroup := r.isRemoved(innerDir); hasNoInnerCgroup {
		return outerCPUs, dir, nil
	}
	innerCPUs, err := r.readSet(innerDir + "/cpuset.cpus")
	// The inner cgroup lacks the file if the cpuset controller is not enabled for it. The outer cpuset then confines its processes.
	onlyOuterHasController := errors.Is(err, ErrMissing) && !outerCPUs.IsEmpty()
	if onlyOuterHasController {
		return outerCPUs, dir, nil
	}
	if err != nil {
		return outerCPUs, dir, err
	}
	if innerCPUs.IsEmpty() { // the inner cgroup inherits the CPUs of the outer one
		return outerCPUs, innerDir, nil
	}
	return innerCPUs, innerDir, nil
}

// readEffectiveSet returns the CPUs (kind "cpus") or NUMA nodes (kind "mems") that the kernel really grants the cgroup in dir. The
// set is empty if that is unknown.
func (r *reader) readEffectiveSet(dir, kind string) cpuset.CPUSet {
	file := "/cpuset." + kind + ".effective"
	if r.hierarchy == cpusetV1 {
		file = "/cpuset.effective_" + kind
	}
	set, _ := r.readSet(dir + file)
	return set
}

// controllerDir returns the directory that has a cgroup's files for a controller such as "memory". In cgroup v2 that is
// the cgroup itself. Version 1 mounts a tree for each controller, so a path below /sys/fs/cgroup/cpuset becomes the
// same path in that controller's tree.
func controllerDir(controller, cgroup string) string {
	if rest, ok := strings.CutPrefix(cgroup, cpusetV1); ok {
		return cgroupMount + "/" + controller + rest
	}
	return cgroup
}

// readNumber returns the number in a cgroup file. ok is false if it is unreadable or means "no limit": "max" in
// version 2, nearly 1<<63 in version 1.
func (r *reader) readNumber(file string) (n uint64, ok bool) {
	text, err := r.readText(file)
	if err != nil {
		return 0, false
	}
	const maxBits = 62 // too few for the "no limit" of version 1, which therefore fails to parse
	n, err = strconv.ParseUint(text, 10, maxBits)
	if err != nil {
		return 0, false
	}
	return n, true
}

// The kernel's ranges of cpu.shares and cpu.weight. Larger requests are clamped to the highest value.
const (
	minShares, maxShares = 2, 262144
	minWeight, maxWeight = 1, 10000
)

// sharesPerCPU is how many cpu.shares a kubelet gives for a request of one CPU.
const sharesPerCPU = 1024

// readCPURequest returns the range of CPU requests, in millicores, that map to the CPU weight of the cgroup in dir.
// Both results are 0 if the weight is unknown.
func (r *reader) readCPURequest(dir string) (least, most int64) {
	if r.hierarchy == cpusetV1 {
		shares, _ := r.readNumber(controllerDir("cpu", dir) + "/cpu.shares")
		return milliCPURange(int64(shares), int64(shares))
	}
	weight, _ := r.readNumber(dir + "/cpu.weight")
	if weight < minWeight || weight > maxWeight {
		return 0, 0
	}
	// Many values of cpu.shares map to the same weight: all those below the first value of the next weight.
	leastShares := leastSharesFor(int64(weight))
	mostShares := min(leastSharesFor(int64(weight)+1)-1, maxShares)
	return milliCPURange(leastShares, mostShares)
}

// leastSharesFor returns the smallest cpu.shares that the kubelet converts to this cpu.weight. The kubelet maps the range of shares
// linearly to the range of weights, and rounds down. The logarithmic mapping of newer runc and crun applies only to containers.
func leastSharesFor(weight int64) int64 {
	const sharesRange, weightRange = maxShares - minShares, maxWeight - minWeight
	return minShares + divideUp((weight-minWeight)*sharesRange, weightRange)
}

// milliCPURange returns the range of CPU requests, in millicores, that the kubelet's MilliCPUToShares maps to a range
// of cpu.shares. Both results are 0 if no request does. The kubelet clamps shares, so the range starts at 0 for
// minShares, and is open-ended for maxShares.
func milliCPURange(leastShares, mostShares int64) (least, most int64) {
	if leastShares < minShares || mostShares > maxShares {
		return 0, 0
	}
	const milliPerCPU = 1000
	smallestRequestFor := func(shares int64) int64 { return divideUp(shares*milliPerCPU, sharesPerCPU) }
	least = smallestRequestFor(leastShares)
	most = smallestRequestFor(mostShares+1) - 1
	if leastShares == minShares {
		least = 0
	}
	if mostShares == maxShares {
		most = math.MaxInt32
	}
	if least > most {
		return 0, 0
	}
	return least, most
}

func divideUp(a, b int64) int64 { return (a + b - 1) / b }

// readMemoryLimit returns how many bytes a cgroup may use, or 0 if that is unknown or unlimited.
func (r *reader) readMemoryLimit(dir string) uint64 {
	file := "/memory.max"
	if r.hierarchy == cpusetV1 {
		file = "/memory.limit_in_bytes"
	}
	limit, _ := r.readNumber(controllerDir("memory", dir) + file)
	return limit
}

// readWorkingSet returns how many bytes a cgroup uses as the kubelet counts them, which is without the inactive page cache.
// It returns 0 if the usage is unknown, and the whole usage if only the size of that cache is unknown.
func (r *reader) readWorkingSet(dir string) uint64 {
	usageFile, cacheKey := "/memory.current", "inactive_file "
	if r.hierarchy == cpusetV1 {
		usageFile, cacheKey = "/memory.usage_in_bytes", "total_inactive_file "
	}
	dir = controllerDir("memory", dir)
	usage, _ := r.readNumber(dir + usageFile)
	statistics, _ := r.readText(dir + "/memory.stat")
	for line := range strings.SplitSeq(statistics, "\n") {
		if number, found := strings.CutPrefix(line, cacheKey); found {
			cache, _ := strconv.ParseUint(number, 10, 64)
			return usage - min(cache, usage)
		}
	}
	return usage
}

// hugePageLimitFile matches the file with how many bytes of hugepages of a size a cgroup may use.
var hugePageLimitFile = lazyregexp.New(`^hugetlb\.(\d+[KMG]B)\.(max|limit_in_bytes)$`)

// hugePagesResource converts a page size as cgroups write it, such as "2MB", to the kubelet's resource name,
// "hugepages-2Mi".
func hugePagesResource(size string) string { return "hugepages-" + strings.TrimSuffix(size, "B") + "i" }

// readHugePageLimits returns how many bytes of hugepages the pod with the cgroup dir may use, by resource name, or nil
// if that is unknown. A kubelet sets a limit for each page size, even if it is zero.
func (r *reader) readHugePageLimits(dir string) (limits map[string]uint64) {
	dir = controllerDir("hugetlb", dir)
	names, err := r.listDir(dir)
	if err != nil {
		return nil
	}
	for _, name := range names {
		match := hugePageLimitFile().FindStringSubmatch(name)
		if match == nil {
			continue
		}
		pageSize := match[1]
		limit, ok := r.readNumber(path.Join(dir, name))
		if !ok { // unreadable or unlimited, so it does not show what the pod has asked for
			return nil
		}
		if limits == nil {
			limits = map[string]uint64{}
		}
		limits[hugePagesResource(pageSize)] = limit
	}
	return limits
}
