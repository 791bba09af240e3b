package assess

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// bottlerocketNames are the settings from which Bottlerocket generates fields. It has none for
// feature gates.
var bottlerocketNames = map[string]string{
	"cpuManagerPolicy":             "cpu-manager-policy",
	"cpuManagerPolicyOptions":      "cpu-manager-policy-options",
	"reservedSystemCPUs":           "reserved-cpus",
	"memoryManagerPolicy":          "memory-manager-policy",
	"reservedMemory":               "memory-manager-reserved-memory",
	"topologyManagerPolicy":        "topology-manager-policy",
	"topologyManagerScope":         "topology-manager-scope",
	"topologyManagerPolicyOptions": "topology-manager-policy-options",
	"kubeReserved":                 "kube-reserved",
	"systemReserved":               "system-reserved",
	"evictionHard":                 "eviction-hard",
	"maxPods":                      "max-pods",
}

// isBottlerocketEdit reports whether the node runs Bottlerocket, and the action edits a part of the kubelet's
// configuration that Bottlerocket generates at each boot.
func isBottlerocketEdit(n *node.Snapshot, a Action) bool {
	editsGeneratedConfig := a.edit != nil && a.File == "" // an edit names a file only if the operator can change that file
	return n.Distribution == "Bottlerocket" && editsGeneratedConfig
}

// isBottlerocketSetting reports whether the action edits a field that Bottlerocket generates from one of its own
// settings, so that the operator has to change that setting instead.
func isBottlerocketSetting(n *node.Snapshot, a Action) bool {
	group, _, _ := strings.Cut(a.Field, ".")
	return isBottlerocketEdit(n, a) && bottlerocketNames[group] != ""
}

// hasImpossibleEdit reports whether any of the actions makes an edit that Bottlerocket's API cannot make. Either
// Bottlerocket has no setting for the field, or the edit would have to delete a setting.
func hasImpossibleEdit(n *node.Snapshot, actions []Action) bool {
	for _, a := range actions {
		if !isBottlerocketEdit(n, a) {
			continue
		}
		if !isBottlerocketSetting(n, a) || deletesBottlerocketSetting(a) {
			return true
		}
	}
	return false
}

// deletesBottlerocketSetting reports whether an edit needs one of Bottlerocket's settings to be deleted. Options of the
// CPU policy can be taken out of their list instead, and memory reservations can be disabled.
func deletesBottlerocketSetting(a Action) bool {
	group, _, _ := strings.Cut(a.Field, ".")
	return a.Kind == RemoveConfig && group != "cpuManagerPolicyOptions" && group != "reservedMemory"
}

// bottlerocketInstruction returns the instruction that makes an edit on Bottlerocket, such as "with apiclient set
// settings.kubernetes.max-pods to 50".
// If the edit would have to delete a setting, the instruction is to replace the node.
func (ed editor) bottlerocketInstruction(a Action) string {
	group, key, nested := strings.Cut(a.Field, ".")
	setting := "settings.kubernetes." + bottlerocketNames[group]
	// Bottlerocket has the options of the CPU policy as a list of those that are on.
	if group == "cpuManagerPolicyOptions" && nested {
		if a.Value == "true" {
			return fmt.Sprintf("with apiclient add %q to the list %s", key, setting)
		}
		return fmt.Sprintf("with apiclient take %q out of the list %s", key, setting)
	}
	if nested {
		setting += "." + bottlerocketKey(group, key)
	}
	if deletesBottlerocketSetting(a) {
		return "replace the node with one that does not have " + setting + ", because Bottlerocket's API cannot delete a setting"
	}
	return "with apiclient set " + setting + " to " + ed.bottlerocketValue(a)
}

// bottlerocketKey returns a key of the field group as it is written in the name of a setting. A key with a dot, such as
// memory.available, gets quotes, unless it is an option of the topology policy.
func bottlerocketKey(group, key string) string {
	if strings.Contains(key, ".") && group != "topologyManagerPolicyOptions" {
		return strconv.Quote(key)
	}
	return key
}

// bottlerocketValue returns the new value of the setting that an action edits, as the instruction prints it.
func (ed editor) bottlerocketValue(a Action) string {
	switch {
	case a.Field == "cpuManagerPolicyOptions" && a.Kind == RemoveConfig:
		return "[]"
	case strings.HasPrefix(a.Field, "topologyManagerPolicyOptions."):
		return a.Value + " (Bottlerocket 1.60 or later)"
	case a.Field == "reservedMemory":
		edited := ed.Node.Source.Edited([]config.Edit{*a.edit}, []string{ed.Start.Release})
		return ed.bottlerocketReservations(edited.Config().In(ed.Start.Release).ReservedMemory)
	case a.Field == "maxPods": // a number takes no quotes
		return a.Value
	}
	return strconv.Quote(a.Value)
}

// bottlerocketReservations returns the JSON value of Bottlerocket's setting for reservedMemory that results in the
// wanted reservations. It has an entry for each NUMA node. Bottlerocket merges a new value into the old one, so a NUMA
// node whose reservation is to go is listed as disabled.
func (ed editor) bottlerocketReservations(wanted []config.MemoryReservation) string {
	table := map[int32]map[string]any{}
	for _, r := range ed.settings().ReservedMemory {
		table[r.NUMANode] = map[string]any{"enabled": false}
	}
	for _, r := range wanted {
		table[r.NUMANode] = map[string]any{"enabled": true}
		for resource, amount := range r.Limits {
			table[r.NUMANode][resource] = amount
		}
	}
	text, _ := json.Marshal(table) // it cannot fail on strings and booleans
	return string(text)
}
