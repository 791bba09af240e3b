// Package compare runs the kubelet's own checkpoint manager and ours side by side, on real
// directories, with the same random calls and faults.
package compare

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"k8s.io/kubernetes/pkg/kubelet/checkpointmanager"
	kubeletsum "k8s.io/kubernetes/pkg/kubelet/checkpointmanager/checksum"
	kubeleterrors "k8s.io/kubernetes/pkg/kubelet/checkpointmanager/errors"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
)

const seeds, stepsPerSeed = 200, 60

// TestSameAsKubelet fails if the managers differ in a way that docs/switch.md does not list.
func TestSameAsKubelet(t *testing.T) {
	runtime.LockOSThread() // for good: the mounts and the user belong to this thread
	disk := newDisk(t)
	seen := map[string]int{}
	for seed := range uint64(seeds) {
		compare(t, disk, seed, seen)
	}
	t.Logf("calls, by the difference that they showed: %v", seen)
	manual, err := os.ReadFile("../../../docs/switch.md")
	must(t, err)
	for _, d := range differences {
		if !strings.Contains(string(manual), "| "+d.row) {
			t.Errorf("docs/switch.md has no row %q", d.row)
		}
		if disk.mounted && seen[d.row] == 0 {
			t.Errorf("no call showed the difference %q: remove it here and from docs/switch.md", d.row)
		}
	}
	if !disk.mounted {
		t.Skip("full and read-only disks were not compared: that needs root, and the right to mount")
	}
}

