package manifest

import (
	"fmt"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// storedSpec is a pod's spec. Format 1 has none.
type storedSpec struct {
	UID              string                  `json:"uid"`
	Namespace        string                  `json:"namespace,omitzero"`
	Name             string                  `json:"name,omitzero"`
	Node             string                  `json:"node,omitzero"`
	Static           bool                    `json:"static,omitzero"`
	Manifest         inventory.ManifestState `json:"manifest,omitzero"`
	Controller       string                  `json:"controller,omitzero"`
	ControllerID     string                  `json:"controllerID,omitzero"`
	RunsToCompletion bool                    `json:"runsToCompletion,omitzero"`
	Created          time.Time               `json:"created,omitzero"`
	Finished         bool                    `json:"finished,omitzero"`
	Terminating      bool                    `json:"terminating,omitzero"`
	Containers       []storedContainerSpec   `json:"containers"`
	Resources        *storedResources        `json:"resources,omitzero"`
	Overhead         kubelet.ResourceList    `json:"overhead,omitzero"`
	Critical         bool                    `json:"critical,omitzero"`
	NodeCritical     bool                    `json:"nodeCritical,omitzero"`
	Claims           int                     `json:"claims,omitzero"`
}

type storedContainerSpec struct {
	Name      string          `json:"name"`
	Role      storedRole      `json:"role,omitzero"`
	Resources storedResources `json:"resources,omitzero"`
	State     storedState     `json:"state,omitzero"`
	Restarts  int             `json:"restarts,omitzero"`
	// From format 3 on.
	Allocated    kubelet.ResourceList   `json:"allocated,omitzero"`
	ResizePolicy inventory.ResizePolicy `json:"resizePolicy,omitzero"`
	// From format 4 on.
	Claimed []kubelet.ResourceName `json:"claimed,omitzero"`
}

type storedResources struct {
	Requests kubelet.ResourceList `json:"requests,omitzero"`
	Limits   kubelet.ResourceList `json:"limits,omitzero"`
}

// Roles and states are stored by name, so that their numbers are free to change.
type (
	storedRole  inventory.Role
	storedState inventory.State
)

var (
	roleNames  = []string{inventory.App: "app", inventory.Init: "init", inventory.Sidecar: "sidecar"}
	stateNames = []string{inventory.NotRunning: "not running", inventory.NotStarted: "not started",
		inventory.BetweenRestarts: "between restarts", inventory.Completed: "completed", inventory.Running: "running"}
)

func (r storedRole) MarshalText() ([]byte, error)  { return []byte(roleNames[r]), nil }
func (s storedState) MarshalText() ([]byte, error) { return []byte(stateNames[s]), nil }

func (r *storedRole) UnmarshalText(text []byte) error  { return setByName(r, roleNames, text) }
func (s *storedState) UnmarshalText(text []byte) error { return setByName(s, stateNames, text) }

// setByName decodes an enumeration value from its name. names lists the name of each value at that value's index. It fails if
// name is not among them.
func setByName[T ~int](value *T, names []string, name []byte) error {
	i := slices.Index(names, string(name))
	if i < 0 {
		return fmt.Errorf("unknown value %q", name)
	}
	*value = T(i)
	return nil
}

func storeSpec(v inventory.Spec) storedSpec {
	return storedSpec{
		UID:              v.UID,
		Namespace:        v.Namespace,
		Name:             v.Name,
		Node:             v.Node,
		Static:           v.Static,
		Manifest:         v.Manifest,
		Controller:       v.Controller,
		ControllerID:     v.ControllerID,
		RunsToCompletion: v.RunsToCompletion,
		Created:          v.Created,
		Finished:         v.Finished,
		Terminating:      v.Terminating,
		Containers:       collections.MapSlice(v.Containers, storeContainerSpec),
		Resources:        convertPointer(v.Resources, storeResources),
		Overhead:         v.Overhead,
		Critical:         v.Critical,
		NodeCritical:     v.NodeCritical,
		Claims:           v.Claims,
	}
}

func loadSpec(s storedSpec) inventory.Spec {
	return inventory.Spec{
		UID:              s.UID,
		Namespace:        s.Namespace,
		Name:             s.Name,
		Node:             s.Node,
		Static:           s.Static,
		Manifest:         s.Manifest,
		Controller:       s.Controller,
		ControllerID:     s.ControllerID,
		RunsToCompletion: s.RunsToCompletion,
		Created:          s.Created,
		Finished:         s.Finished,
		Terminating:      s.Terminating,
		Containers:       collections.MapSlice(s.Containers, loadContainerSpec),
		Resources:        convertPointer(s.Resources, loadResources),
		Overhead:         s.Overhead,
		Critical:         s.Critical,
		NodeCritical:     s.NodeCritical,
		Claims:           s.Claims,
	}
}

func storeContainerSpec(v inventory.ContainerSpec) storedContainerSpec {
	return storedContainerSpec{Name: v.Name, Role: storedRole(v.Role), Resources: storeResources(v.Resources),
		State: storedState(v.State), Restarts: v.Restarts, Allocated: v.Allocated, ResizePolicy: v.ResizePolicy, Claimed: v.Claimed}
}

func loadContainerSpec(s storedContainerSpec) inventory.ContainerSpec {
	return inventory.ContainerSpec{Name: s.Name, Role: inventory.Role(s.Role), Resources: loadResources(s.Resources),
		State: inventory.State(s.State), Restarts: s.Restarts, Allocated: s.Allocated, ResizePolicy: s.ResizePolicy, Claimed: s.Claimed}
}

func storeResources(v kubelet.Requirements) storedResources {
	return storedResources{Requests: v.Requests, Limits: v.Limits}
}

func loadResources(s storedResources) kubelet.Requirements {
	return kubelet.Requirements{Requests: s.Requests, Limits: s.Limits}
}
