package sysfs

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

var (
	memTotalLine = regexp.MustCompile(`MemTotal:\s*([0-9]+) kB`)
	// memUnusedLine does not use MemAvailable, because that includes the active page cache, which a kubelet counts as used.
	memUnusedLine = regexp.MustCompile(`(?m)^(?:MemFree|Inactive\(file\)):\s*([0-9]{1,15}) kB`)
)

// memUnused returns how many bytes of memory a kubelet counts as available when it decides on evictions. That is the sum of
// the lines MemFree and Inactive(file) in meminfo, the content of /proc/meminfo.
func memUnused(meminfo []byte) (bytes uint64) {
	const lines = 2 // the pattern matches both
	for _, m := range memUnusedLine.FindAllSubmatch(meminfo, lines) {
		kib, _ := strconv.ParseUint(string(m[1]), 10, 64) // the pattern admits only numbers in range
		bytes += kib * 1024
	}
	return bytes
}

// memTotal returns the first MemTotal of a meminfo file, in bytes.
func memTotal(meminfo []byte) (uint64, error) {
	m := memTotalLine.FindSubmatch(meminfo)
	if m == nil {
		return 0, errors.New(`no line "MemTotal: N kB"`)
	}
	kib, err := strconv.ParseUint(string(m[1]), 10, 64)
	if err != nil || kib > math.MaxInt64/1024 {
		return 0, fmt.Errorf("MemTotal of %s kB is more than a kubelet can count", termtext.Clip(string(m[1])))
	}
	return kib * 1024, nil
}

// nodeMemory returns the MemTotal of a NUMA node in bytes. If its meminfo is unreadable, it adds a note and returns
// 0.
func (r *reader) nodeMemory(dir string) (uint64, error) {
	blob, err := readFile(r.sys, dir+"/meminfo", attributeLimit)
	if err != nil {
		r.addNote("/sys/%s/meminfo cannot be read (%v), so the NUMA node counts as having no memory", dir, withoutPath(err))
		return 0, nil
	}
	total, err := memTotal(blob)
	if err != nil {
		return 0, fmt.Errorf("/sys/%s/meminfo: %w", dir, err)
	}
	return total, nil
}

// readHugepages returns each size of hugepages in dir, a directory of /sys, with its number of pages, which may be zero. It
// returns nil and no error if dir cannot be listed, as on a kernel without hugepages.
func (r *reader) readHugepages(dir string) ([]machine.Hugepages, error) {
	const maxPageSizes = 64
	names, err := readNames(r.sys, dir, maxPageSizes, func(string) bool { return true })
	if _, tooMany := errors.AsType[*TooManyError](err); tooMany {
		return nil, err
	}
	if err != nil {
		return nil, nil
	}
	var all []machine.Hugepages
	for _, name := range names {
		sizeKiB, ok := parsePageSize(name)
		if !ok {
			return nil, fmt.Errorf("/sys/%s: %q is not hugepages-NkB", dir, termtext.Clip(name))
		}
		poolDir := r.openAttributes(dir + "/" + name)
		pages, err := poolDir.readInt("nr_hugepages", leadingUint)
		poolDir.close()
		if err != nil {
			return nil, err
		}
		pool := machine.Hugepages{PageSizeKiB: sizeKiB, NumPages: uint64(pages)}
		const maxKiB = math.MaxInt64 / 1024 // the total in bytes must fit an int64
		if pool.PageSizeKiB == 0 || pool.NumPages > maxKiB/pool.PageSizeKiB {
			return nil, fmt.Errorf("/sys/%s/%s: %d pages are more than a kubelet can count", dir, termtext.Clip(name), pool.NumPages)
		}
		all = append(all, pool)
	}
	return all, nil
}

// parsePageSize returns the page size in a directory name such as hugepages-2048kB.
func parsePageSize(name string) (kib uint64, ok bool) {
	_, size, found := strings.Cut(name, "-")
	if !found {
		return 0, false
	}
	digits, _, _ := strings.Cut(size, "kB")
	kib, err := strconv.ParseUint(digits, 10, 53) // with 53 bits, the size in bytes fits an int64
	return kib, err == nil
}

// readDistances returns the distances from the NUMA node in dir to all nodes. As in cadvisor, a missing or unreadable file
// gives nil and no error, while a file with invalid content is an error.
func (r *reader) readDistances(dir string) ([]int, error) {
	node := r.openAttributes(dir)
	defer node.close()
	text, err := node.readText("distance")
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			r.addNote("%v; the file is ignored", err)
		}
		return nil, nil
	}
	var all []int
	for field := range strings.SplitSeq(text, " ") {
		d, err := strconv.ParseUint(field, 10, 31)
		if err != nil {
			return nil, fmt.Errorf("/sys/%s/distance: %q is not a number", dir, termtext.Clip(field))
		}
		all = append(all, int(d))
	}
	return all, nil
}
