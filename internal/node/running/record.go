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

// CRI-O writes each record to both stores. Only crioDiskStore survives a reboot.
var (
	crioRunStore  = store{"/run/containers/storage/overlay-containers", "userdata/config.json"}
	crioDiskStore = store{"/var/lib/containers/storage/overlay-containers", "userdata/config.json"}
)

// task is a container that a runtime has started since the boot.
type task struct {
	store store
	id    string
}

// listTasks returns the containers for which containerd or CRI-O has state in /run. It adds the state directories that exist to
// r.stores, where the records of running containers are looked up later. If one cannot be listed, r.NoRecords says why.
func (r *reader) listTasks() (tasks []task) {
	var stores []store
	for _, dir := range r.Containerd {
		stores = append(stores, store{path.Join(dir, "io.containerd.runtime.v2.task/k8s.io"), "config.json"})
	}
	for _, s := range append(stores, crioRunStore) {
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
	dirs := []string{crioDiskStore.dir}
	for _, storage := range r.CRIOStorage {
		dirs = append(dirs, path.Join(storage, "overlay-containers"))
	}
	for _, dir := range dirs {
		var state spec
		blob, _, err := r.Files.Read(path.Join(dir, id, "userdata/state.json"))
		if err == nil && json.Unmarshal(blob, &state) == nil {
			return state.Status
		}
	}
	return ""
}

// isAbandoned reports whether CRI-O has created a container that will never start. That is so if the container still has the
// status "created", and the kubelet has since created a newer one with the same name. Such a container looks as if it were
// running, because it has a process that waits for the start.
func (r *reader) isAbandoned(id string, rec record) bool {
	if !rec.byCRIO || r.crioStatus(id) != "created" {
		return false
	}
	newest := r.crioRecords()[containerKey{pod: rec.pod, name: rec.Name}]
	return newest.Created.After(rec.Created)
}

// record is what a runtime wrote down when it created a container.
type record struct {
	Container
	pod                 string // "": unknown
	sandbox, guaranteed bool
	byCRIO              bool
	cgroupsPath         string // as in the OCI configuration
	// sharedCPUs are those that CRI-O adds to the kubelet's assignment, for cpu-shared.crio.io.
	sharedCPUs cpuset.CPUSet
}

// dropSharedCPUs removes from a running container's CPUs those that CRI-O added for the annotation cpu-shared.crio.io,
// so that the kubelet's assignment remains. It does nothing if no CPU would be left.
func (rec *record) dropSharedCPUs() {
	added := rec.sharedCPUs.Difference(rec.InitialCPUs) // a CPU that the container was created with counts as assigned
	if !rec.byCRIO || added.IsEmpty() || rec.CPUs.IsSubsetOf(added) {
		return
	}
	rec.CPUs = rec.CPUs.Difference(added)
	rec.EffectiveCPUs = rec.EffectiveCPUs.Difference(added)
}

// findRecord reads what the runtime has recorded about the running container with this ID. It tries the state directory of each
// runtime on the node.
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
	if !bytes.Contains(text, []byte(sharedCPUsVariable)) { // environments are large, so avoid decoding them
		return nil
	}
	var all []string
	err := json.Unmarshal(text, &all)
	*env = slices.DeleteFunc(all, func(variable string) bool { return !strings.HasPrefix(variable, sharedCPUsVariable) })
	return err
}

// decodeSpec decodes a container's OCI configuration or state, without the environment variables that ckpt does not need. If CRI-O
// wrote it, kubeletLabels has the pod UID and container name with which the kubelet labelled the container.
func decodeSpec(blob []byte) (decoded spec, kubeletLabels labels, err error) {
	err = json.Unmarshal(blob, &decoded)
	if err == nil && decoded.Annotations.CRIOLabels != "" {
		err = json.Unmarshal([]byte(decoded.Annotations.CRIOLabels), &kubeletLabels)
	}
	return decoded, kubeletLabels, err
}

// Redact reduces a runtime's config.json or state.json to what this package reads. That drops what can hold secrets: commands,
// mounts, and every environment variable that this package does not read. It returns nil if blob does not decode.
func Redact(blob []byte) []byte {
	decoded, kubeletLabels, err := decodeSpec(blob)
	if err != nil {
		return nil
	}
	if decoded.Annotations.CRIOLabels != "" { // this annotation is JSON too, and is reduced in the same way
		text, _ := json.Marshal(kubeletLabels) // strings and integers always encode
		decoded.Annotations.CRIOLabels = string(text)
	}
	blob, _ = json.Marshal(decoded)
	return blob
}

