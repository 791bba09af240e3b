package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

const noteWithoutRoom = "if you cannot make room, the answer stays bad. You can take the other steps anyway, but the kubelet may then reject pods"

// memoryRoomFields decide how much memory is left to pods. roomFields also has the fields for CPUs and for the number of pods.
var (
	memoryRoomFields = []string{"kubeReserved", "systemReserved", "evictionHard", "reservedMemory"}
	roomFields       = slices.Concat(memoryRoomFields, []string{"reservedSystemCPUs", "maxPods", "podsPerCore"})
)

// makeRoom returns the edit that leaves more of a resource to pods, and the fields to edit. The operator has to choose the new
// values, because ckpt does not know how much the system needs.
func (ed editor) makeRoom(resource kubelet.ResourceName) (a Action, fields []string) {
	settings, amounts := ed.settings(), ed.reservationsOf(string(resource))
	isSet := func(field string) bool { return amounts[field] != "" }
	fields = filter([]string{"kubeReserved." + string(resource), "systemReserved." + string(resource)}, isSet)
	instruction, remark := "lower the reservations", ""
	switch {
	case resource == "pods":
		instruction, fields = "raise the limit on pods", []string{"maxPods"}
		if settings.PodsPerCore > 0 {
			fields = append(fields, "podsPerCore")
		}
	case resource == "cpu" && settings.ReservedSystemCPUs != "": // this field overrides the other reservations
		fields = []string{"reservedSystemCPUs"}
		if cpulist.Set(ed.Start.ReservedCPUs).Size() == 1 {
			remark = ". To reserve less than one CPU, replace that field with kubeReserved.cpu"
		}
	case resource == "memory":
		instruction += " or the eviction threshold"
		fields = append(fields, "evictionHard.memory.available")
		if settings.StaticMemory() {
			remark = ", and lower reservedMemory by the same amount"
		}
	}
	a = Action{Kind: CorrectConfig, makesRoom: true}
	var places []string
	for _, field := range fields {
		where, file := persistentLocation(ed.Node, ed.localPlaceOf(field))
		places = addOnce(places, where)
		if !node.IsUnitFile(a.File) { // keep a unit file once one is found, so that the steps include a daemon-reload
			a.File = file
		}
	}
	a.Text = "make room for the pods: in " + strings.Join(places, " or ") + " " + instruction + " (" + strings.Join(fields, ", ") + ")" + remark
	a.Text += ed.hintOnNewFlags(fields...)
	if resource == "memory" && settings.StaticMemory() {
		return ed.choosing(a, append(fields, "reservedMemory")...), fields
	}
	return ed.choosing(a, fields...), fields
}

func isMakingRoom(a Action) bool { return a.makesRoom }
