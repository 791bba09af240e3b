package running

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

// store is a directory in which a runtime has a subdirectory for each container. config is the path of the OCI
// configuration within such a subdirectory.
type store struct{ dir, config string }

func (s store) recordPath(id string) string { return path.Join(s.dir, id, s.config) }

// CRI-O writes each record to both stores. Only crioStorage survives a reboot.
var (
	crioStore   = store{"/run/containers/storage/overlay-containers", "userdata/config.json"}
	crioStorage = store{"/var/lib/containers/storage/overlay-containers", "userdata/config.json"}
)

// task is a container that a runtime has started since the boot.
type task struct {
	store store
	id    string
}

// listTasks returns the containers for which containerd or CRI-O has state in /run. It also notes which of these state
// directories exist, for findRecord.
func (r *reader) listTasks() (tasks []task) {
	var stores []store
	for _, dir := range r.Containerd {
		stores = append(stores, store{path.Join(dir, "io.containerd.runtime.v2.task/k8s.io"), "config.json"})
	}
	for _, s := range append(stores, crioStore) {
		ids, err := r.Files.Names(s.dir)
		if errors.Is(err, ErrMissing) {
			continue
		}
		r.markNoRecords(err)
		r.stores = append(r.stores, s)
		for _, id := range ids {
			tasks = append(tasks, task{s, id})
		}
	}
	return tasks
}

// crioStatus returns a container's status in CRI-O's state.json: "created", "running" or "stopped"; "" if unknown.
func (r *reader) crioStatus(id string) string {
	var state spec
	blob, _, err := r.Files.Read(path.Join(crioStorage.dir, id, "userdata/state.json"))
	if err != nil || json.Unmarshal(blob, &state) != nil {
		return ""
	}
	return state.Status
}

// isAbandoned reports whether CRI-O created a container that was never started, because the kubelet has created a newer
// one of the same name. Such a container still has a process, which waits for the start.
func (r *reader) isAbandoned(id string, rec record) bool {
	if !rec.byCRIO || r.crioStatus(id) != "created" {
		return false
	}
	return r.crioRecords()[containerKey{rec.pod, rec.Name}].Created.After(rec.Created)
}

// record is what a runtime wrote down when it created a container.
type record struct {
	Container
	pod                 string // "": unknown
	sandbox, guaranteed bool
	byCRIO              bool
	// sharedCPUs are those that CRI-O adds to the kubelet's assignment, for cpu-shared.crio.io.
	sharedCPUs cpuset.CPUSet
}

// dropSharedCPUs removes from a running container's CPUs those that CRI-O added for the annotation cpu-shared.crio.io,
// so that the kubelet's assignment remains. It does nothing if no CPU would be left.
func (rec *record) dropSharedCPUs() {
	added := rec.sharedCPUs.Difference(rec.InitialCPUs)
	if !rec.byCRIO || added.IsEmpty() || rec.CPUs.IsSubsetOf(added) {
		return
	}
	rec.CPUs = rec.CPUs.Difference(added)
	rec.EffectiveCPUs = rec.EffectiveCPUs.Difference(added)
}

// findRecord reads the record of a running container.
func (r *reader) findRecord(id string) (record, error) {
	for _, s := range r.stores {
		if rec, err := r.readRecord(s.recordPath(id)); !errors.Is(err, ErrMissing) {
			return rec, err
		}
	}
	return record{}, errors.New("the runtime has no readable record of it in /run")
}

// readRecord parses a container's OCI configuration file. If that has no creation time, the file's modification
// time is used.
func (r *reader) readRecord(file string) (record, error) {
	blob, modified, err := r.Files.Read(file)
	if err != nil {
		return record{}, err
	}
	rec, err := parseRecord(blob)
	if rec.Created.IsZero() {
		rec.Created = modified
	}
	return rec, err
}

// spec is all that is read of a container's OCI configuration or OCI state.
type spec struct {
	Status      string `json:"status,omitzero"`
	Annotations struct {
		Name        string `json:"io.kubernetes.cri.container-name,omitzero"`
		Type        string `json:"io.kubernetes.cri.container-type,omitzero"`
		Pod         string `json:"io.kubernetes.cri.sandbox-uid,omitzero"`
		CRIOLabels  string `json:"io.kubernetes.cri-o.Labels,omitzero"`
		CRIOType    string `json:"io.kubernetes.cri-o.ContainerType,omitzero"`
		CRIOCreated string `json:"io.kubernetes.cri-o.Created,omitzero"`
	} `json:"annotations,omitzero"`
	Process struct {
		Env         sharedCPUsEnv `json:"env,omitempty"`
		OOMScoreAdj *int          `json:"oomScoreAdj,omitzero"`
	} `json:"process,omitzero"`
	Linux struct {
		CgroupsPath string `json:"cgroupsPath,omitzero"`
		Resources   struct {
			CPU struct {
				Shares uint64 `json:"shares,omitzero"`
				Quota  int64  `json:"quota,omitzero"`
				CPUs   string `json:"cpus,omitzero"`
				Mems   string `json:"mems,omitzero"`
			} `json:"cpu,omitzero"`
			Memory struct {
				Limit int64 `json:"limit"`
			} `json:"memory,omitzero"`
			HugepageLimits []struct {
				PageSize string `json:"pageSize"`
				Limit    uint64 `json:"limit"`
			} `json:"hugepageLimits,omitzero"`
		} `json:"resources,omitzero"`
	} `json:"linux,omitzero"`
}

