package sequences

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	root       = "host"
	stateDir   = "/var/lib/kubelet/"
	kubeletDir = root + stateDir
	secondDir  = "/data/kubelet/" // another name of stateDir

	cpuFile, memoryFile, deviceFile = fakenode.CPUFile, fakenode.MemoryFile, fakenode.DeviceFile

	configFile = "config.yaml"

	gonePod = "f0e1d2c3-7a41-4b0c-9e55-6d8a0c1b2e47" // was deleted, but still has an entry in the CPU file
)

// targets are the files that a sequence damages and edits. stateFiles are all that ckpt could change.
var (
	targets    = []string{cpuFile, memoryFile, deviceFile}
	stateFiles = append([]string{fakenode.AllocatedFile, fakenode.ActuatedFile, "dra_manager_state"}, targets...)
)

// file is a file's content. The zero value is a missing file.
type file struct {
	exists bool
	text   string
}

// files are the files of the kubelet's directory, by relative path.
type files map[string]file

// node is a fake node in the working directory, and what the test knows about its past.
type node struct {
	t      *testing.T
	random *rand.Rand
	counts map[string]int
	// variation chooses overriding flags and second names, if varies is set. It is apart from random, so that the seeds of
	// rare sequences keep their events.
	variation *rand.Rand
	varies    bool

	release   string
	podsRun   bool
	podNames  map[string]string // by UID
	memoryKiB int               // of NUMA node 1
	original  files             // the containers have what these files assign, and the kubelet accepts no other configuration

	mu        sync.Mutex // held by the test, except while ckpt runs
	current   *run
	unit      unitState
	onFailure unitState
	socket    *net.UnixListener
	loaded    files // what the running kubelet has read

	faults   map[file]fault // how each damaged or edited content came about
	approved []file         // contents that the user has accepted with --reseal or --allow-loss
	lossy    []file         // contents that a rebuild has written although it lacked evidence
	history  []fix
	held     files // what an undo has restored, as long as its start is held back
}

func newNode(t *testing.T, seed int, counts map[string]int, varies bool) *node {
	n := &node{t: t, random: rand.New(rand.NewPCG(uint64(seed), 1)), counts: counts, faults: map[file]fault{}}
	n.variation, n.varies = rand.New(rand.NewPCG(uint64(seed), 2)), varies
	t.Chdir("..") // from where fakenode finds its files
	fake := fakenode.New(t, nil)
	if n.oneIn(3) {
		fake.UseFilesOf("1.36", "1.29/static-3pods")
		fake.Release = pick(n, "1.34", "1.36")
		fake.Encode(memoryFile, kubelet.Judge(fake.Files[memoryFile], kubelet.Options{}).Content)
	}
	n.release, n.podNames, n.memoryKiB = fake.Release, fake.Pods, fake.MemoryKiB[1]
	n.podsRun = !n.oneIn(6)
	n.onFailure = pick(n, failed, crashLooping)
	if n.podsRun {
		fake.StartContainers()
	} else {
		fake.Others = map[string]string{"sys/fs/cgroup/cgroup.controllers": "cpuset cpu\n", "sys/fs/cgroup/cgroup.procs": "2\n", "proc/uptime": "600 1"}
	}
	fake.EditCPUState(func(st *kubelet.CPUState) {
		st.Entries[gonePod], st.DefaultCPUSet = map[string]string{"batch": "9"}, "0-1,11,13-15"
	})
	fake.EditAllocated(func(pods map[string]kubelet.PodResources) {
		gpus, err := kubelet.ParseQuantity("4")
		n.must(err)
		app := pods[fakenode.CachePod].ContainerResources["app"]
		app.Requests["nvidia.com/gpu"], app.Limits["nvidia.com/gpu"] = gpus, gpus
	})
	t.Chdir(t.TempDir()) // from where the name of a socket is short
	n.addOverrides(fake)
	fake.Write(root)
	n.addSecondName()
	n.original = n.readFiles()
	n.serveSystemctl()
	n.setUnit(stopped)
	if n.podsRun {
		n.startKubelet()
	}
	t.Logf("kubelet %s; pods run: %t", n.release, n.podsRun)
	return n
}

// addOverrides gives the node a unit, which shows its own settings, and the files that overriding flags name.
func (n *node) addOverrides(fake *fakenode.Node) {
	fake.Others["usr/lib/systemd/system/kubelet.service"] = "[Service]\nExecStart=/usr/bin/kubelet --config=" + stateDir + "config.yaml\n"
	config, err := json.Marshal(fake.Config)
	n.must(err)
	fake.Others["same.yaml"] = string(config)
	fake.Others["other.yaml"] = strings.Replace(string(config), `"static"`, `"none"`, 1)
	fake.Others["machine.json"] = `{"sockets": 2, "coresPerNuma": 8, "memoryPerNuma": [70000000000, 70000000000]}`
}

// addSecondName bind-mounts the kubelet's directory on secondDir. If it may not mount, it makes a link instead.
func (n *node) addSecondName() {
	second, err := filepath.Abs(root + secondDir)
	n.must(err)
	n.must(os.MkdirAll(second, 0o755))
	if effort.MayMount() && syscall.Mount(kubeletDir, second, "", syscall.MS_BIND, "") == nil {
		n.t.Cleanup(func() { n.must(syscall.Unmount(second, syscall.MNT_DETACH)) })
		return
	}
	n.must(os.Remove(second))
	n.must(os.Symlink(".."+stateDir, second))
}

