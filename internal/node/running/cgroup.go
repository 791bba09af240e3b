package running

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Files is how a node is read.
type Files interface {
	// Names returns what is in a directory; nothing if there is none.
	Names(dir string) []string
	// Read returns the content of a file.
	Read(path string) ([]byte, error)
}

// Where cgroups are mounted, and those of version 1 that have a set of CPUs.
const (
	cgroups    = "/sys/fs/cgroup"
	cpusetOnly = cgroups + "/cpuset"
)

// limit matches the file with how many bytes of hugepages of a size a cgroup may use.
var limit = regexp.MustCompile(`^hugetlb\.(\d+[KMG]B)\.(max|limit_in_bytes)$`)

// pageType is what a kubelet calls hugepages of 2MB: hugepages-2Mi.
func pageType(size string) string { return "hugepages-" + strings.TrimSuffix(size, "B") + "i" }

// hugePages reads what a pod may have. A kubelet limits pages of each size, also to none.
func hugePages(files Files, dir string) (all map[string]uint64) {
	if rest, ok := strings.CutPrefix(dir, cpusetOnly); ok {
		dir = cgroups + "/hugetlb" + rest
	}
	for _, name := range files.Names(dir) {
		m := limit.FindStringSubmatch(name)
		if m == nil {
			continue
		}
		text, err := files.Read(path.Join(dir, name))
		n, wrong := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 62)
		if err != nil || wrong != nil { // version 2 says "max" for no limit, and version 1 nearly 1<<63
			return nil
		}
		if all == nil {
			all = map[string]uint64{}
		}
		all[pageType(m[1])] = n
	}
	return all
}

// Directories of the kubelet's cgroups. Systemd's driver writes the dashes of a UID as
// underscores.
var (
	ofPod       = regexp.MustCompile(`^(?:.+-)?pod([0-9A-Za-z_-]+?)(?:\.slice)?$`)
	ofContainer = regexp.MustCompile(`^(?:(?:cri-containerd|crio|docker)-)?([0-9a-f]{64})(?:\.scope)?$`)
)

// top is where the cgroups are that have a set of CPUs.
func top(files Files) string {
	if slices.Contains(files.Names(cgroups), "cpuset") {
		return cpusetOnly
	}
	return cgroups
}

// roots are the cgroups below which a kubelet puts all pods.
func roots(files Files) (dirs []string) {
	level := []string{top(files)}
	for range 4 { // a kubelet with a --cgroup-root has them deeper
		var below []string
		for _, dir := range level {
			for _, name := range files.Names(dir) {
				switch at := path.Join(dir, name); {
				case name == "kubepods", name == "kubepods.slice", strings.HasSuffix(name, "-kubepods.slice"):
					dirs = append(dirs, at)
				case !strings.Contains(name, "."), strings.HasSuffix(name, ".slice"):
					below = append(below, at)
				}
			}
		}
		level = below
	}
	return dirs
}

// alive reports whether a process lives in a cgroup or at most so many levels below it.
func alive(files Files, dir string, deep int) bool {
	if events, err := files.Read(dir + "/cgroup.events"); err == nil { // version 2 counts all below
		return strings.Contains(string(events), "populated 1")
	}
	procs, err := files.Read(dir + "/cgroup.procs")
	if err != nil {
		return false // a file, or a cgroup that has just gone
	}
	return len(strings.TrimSpace(string(procs))) > 0 || deep > 0 && slices.ContainsFunc(files.Names(dir), func(name string) bool {
		return !strings.HasPrefix(name, "cpuset.") && !strings.HasPrefix(name, "cgroup.") && alive(files, path.Join(dir, name), deep-1)
	})
}
