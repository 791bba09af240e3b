package running

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/utils/cpuset"
)

// Pod is a pod of the class Guaranteed in which a process lives.
type Pod struct {
	UID        string
	Containers []Container
	// HugePages are how many bytes of each type its containers may have in all; nil: its
	// cgroup does not tell.
	HugePages map[string]uint64
	// Unknown says why it is not known what the pod has; "": it is.
	Unknown string
}

// Container is one that was started.
type Container struct {
	Name string
	// Runs: a process lives in it. Others have ended, or wait to be started again.
	Runs bool
	// Crashes: it has ended more than once, unlike an init container that is done.
	Crashes bool
	// CPUs are those that it may use; none: all. Asked is how many it asked for; 0: not a
	// whole number.
	CPUs  cpuset.CPUSet
	Asked int
	// NUMANodes are those that its memory is bound to; none: it is not. Memory is how
	// much it may use, in bytes by type; nil: nothing is known of the container but its
	// name.
	NUMANodes []int
	Memory    map[string]uint64
}

// Record is what a runtime keeps of a container until it is removed.
type Record struct {
	Labels  map[string]string // which the kubelet gave it
	Spec    []byte            // its configuration, as JSON of the OCI
	Created time.Time
}

// Pods returns all pods that run, by UID. Dir is the kubelet's directory, and ask returns
// what a runtime tells that is in no file.
func Pods(files Files, dir string, ask func() []Record) (pods []Pod) {
	r := &reader{files: files, ended: sync.OnceValue(func() map[[2]string]Container { return newest(append(crio(files), ask()...)) })}
	for _, root := range roots(files) {
		for _, name := range files.Names(root) {
			m := ofPod.FindStringSubmatch(name)
			if m == nil || !alive(files, path.Join(root, name), 8) {
				continue
			}
			p := Pod{UID: strings.ReplaceAll(m[1], "_", "-")}
			r.pod(&p, path.Join(root, name))
			p.HugePages = hugePages(files, path.Join(root, name))
			started := path.Join(dir, "pods", p.UID, "containers") // a directory for each, and a file for each start
			for _, name := range files.Names(started) {
				if !slices.ContainsFunc(p.Containers, func(c Container) bool { return c.Name == name }) {
					c := r.ended()[[2]string{p.UID, name}]
					c.Name, c.Crashes = name, len(files.Names(path.Join(started, name))) > 1
					p.Containers = append(p.Containers, c)
				}
			}
			slices.SortFunc(p.Containers, func(a, b Container) int { return cmp.Compare(a.Name, b.Name) })
			pods = append(pods, p)
		}
	}
	slices.SortFunc(pods, func(a, b Pod) int { return cmp.Compare(a.UID, b.UID) })
	return pods
}

type reader struct {
	files Files
	at    string                         // the directory in which the last record was
	ended func() map[[2]string]Container // by pod and name
}

// newest reads the last record of each container.
func newest(records []Record) map[[2]string]Container {
	all := map[[2]string]Container{}
	slices.SortStableFunc(records, func(a, b Record) int { return a.Created.Compare(b.Created) })
	for _, r := range records {
		if c, err := parse(r.Spec); err == nil && !c.sandbox {
			all[[2]string{r.Labels["io.kubernetes.pod.uid"], c.Name}] = c.Container
		}
	}
	return all
}

// crio reads the records that CRI-O keeps in files.
func crio(files Files) (all []Record) {
	const dir = "/var/lib/containers/storage/overlay-containers"
	for _, id := range files.Names(dir) {
		var r Record
		var s spec
		r.Spec, _ = files.Read(path.Join(dir, id, "userdata/config.json"))
		if json.Unmarshal(r.Spec, &s) == nil && json.Unmarshal([]byte(s.Annotations[crioNote+"Labels"]), &r.Labels) == nil {
			r.Created, _ = time.Parse(time.RFC3339Nano, s.Annotations[crioNote+"Created"])
			all = append(all, r)
		}
	}
	return all
}

// pod reads the containers that have a cgroup below dir.
func (r *reader) pod(p *Pod, dir string) {
	for _, name := range r.files.Names(dir) {
		m := ofContainer.FindStringSubmatch(name)
		if m == nil || !alive(r.files, path.Join(dir, name), 8) {
			continue
		}
		rec, err := r.record(m[1])
		if err == nil && rec.sandbox {
			continue
		}
		c := rec.Container
		c.Runs = true
		if err == nil {
			c.CPUs, err = r.cpus(path.Join(dir, name))
		}
		if c.Asked == maxShares/1024 && c.CPUs.Size() > c.Asked {
			c.Asked = c.CPUs.Size()
		}
		if err != nil {
			p.Unknown = fmt.Sprintf("container %.12s: %v", m[1], err)
			continue
		}
		p.Containers = append(p.Containers, c)
	}
}