func (n *node) sometimes(chances int) bool { return n.varies && n.variation.IntN(chances) == 0 }

func (n *node) oneIn(chances int) bool { return n.random.IntN(chances) == 0 }

func pick[T any](n *node, choices ...T) T { return choices[n.random.IntN(len(choices))] }

// must does not end the test, because the server of systemctl calls it too.
func (n *node) must(err error) {
	if err != nil {
		n.t.Helper()
		n.t.Error(err)
	}
}

func (n *node) readFiles() files {
	all := files{}
	for _, dir := range []string{"", "device-plugins/"} {
		entries, err := os.ReadDir(kubeletDir + dir)
		n.must(err)
		for _, entry := range entries {
			if entry.Type().IsRegular() {
				blob, err := os.ReadFile(kubeletDir + dir + entry.Name())
				n.must(err)
				all[dir+entry.Name()] = file{true, string(blob)}
			}
		}
	}
	return all
}

func (n *node) write(name string, f file) {
	if f.exists {
		n.must(os.WriteFile(kubeletDir+name, []byte(f.text), 0o644))
	} else {
		n.must(os.RemoveAll(kubeletDir + name))
	}
}

// differingKeys returns the keys whose values differ between two maps, in order.
func differingKeys[K ~string, V comparable](a, b map[K]V) []K {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key K) bool { return a[key] == b[key] })
}

func changedStateFiles(before, after files) []string {
	return slices.DeleteFunc(differingKeys(before, after), func(name string) bool { return !slices.Contains(stateFiles, name) })
}

// container is a pod's UID and a container's name, with a slash between them.
type container string

func (c container) pod() string  { return filepath.Dir(string(c)) }
func (c container) name() string { return filepath.Base(string(c)) }
func (c container) runs() bool   { return c.pod() != gonePod && c.name() != "init" && c.name() != "net" }

// assignments say which CPUs, memory or devices each container has.
type assignments map[container]string

// halves returns the assignments in the readable half of a file, and in the half that the kubelet uses. They are the same
// if the file has only one. Both are nil if the file cannot be decoded.
func halves(f file) (readable, used assignments) {
	var content struct {
		Entries map[string]map[string]json.RawMessage
		Newer   string `json:"data"`
		Devices struct {
			PodDeviceEntries []struct {
				PodUID, ContainerName string
				DeviceIDs             map[string][]string
			}
		} `json:"Data"`
	}
	if json.Unmarshal([]byte(f.text), &content) != nil {
		return nil, nil
	}
	readable = assignments{}
	for pod, containers := range content.Entries {
		for name, entry := range containers {
			readable[container(pod+"/"+name)] = describeEntry(entry)
		}
	}
	for _, entry := range content.Devices.PodDeviceEntries {
		readable[container(entry.PodUID+"/"+entry.ContainerName)] += fmt.Sprint(entry.DeviceIDs)
	}
	if content.Newer == "" {
		return readable, readable
	}
	used, _ = halves(file{true, content.Newer})
	return readable, used
}

// describeEntry returns a container's CPUs, or the NUMA nodes of its memory.
func describeEntry(entry json.RawMessage) string {
	var blocks []struct{ NUMAAffinity []int }
	if json.Unmarshal(entry, &blocks) == nil && len(blocks) > 0 {
		return fmt.Sprint(blocks[0].NUMAAffinity)
	}
	return string(entry)
}

// accepts reports whether the kubelet can start with a file.
func (n *node) accepts(name string, f file) bool {
	if !f.exists || name == deviceFile { // the kubelet only logs that it cannot read the device file
		return true
	}
	_, used := halves(f)
	if name == cpuFile && used[fakenode.CachePod+"/sidecar"] == `"1"` { // a CPU that is shared as well
		return false
	}
	if name == cpuFile && matches(f.text, `policyName": ?"none"`) {
		return false
	}
	if name == memoryFile && !n.fitsMachine(f) {
		return false
	}
	return n.reads(name, f)
}

func (n *node) reads(name string, f file) bool {
	verdict := kubelet.Judge([]byte(f.text), kubelet.Options{FileName: name, Releases: []string{n.release}})
	return f.exists && verdict.Kubelets[0].Verdict != kubelet.Refused
}

func (n *node) fitsMachine(memory file) bool {
	return !strings.Contains(memory.text, "total") || strings.Contains(memory.text, fmt.Sprint(n.memoryKiB*1024))
}

func (n *node) startsWith(all files) bool {
	return all[configFile] == n.original[configFile] && n.accepts(cpuFile, all[cpuFile]) && n.accepts(memoryFile, all[memoryFile])
}

// harmedBy returns the running containers that lose their assignment if a kubelet starts with a file.
func (n *node) harmedBy(name string, f file) []container {
	_, have := halves(n.original[name])
	var get assignments
	if n.reads(name, f) {
		_, get = halves(f)
	}
	return slices.DeleteFunc(differingKeys(have, get), func(c container) bool { return !n.podsRun || !c.runs() || have[c] == "" })
}

// isHealthy reports whether a file is as a kubelet or ckpt wrote it, and fits the machine and the containers.
func (n *node) isHealthy(name string, f file) bool {
	_, isFaulty := n.faults[f]
	return f.exists && !isFaulty && n.accepts(name, f) && len(n.harmedBy(name, f)) == 0
}