func compare(t *testing.T, disk *disk, seed uint64, seen map[string]int) {
	random := rand.New(rand.NewPCG(seed, 0))
	kubelet := &side{dir: filepath.Join(disk.root, "kubelet", "state"), open: openKubelets}
	ours := &side{dir: filepath.Join(disk.root, "ours", "state"), open: openOurs}
	var history []string
	restart := func() {
		history = nil
		for _, s := range []*side{kubelet, ours} {
			must(t, s.reset(disk))
		}
	}
	restart()
	for step := range stepsPerSeed {
		key, value := pick(random, keys), fmt.Sprint("value-", step)
		if random.IntN(3) == 0 {
			d := pick(random, disturbances)
			history = append(history, d.name+" "+key)
			for _, s := range []*side{kubelet, ours} {
				must(t, disk.disturb(d, s.dir, key))
			}
			continue
		}
		if random.IntN(10) == 0 {
			value = unreadableValue
		}
		c := call{method: pick(random, methods), key: key, value: value, before: snapshot(t, kubelet.dir)}
		if random.IntN(2) == 0 {
			c.fault = pick(random, disk.faults())
		}
		history = append(history, fmt.Sprint(c.method, " ", key, " ", c.fault))
		want, got := kubelet.run(t, disk, c), ours.run(t, disk, c)
		if got.result == want.result && maps.Equal(got.files, want.files) {
			seen["none"]++
			continue
		}
		row := explain(c, want, got)
		if row == "" {
			t.Fatalf("seed %d, after %q:\nbefore  %v\nours    %+v\nkubelet %+v", seed, history, c.before, got, want)
		}
		seen[row]++
		if !maps.Equal(got.files, want.files) {
			restart()
		}
	}
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const backupKey, invalidKey = "a.old-0123abcd", "not a key"

// unreadableValue is not UTF-8, so JSON changes it, and its checksum then does not match.
const unreadableValue = "\xff"

var keys = []string{"a", "a", "a", "b.json", "b.json", strings.Repeat("c", 250), backupKey, invalidKey}

type method string

const (
	open   method = "open"
	create method = "create"
	get    method = "get"
	remove method = "remove"
	list   method = "list"
)

var methods = []method{open, create, create, get, get, remove, remove, list}

// A call is made to both managers, whose directories are the same before it.
type call struct {
	method     method
	key, value string
	fault      fault
	before     files
}

// An outcome is what a call has returned and left behind.
type outcome struct {
	result result
	files  files
}

type result struct{ value, err string }

// manager is either of the two. Their interfaces differ in the name of the type Checkpoint.
type manager struct {
	create, get func(key string, d *document) error
	remove      func(key string) error
	list        func() ([]string, error)
	notFound    error
	corrupt     error
}

func openKubelets(dir string) (*manager, error) {
	m, err := checkpointmanager.NewCheckpointManager(dir)
	if err != nil {
		return nil, err
	}
	return &manager{
		create: func(key string, d *document) error { return m.CreateCheckpoint(key, kubeletDocument{d}) },
		get:    func(key string, d *document) error { return m.GetCheckpoint(key, kubeletDocument{d}) },
		remove: m.RemoveCheckpoint, list: m.ListCheckpoints,
		notFound: kubeleterrors.ErrCheckpointNotFound, corrupt: kubeleterrors.CorruptCheckpointError{},
	}, nil
}

func openOurs(dir string) (*manager, error) {
	m, err := checkpoint.NewCheckpointManager(dir)
	if err != nil {
		return nil, err
	}
	return &manager{
		create: func(key string, d *document) error { return m.CreateCheckpoint(key, d) },
		get:    func(key string, d *document) error { return m.GetCheckpoint(key, d) },
		remove: m.RemoveCheckpoint, list: m.ListCheckpoints,
		notFound: checkpoint.ErrCheckpointNotFound, corrupt: checkpoint.CorruptCheckpointError{},
	}, nil
}

// A document is plain data, so that ckpt's manager checks it.
type document struct {
	Value string
	Sum   uint64
}

func (d *document) MarshalCheckpoint() ([]byte, error) {
	d.Sum = uint64(checksum.New(d.Value))
	return json.Marshal(d)
}

func (d *document) UnmarshalCheckpoint(blob []byte) error { return json.Unmarshal(blob, d) }

func (d *document) VerifyChecksum() error {
	return checksum.Checksum(d.Sum).Verify(d.Value)
}

// A kubeletDocument uses the kubelet's checksum package.
type kubeletDocument struct{ *document }

func (d kubeletDocument) MarshalCheckpoint() ([]byte, error) {
	d.Sum = uint64(kubeletsum.New(d.Value))
	return json.Marshal(d.document)
}

func (d kubeletDocument) VerifyChecksum() error { return kubeletsum.Checksum(d.Sum).Verify(d.Value) }

// A side is a manager with its directory.
type side struct {
	dir  string
	open func(dir string) (*manager, error)
	*manager
}

func (s *side) reset(disk *disk) error {
	parent := filepath.Dir(s.dir)
	if err := os.RemoveAll(parent); err != nil {
		return err
	}
	return disk.asUser(func() (err error) {
		s.manager, err = s.open(s.dir)
		return err
	})
}

func (s *side) run(t *testing.T, disk *disk, c call) outcome {
	endFault := disk.inject(t, c.fault, s.dir)
	var value string
	err := disk.asUser(func() (err error) {
		value, err = s.do(c)
		return err
	})
	endFault()
	return outcome{result{value, s.describe(err)}, snapshot(t, s.dir)}
}

func (s *side) do(c call) (string, error) {
	switch c.method {
	case open:
		m, err := s.open(s.dir)
		if err == nil {
			s.manager = m
		}
		return "", err
	case create:
		return "", s.create(c.key, &document{Value: c.value})
	case get:
		var d document
		err := s.get(c.key, &d)
		return d.Value, err
	case remove:
		return "", s.remove(c.key)
	}
	listed, err := s.list()
	return strings.Join(listed, ","), err
}

// systemCall is the part of an error that names a system call and its files.
var systemCall = regexp.MustCompile(`\w+( /[^:]*)+: `)

// describe returns the text of an error, and which of the manager's own errors it is.
func (s *side) describe(err error) string {
	switch {
	case err == nil:
		return ""
	case err == s.notFound:
		return "not found: " + err.Error()
	case errors.Is(err, s.corrupt):
		return "corrupt: " + err.Error()
	}
	return systemCall.ReplaceAllString(err.Error(), "")
}
