// Package dra knows the dra_manager_state: its versions, how each kubelet
// restores it, and what can be wrong in it.
package dra

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Kind implements [format.Kind] for dra_manager_state.
type Kind struct{ format.Common[State] }

// Name returns the name of this kind of file, which is the first part of its format IDs.
func (Kind) Name() string { return "dra" }

// Files returns the name under which kubelets keep the file. It is the same in all releases that have the file.
func (Kind) Files() []format.FileName {
	return []format.FileName{{Name: "dra_manager_state", Span: release.Span{From: 27}}}
}

// Versions returns the on-disk versions of the file, the likeliest first.
func (Kind) Versions() []*format.Version[State] {
	return []*format.Version[State]{versionV3, versionV2, versionV1}
}

// Marks returns sets of JSON member names. A file that has all members of one set is likely of this kind.
func (Kind) Marks() [][]string {
	return [][]string{{"ClaimInfoStateList"}, {"version", "checksum"}, {"Data", "Checksum"}}
}

// Signs returns texts of which every file of this kind contains at least one.
func (Kind) Signs() []string { return []string{"ClaimInfoStateList", "DRACheckpoint", "ClaimUID"} }

// Generations returns the ranges of releases that read the file with the same code, the oldest first. They follow the
// kubelet's pkg/kubelet/cm/dra/state/state_checkpoint.go.
func (Kind) Generations() []format.Generation[State] { return generations }

const (
	classic = "state.DRAManagerCheckpoint" // the kubelet's name for the Go type of the file up to 1.30
	modern  = "state.Checkpoint"           // its name from 1.31 on
	// bare selects the second checksum of a classic file, which leaves out the resource handles. See [classicDoc.OwnDump].
	bare = "state.DRAManagerCheckpointWithoutResourceHandles"
)

type attempts = []format.Attempt[State]

var generations = []format.Generation[State]{
	{Since: 27, Writes: versionV1, Attempts: attempts{{Version: versionV1, Type: classic, Sums: []string{classic, bare}}}},
	{Since: 30, Writes: versionV2, Attempts: attempts{{Version: versionV2, Type: classic, Sums: []string{classic, bare}}}},
	{Since: 31, Writes: versionV3Of131, Attempts: attempts{{Version: versionV3Of131, Type: modern}}},
	{Since: 35, Writes: versionV3Of135, Attempts: attempts{{Version: versionV3Of135, Type: modern}}},
	{Since: 37, Writes: versionV3, Attempts: attempts{{Version: versionV3, Type: modern}}},
}

type uid string

// types describes the Go types of all versions, with the names that they have in the kubelet.
var types = &format.Types{Names: checksum.Merge(
	checksum.Name[uid]("types.UID"),
	checksum.Name[NameSet]("sets.Set[string]"),
	checksum.Name[Member]("sets.Empty"),
	classicNames, v3Names,
)}

// Refusal returns the message that the kubelet logs when it refuses the file because of err. The kubelet adds no prefix
// to an error in the embedded JSON.
func (Kind) Refusal(err error, _ release.Kubelet, _ string) string {
	if inner, ok := errors.AsType[*format.InnerError](err); ok {
		return inner.Text
	}
	return "failed to get checkpoint dra_manager_state: " + err.Error()
}

// Restore drops the fields of devices and drivers that kubelet k does not know.
func (Kind) Restore(s *State, _ bool, k release.Kubelet, _ *format.Node) (*State, error) {
	if s.isKnownTo(k) {
		return s, nil
	}
	return s.asKnownTo(k), nil
}

// Check looks for claims that are listed twice, that no pod uses, or that list a device several times.
func (Kind) Check(s *State, report func(finding.Finding)) {
	firstIndex := make(map[string]int, len(s.Claims)+len(s.ClaimInfoStateList))
	checkClaim := func(list string, i int, uid, namespace, name string, pods int) {
		if j, twice := firstIndex[uid]; twice {
			report(finding.ClaimTwice.At(fmt.Sprintf("%s[%d]", list, i), namespace, name, list, j))
		} else {
			firstIndex[uid] = i
		}
		if pods == 0 {
			report(finding.ClaimWithoutPods.At(fmt.Sprintf("%s[%d]", list, i), namespace, name))
		}
	}
	// A file has only one of the two lists: s.Claims up to 1.30, and s.ClaimInfoStateList from 1.31 on.
	for i := range s.Claims {
		c := &s.Claims[i]
		checkClaim("entries", i, c.ClaimUID, c.Namespace, c.ClaimName, len(c.PodUIDs))
	}
	for i := range s.ClaimInfoStateList {
		c := &s.ClaimInfoStateList[i]
		checkClaim("ClaimInfoStateList", i, c.ClaimUID, c.Namespace, c.ClaimName, len(c.PodUIDs))
		if device, n := c.mostRepeated(); n > 1 {
			report(finding.ClaimDeviceRepeated.At(fmt.Sprintf("ClaimInfoStateList[%d]", i), c.Namespace, c.ClaimName, device, n))
		}
	}
}

// mostRepeated returns the device that a claim lists most often, as "pool/name", and how often. It returns "" and 0 if
// no device is repeated. Entries for different shares of a device, or for different requests, do not count as repeated.
func (c *Claim) mostRepeated() (device string, times int) {
	type use struct{ pool, name, share, requests string }
	for _, driver := range c.DriverState {
		count := map[use]int{}
		for _, d := range driver.Devices {
			u := use{pool: d.PoolName, name: d.DeviceName, requests: strings.Join(d.RequestNames, ",")}
			if d.ShareID != nil {
				u.share = *d.ShareID
			}
			count[u]++
			if count[u] == 1 {
				continue
			}
			name := u.pool + "/" + u.name
			winsTie := count[u] == times && name < device // so that the result does not depend on the map's order
			if count[u] > times || winsTie {
				device, times = name, count[u]
			}
		}
	}
	return device, times
}

// Example returns a sample state for kubelet k, which has one claim with one device. From release 1.31 on, the sample
// includes the newest fields, ShareID and SkipNodeOperations, even if k does not know them.
func (Kind) Example(k release.Kubelet) *State {
	pods := NameSet{format.ExamplePod: {}}
	if k.Release < 31 {
		return &State{Claims: []ClassicClaim{{
			DriverName: "gpu.example.com", ClassName: "gpu", ClaimUID: "c1", ClaimName: "claim", Namespace: "default", PodUIDs: pods,
			ResourceHandles: []Handle{{DriverName: "gpu.example.com", Data: "handle"}},
			CDIDevices:      map[string][]string{"gpu.example.com": {"example.com/gpu=gpu-0"}},
		}}}
	}
	share := "share-1"
	return &State{ClaimInfoStateList: []Claim{{
		ClaimUID: "c1", ClaimName: "claim", Namespace: "default", PodUIDs: pods,
		DriverState: map[string]DriverState{"gpu.example.com": {
			Devices: []Device{{
				PoolName: "pool", DeviceName: "gpu-0", ShareID: &share,
				RequestNames: []string{"request"}, CDIDeviceIDs: []string{"example.com/gpu=gpu-0"},
			}},
			SkipNodeOperations: []string{"NodePrepareResources"},
		}},
	}}}
}