// labels are the pod UID and container name with which the kubelet labels a container. CRI-O keeps them as JSON inside
// an annotation.
type labels struct {
	Pod  string `json:"io.kubernetes.pod.uid"`
	Name string `json:"io.kubernetes.container.name"`
}

// sharedCPUsVariable is where CRI-O notes the shared CPUs of a container. It adds the CPUs in
// the last such variable to each cpuset that the kubelet sets.
const sharedCPUsVariable = "OPENSHIFT_SHARED_CPUS="

// sharedCPUsEnv is an environment of which only sharedCPUsVariable is decoded.
type sharedCPUsEnv []string

// UnmarshalJSON decodes a container's list of environment variables, and keeps only the one in which CRI-O lists shared CPUs.
func (env *sharedCPUsEnv) UnmarshalJSON(text []byte) error {
	if !bytes.Contains(text, []byte(sharedCPUsVariable)) { // environments are large
		return nil
	}
	var all []string
	err := json.Unmarshal(text, &all)
	*env = slices.DeleteFunc(all, func(variable string) bool { return !strings.HasPrefix(variable, sharedCPUsVariable) })
	return err
}

// decodeSpec decodes a container's OCI configuration or state into s. If CRI-O wrote it, l has the labels that the kubelet gave
// the container. All environment variables but sharedCPUsVariable are dropped.
func decodeSpec(blob []byte) (s spec, l labels, err error) {
	err = json.Unmarshal(blob, &s)
	if err == nil && s.Annotations.CRIOLabels != "" {
		err = json.Unmarshal([]byte(s.Annotations.CRIOLabels), &l)
	}
	return s, l, err
}

// Redact reduces a runtime's config.json or state.json to what this package reads. That
// drops commands, mounts and all other variables, which can hold secrets. It returns nil if blob
// does not decode.
func Redact(blob []byte) []byte {
	s, l, err := decodeSpec(blob)
	if err != nil {
		return nil
	}
	if s.Annotations.CRIOLabels != "" {
		text, _ := json.Marshal(l) // strings and integers always encode
		s.Annotations.CRIOLabels = string(text)
	}
	blob, _ = json.Marshal(s)
	return blob
}

// errForeign marks a container that no kubelet asked for, such as one of podman or ctr.
var errForeign = errors.New("the runtime's record of it has no container name")

// parseRecord reads a container's OCI configuration, as containerd or CRI-O writes it. It returns errForeign
// for a container that no kubelet has named. If no annotation names the pod, the cgroup's path does.
func parseRecord(blob []byte) (rec record, err error) {
	s, l, err := decodeSpec(blob)
	if err != nil {
		return rec, fmt.Errorf("the runtime's record of it cannot be read: %w", err)
	}
	notes, res := s.Annotations, s.Linux.Resources
	rec.Name = cmp.Or(l.Name, notes.Name)
	rec.byCRIO = notes.CRIOLabels != ""
	rec.sandbox = cmp.Or(notes.CRIOType, notes.Type) == "sandbox"
	if rec.Name == "" && !rec.sandbox {
		return rec, errForeign
	}
	// The pod's cgroup is the SLICE of systemd's SLICE:PREFIX:ID, or else the parent directory.
	parent, _, systemd := strings.Cut(s.Linux.CgroupsPath, ":")
	if !systemd {
		parent = path.Dir(parent)
	}
	rec.pod = cmp.Or(l.Pod, notes.Pod, podUID(path.Base(parent)))
	rec.guaranteed = isGuaranteed(parent)
	rec.Created, _ = time.Parse(time.RFC3339Nano, notes.CRIOCreated)
	if shares := res.CPU.Shares; shares%sharesPerCPU == 0 {
		rec.Asked = int(min(shares/sharesPerCPU, cpulist.MaxID))
	}
	for _, variable := range s.Process.Env {
		// If the value does not parse, all the container's CPUs count as assigned by the kubelet.
		rec.sharedCPUs, _ = cpulist.ParseSet(strings.TrimPrefix(variable, sharedCPUsVariable))
	}
	if score := s.Process.OOMScoreAdj; score != nil {
		rec.OOMScoreAdj = *score
		if *score == 0 { // a runtime that may not lower the score writes this in place of a negative one
			rec.OOMScoreAdj = ProtectedOOMScoreAdj
		}
	}
	rec.NoQuota = res.CPU.Quota < 0
	rec.CPUs, err = cpulist.ParseSet(res.CPU.CPUs)
	if err != nil {
		return rec, err
	}
	mems, err := cpulist.ParseSet(res.CPU.Mems)
	if err != nil {
		return rec, err
	}
	rec.NUMANodes = mems.List()
	rec.Memory = map[string]uint64{"memory": uint64(max(res.Memory.Limit, 0))}
	for _, h := range res.HugepageLimits {
		if h.Limit > 0 {
			rec.Memory[hugePagesResource(h.PageSize)] = h.Limit
		}
	}
	return rec, nil
}