// errForeign marks a container that no kubelet asked for, such as one of podman or ctr.
var errForeign = errors.New("the runtime's record of it has no container name")

// parseRecord reads a container's OCI configuration, as containerd or CRI-O writes it. It returns errForeign
// for a container that no kubelet has named. If no annotation names the pod, the cgroup's path does.
func parseRecord(blob []byte) (rec record, err error) {
	config, crioLabels, err := decodeSpec(blob)
	if err != nil {
		return rec, fmt.Errorf("the runtime's record of it cannot be read: %w", err)
	}
	// Each fact comes from CRI-O's annotations if there are any, and otherwise from containerd's.
	annotations := config.Annotations
	rec.byCRIO = annotations.CRIOLabels != ""
	rec.Name = cmp.Or(crioLabels.Name, annotations.Name)
	rec.sandbox = cmp.Or(annotations.CRIOType, annotations.Type) == "sandbox"
	if rec.Name == "" && !rec.sandbox {
		return rec, errForeign
	}
	rec.cgroupsPath = config.Linux.CgroupsPath
	podCgroupPath := parentCgroup(rec.cgroupsPath)
	rec.pod = cmp.Or(crioLabels.Pod, annotations.Pod, podUID(path.Base(podCgroupPath)))
	rec.guaranteed = isGuaranteed(podCgroupPath)
	rec.Created, _ = time.Parse(time.RFC3339Nano, annotations.CRIOCreated) // zero for containerd
	rec.setProcessFacts(&config)
	err = rec.setResources(&config)
	return rec, err
}

// parentCgroup returns the parent of the cgroup that the field cgroupsPath of an OCI configuration names. With the systemd driver,
// that field has the form SLICE:PREFIX:ID, and the parent is SLICE. With the cgroupfs driver, it is a path.
func parentCgroup(cgroupsPath string) string {
	if slice, _, isSystemd := strings.Cut(cgroupsPath, ":"); isSystemd {
		return slice
	}
	return path.Dir(cgroupsPath)
}

// setProcessFacts copies the OOM score adjustment, and the shared CPUs that CRI-O lists in an environment variable, from a
// container's OCI configuration to rec.
func (rec *record) setProcessFacts(config *spec) {
	for _, variable := range config.Process.Env { // only that variable was decoded, and its last value counts
		// If the value does not parse, all the container's CPUs count as assigned by the kubelet.
		rec.sharedCPUs, _ = cpulist.ParseSet(strings.TrimPrefix(variable, sharedCPUsVariable))
	}
	if score := config.Process.OOMScoreAdj; score != nil {
		rec.OOMScoreAdj = *score
		// A kubelet never asks for 0. A runtime that is not allowed to lower the score writes 0 in place of a negative value.
		if *score == 0 {
			rec.OOMScoreAdj = ProtectedOOMScoreAdj
		}
	}
}

// setResources copies the CPU request, cpuset, NUMA nodes and memory limits from a container's OCI configuration to rec. It fails
// if the list of CPUs or of NUMA nodes does not parse.
func (rec *record) setResources(config *spec) (err error) {
	resources := config.Linux.Resources
	if requestsWholeCPUs := resources.CPU.Shares%sharesPerCPU == 0; requestsWholeCPUs {
		// Asked is the CPU request in whole CPUs. It stays 0 for a request with a fraction. No machine has more CPUs than MaxID,
		// and that limit keeps an absurd number of shares from overflowing an int.
		rec.Asked = int(min(resources.CPU.Shares/sharesPerCPU, cpulist.MaxID))
	}
	rec.NoQuota = resources.CPU.Quota < 0
	rec.CPUs, err = cpulist.ParseSet(resources.CPU.CPUs)
	if err != nil {
		return err
	}
	mems, err := cpulist.ParseSet(resources.CPU.Mems)
	if err != nil {
		return err
	}
	rec.NUMANodes = mems.List()
	rec.Memory = map[string]uint64{"memory": uint64(max(resources.Memory.Limit, 0))} // a negative limit means none
	for _, hugePages := range resources.HugepageLimits {
		if hugePages.Limit > 0 {
			rec.Memory[hugePagesResource(hugePages.PageSize)] = hugePages.Limit
		}
	}
	return nil
}