// cpus reads on which CPUs a cgroup may run. Crun may keep the limits one level deeper.
func (r *reader) cpus(dir string) (cpuset.CPUSet, error) {
	text, err := r.files.Read(dir + "/cpuset.cpus")
	if err != nil {
		return cpuset.CPUSet{}, err
	}
	if strings.TrimSpace(string(text)) == "" {
		text, _ = r.files.Read(dir + "/container/cpuset.cpus")
	}
	return parseSet(strings.TrimSpace(string(text)))
}

// maxShares is the most that a container's cgroup may have, and stands for more.
const maxShares = 262144

// tooLarge matches a number that no CPU has: to list all below would take for ever.
var tooLarge = regexp.MustCompile(`\d{6}`)

func parseSet(text string) (cpuset.CPUSet, error) {
	if tooLarge.MatchString(text) {
		return cpuset.CPUSet{}, fmt.Errorf("%.20q is no set of CPUs", text)
	}
	return cpuset.Parse(text)
}

// record is what a runtime wrote down of a container when it was made.
type record struct {
	Container
	sandbox bool
}

// records are where runtimes keep them, for containers that run.
var records = []string{
	"/run/containerd/io.containerd.runtime.v2.task/k8s.io/%s/config.json",
	"/run/containers/storage/overlay-containers/%s/userdata/config.json", // CRI-O
	"/run/k3s/containerd/io.containerd.runtime.v2.task/k8s.io/%s/config.json",
	"/run/k0s/containerd/io.containerd.runtime.v2.task/k8s.io/%s/config.json",
	"/var/snap/microk8s/common/run/containerd/io.containerd.runtime.v2.task/k8s.io/%s/config.json",
}

func (r *reader) record(id string) (record, error) {
	for _, format := range slices.Concat([]string{r.at}, records) {
		if format == "" {
			continue
		}
		blob, err := r.files.Read(fmt.Sprintf(format, id))
		if err == nil {
			r.at = format
			return parse(blob)
		}
	}
	return record{}, fmt.Errorf("no record of it can be read in /run")
}

// spec is what is read of the configuration of a container, as the OCI defines it.
type spec struct {
	Annotations map[string]string
	Linux       struct {
		Resources struct {
			CPU struct {
				Shares     uint64
				CPUs, Mems string
			}
			Memory         struct{ Limit int64 }
			HugepageLimits []struct {
				PageSize string
				Limit    uint64
			}
		}
	}
}

const crioNote = "io.kubernetes.cri-o."

func parse(blob []byte) (rec record, err error) {
	var s spec
	if err := json.Unmarshal(blob, &s); err != nil {
		return rec, fmt.Errorf("its record cannot be read: %w", err)
	}
	note := s.Annotations
	if labels := note[crioNote+"Labels"]; labels != "" {
		l := map[string]string{}
		if err := json.Unmarshal([]byte(labels), &l); err != nil {
			return rec, fmt.Errorf("its labels cannot be read: %w", err)
		}
		rec.Name, rec.sandbox = l["io.kubernetes.container.name"], note[crioNote+"ContainerType"] == "sandbox"
	} else {
		const containerd = "io.kubernetes.cri."
		rec.Name, rec.sandbox = note[containerd+"container-name"], note[containerd+"container-type"] == "sandbox"
	}
	if rec.Name == "" && !rec.sandbox {
		return rec, fmt.Errorf("its record has no name")
	}
	res := s.Linux.Resources
	if shares := res.CPU.Shares; shares%1024 == 0 {
		rec.Asked = int(shares / 1024)
	}
	if rec.CPUs, err = parseSet(res.CPU.CPUs); err != nil {
		return rec, err
	}
	mems, err := parseSet(res.CPU.Mems)
	if err != nil {
		return rec, err
	}
	rec.NUMANodes = mems.List()
	rec.Memory = map[string]uint64{"memory": uint64(max(res.Memory.Limit, 0))}
	for _, h := range res.HugepageLimits {
		if h.Limit > 0 {
			rec.Memory[pageType(h.PageSize)] = h.Limit
		}
	}
	return rec, nil
}
