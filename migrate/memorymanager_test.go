package migrate_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

// The three versions of the kubelet's memory_manager_state, built with the public API alone.
type (
	resourceName string
	numaNodes    map[int]*numaNode
	containers   map[string]map[string][]block
	pods         map[string]pod

	numaNode struct {
		NumberOfAssignments int                     `json:"numberOfAssignments"`
		MemoryMap           map[resourceName]*table `json:"memoryMap"`
		Cells               []int                   `json:"cells"`
	}
	table struct {
		TotalMemSize   uint64 `json:"total"`
		SystemReserved uint64 `json:"systemReserved"`
		Allocatable    uint64 `json:"allocatable"`
		Reserved       uint64 `json:"reserved"`
		Free           uint64 `json:"free"`
	}
	block struct {
		NUMAAffinity []int        `json:"numaAffinity"`
		Type         resourceName `json:"type"`
		Size         uint64       `json:"size"`
	}
	pod struct {
		MemoryBlocks []block `json:"memoryBlocks,omitempty"`
	}

	memoryV1 struct {
		PolicyName   string            `json:"policyName"`
		MachineState numaNodes         `json:"machineState"`
		Entries      containers        `json:"entries,omitempty"`
		Checksum     checksum.Checksum `json:"checksum"`
	}
	memoryV2 struct {
		PolicyName   string            `json:"policyName"`
		MachineState numaNodes         `json:"machineState"`
		Entries      containers        `json:"entries,omitempty"`
		PodEntries   pods              `json:"podEntries,omitempty"`
		Checksum     checksum.Checksum `json:"checksum,omitempty"` // without it, this is the Data of v3
	}
	memoryV3 struct {
		memoryV1
		Data         string            `json:"data"`
		DataChecksum checksum.Checksum `json:"dataChecksum"`
	}
)

var (
	kubeletNames = checksum.Merge(
		checksum.Name[memoryV1]("state.MemoryManagerCheckpoint"), checksum.Name[memoryV2]("state.MemoryManagerCheckpoint"),
		checksum.Name[numaNodes]("state.NUMANodeMap"), checksum.Name[numaNode]("state.NUMANodeState"),
		checksum.Name[containers]("state.ContainerMemoryAssignments"), checksum.Name[block]("state.Block"),
		checksum.Name[pods]("state.PodMemoryAssignments"), checksum.Name[pod]("state.PodEntry"),
		checksum.Name[table]("state.MemoryTable"), checksum.Name[resourceName]("v1.ResourceName"))

	memory1 = migrate.First[memoryV1]("v1").Sealed(kubeletNames, func(c *memoryV1) *checksum.Checksum {
		makeIfNil(&c.Entries)
		return &c.Checksum
	})
	memory2 = migrate.Next(memory1, "v2", upToMemoryV2, downToMemoryV1).Sealed(kubeletNames, func(c *memoryV2) *checksum.Checksum {
		makeIfNil(&c.Entries)
		makeIfNil(&c.PodEntries)
		return &c.Checksum
	})
	memory3 = migrate.Next(memory2, "v3", upToMemoryV3, downToMemoryV2).
		Verified(func(c *memoryV3) error { return c.DataChecksum.Verify(c.Data) })
)

func upToMemoryV2(c memoryV1) (memoryV2, error) {
	return memoryV2{PolicyName: c.PolicyName, MachineState: c.MachineState, Entries: c.Entries}, nil
}

func downToMemoryV1(c memoryV2) memoryV1 {
	return memoryV1{PolicyName: c.PolicyName, MachineState: c.MachineState, Entries: c.Entries}
}

// V3 has two checksums, so it is sealed here.
func upToMemoryV3(c memoryV2) (memoryV3, error) {
	c.Checksum = 0
	data, err := json.Marshal(c)
	now := memoryV3{downToMemoryV1(c), string(data), checksum.OfString(string(data))}
	makeIfNil(&now.Entries)
	err = errors.Join(err, kubeletNames.Seal(&now.memoryV1, &now.Checksum))
	return now, err
}

func downToMemoryV2(c memoryV3) (old memoryV2) {
	_ = json.Unmarshal([]byte(c.Data), &old) // after an error, the result differs from the kubelet's file
	return old
}

// Each file of a real kubelet is detected, upgraded to v3, and written in every version of which
// a real kubelet has written the same state.
func TestMemoryManager(t *testing.T) {
	versions := map[string]string{"1.29": "v1", "1.36": "v2", "1.37": "v3"}
	paths, err := filepath.Glob("../testdata/kubelets/memory/*/*.json")
	must(t, err)
	states := map[string]map[string][]byte{}
	for _, path := range paths {
		name := strings.Replace(filepath.Base(path), "+PLRM", "", 1)
		if strings.HasPrefix(name, "derived-") { // edited, not written by a kubelet
			continue
		}
		if states[name] == nil {
			states[name] = map[string][]byte{}
		}
		states[name][versions[filepath.Base(filepath.Dir(path))]], err = os.ReadFile(path)
		must(t, err)
	}
	// Its checksum covers an empty list that the file omits, so its own kubelet rejects it.
	odd := states["static-pod-level-odd.json"]
	if _, err := memory3.Detect(odd["v2"]); !errors.Is(err, checksum.ErrCorruptCheckpoint) {
		t.Errorf("a file that kubelets reject: %v", err)
	}
	delete(odd, "v2")
	equal := 0
	for name, files := range states {
		for from, file := range files {
			doc, err := memory3.Detect(file)
			if err != nil || doc.Version != from {
				t.Errorf("%s of %s is detected as %q, %v", name, from, doc.Version, err)
				continue
			}
			state, err := memory3.Decode(doc)
			must(t, err)
			for _, to := range memory3.Names() {
				got, err := memory3.EncodeAs(to, state)
				must(t, err)
				if want := files[to]; bytes.Equal(got.JSON, want) {
					equal++
				} else if want != nil {
					t.Errorf("%s from %s to %s:\n got %s\nwant %s", name, from, to, got.JSON, want)
				}
			}
		}
	}
	if t.Logf("%d conversions are equal", equal); equal < 67 {
		t.Error("too few")
	}
}
