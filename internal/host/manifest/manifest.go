// Package manifest reads and writes ckpt-collect.json, the part of a collected node that is not
// a copy of a file.
//
// Users keep their archives, so the stored form has types of its own, in stored.go. The types that the rest of ckpt uses
// are then free to change.
//
// To store another fact, add a field with omitzero to the stored types, and convert it in both directions. Older archives
// then read as before, and an older ckpt refuses only the archives that have the fact.
//
// A new format is needed if a stored field changes its meaning, or if a missing field must not be read as zero. Encode
// then writes the new format, and Decode reads both the old and the new one.
package manifest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

const (
	// currentFormat is the format that Encode writes. It differs from formats 1 to 3 only by added facts whose zero value means
	// "unknown", so Decode reads all formats into the same types.
	currentFormat = 4
	// maxValues limits the number of JSON values in a manifest. A limit on its size would not be enough, because an empty object
	// takes three bytes in JSON, but hundreds in memory.
	maxValues = 400_000
	// maxCPUs bounds the memory of cpusets, where a range of six bytes can stand for thousands of CPUs.
	maxCPUs = 4_000_000
)

// Manifest describes a collected node.
type Manifest struct {
	// Masked are the paths of the files in which possible secrets were masked, so that they differ from those on the node.
	Masked []string
	Facts  Facts
	Index  input.Index // which paths were missing, empty or unreadable on the node
}

// Facts are what ckpt has worked out about a node from sources that it does not pack, because they hold secrets, are
// large, or are not files.
type Facts struct {
	Launch    launch.Result
	Listening bool // a kubelet had started, and answered at one of its sockets
	Outage    node.Outage
	KernelSys bool // /sys was the kernel's own, and all of it could be read
	Booted    time.Time
	Pods      running.Observation
	Drivers   map[string]dradriver.Checkpoint // the checkpoints of DRA drivers, by their path in the kubelet's directory
	Accepted  map[string][]startup.Holder     // the pods whose loss the user has accepted in ckpt fix, by state file

	PluginSockets startup.PluginSockets
	Cgroups       node.ReservedCgroups
	DeviceNodes   holdings.DeviceNodes
	DeviceFile    node.DeviceFileTimes // only if that file lacks a pod, and the kubelet runs
	ClaimEvidence dradriver.Evidence
	Since         startup.Changes // what was modified after the kubelet's last start
	StaticPods    inventory.StaticPods
	// ListedPods are this node's pods from the output of kubectl get pods, or nil if no list was given.
	ListedPods []inventory.Spec
	// RegularContainers are the app containers and sidecars of some pods, by UID, as the running kubelet named them.
	RegularContainers map[string][]string

	// StartedAsConfigured is set if the running kubelet started with the binary, flags and configuration that were collected.
	StartedAsConfigured bool
	AwaitsTalos         map[string]bool // see node.Snapshot
	// PastLimit says which input of the node was past which of ckpt's limits. It is "" if none was.
	PastLimit  string
	BrokenLink node.BrokenLink

	UserNamespaces node.UserNamespaces
	SwapIsOn       bool
	Credentials    node.Credentials
}

// Encode returns m in the current format.
func Encode(m Manifest) ([]byte, error) {
	return json.MarshalIndent(storeManifest(m), "", "\t")
}

// Decode reads a manifest of any known format, and refuses unknown fields and documents that would take too much
// memory. An error completes a sentence that starts with the file's name, such as "is damaged".
func Decode(text []byte) (Manifest, error) {
	var head struct {
		Format int `json:"format"`
	}
	switch err := oldjson.Unmarshal(text, &head); {
	case err != nil:
		return Manifest{}, fmt.Errorf("is damaged: %s", describeFault(err))
	case head.Format < 1 || head.Format > currentFormat:
		return Manifest{}, fmt.Errorf("has format %d, but this ckpt reads formats 1 to %d; use the ckpt that collected the node, or a newer one",
			head.Format, currentFormat)
	case bytes.Count(text, []byte(",")) > maxValues: // the commas are a cheap estimate of the number of values
		return Manifest{}, fmt.Errorf("is too large: the limit is %d values", maxValues)
	case countCPUs(text) > maxCPUs:
		return Manifest{}, fmt.Errorf("is too large: the limit is %d CPUs in all cpusets together", maxCPUs)
	}
	var stored storedManifest
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields() // a fact that is ignored could change the answer
	if err := decoder.Decode(&stored); err != nil {
		// Go 1.27 quotes the keys of maps in a type error, so use the error of the old decoder if it finds one.
		err = cmp.Or(oldjson.Unmarshal(text, new(storedManifest)), err)
		return Manifest{}, fmt.Errorf("is damaged, or needs a newer ckpt: %s", describeFault(err))
	}
	return loadManifest(stored), nil
}

// describeFault says why a manifest does not decode. The decoder's own errors quote values, which may be secret in a damaged
// file. So the result has only a position, or the name of a field.
func describeFault(err error) string {
	if offset, isSyntaxError := oldjson.SyntaxOffset(err); isSyntaxError {
		return fmt.Sprintf("it is not valid JSON at byte %d", offset)
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return cmp.Or(secret.FlagName(wrong.Field), "the document") + " has a value that is not of type " + wrong.Type.String()
	}
	if quoted, isUnknown := strings.CutPrefix(err.Error(), "json: unknown field "); isUnknown { // this error has no type
		return "it has the unknown field " + secret.FlagName(strings.Trim(quoted, `"`))
	}
	return "it has a time, an amount, a list of CPUs or another value that is not valid"
}

// countCPUs counts the CPUs in all strings of a JSON document that parse as CPU lists, such as "0-3,8", to bound the
// memory that decoding takes. It stops above maxCPUs.
func countCPUs(doc []byte) (cpus int) {
	d := json.NewDecoder(bytes.NewReader(doc))
	d.UseNumber() // otherwise a number that is too large for a float64 would be an error, and would end the count early
	for cpus <= maxCPUs {
		token, err := d.Token()
		if err != nil {
			break
		}
		if text, ok := token.(string); ok {
			set, _ := cpulist.ParseSet(text)
			cpus += set.Size()
		}
	}
	return cpus
}
