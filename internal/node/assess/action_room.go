package assess

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

const noteWithoutRoom = "if you cannot make room, the answer stays bad. You can take the other steps anyway, but the kubelet may then reject pods"

// makeRoom returns the edit that leaves more of a resource to pods, and the fields that it names. Only the operator knows what the
// system needs, so the edit has no value and cannot be simulated.
func (ed editor) makeRoom(resource string) (a Action, fields []string) {
	settings, instruction := ed.settings(), "lower the reservations"
	switch {
	case resource == "pods":
		instruction, fields = "raise the limit on pods", []string{"maxPods"}
		if settings.PodsPerCore > 0 {
			fields = append(fields, "podsPerCore")
		}
	case resource == "cpu" && settings.ReservedSystemCPUs != "": // it overrides the other reservations
		fields = []string{"reservedSystemCPUs"}
	default:
		isSet := func(field string) bool { return ed.reservationsOf(resource)[field] != "" }
		fields = filter([]string{"kubeReserved." + resource, "systemReserved." + resource}, isSet)
	}
	if resource == "memory" {
		instruction += " or the eviction threshold"
		fields = append(fields, "evictionHard.memory.available")
	}
	a = Action{Kind: CorrectConfig, makesRoom: true}
	var places []string
	for _, field := range fields {
		where, file := persistentLocation(ed.Node, placeOf(ed.Node, field))
		places = addOnce(places, where)
		if !node.IsUnitFile(a.File) { // the steps must include the reload of a unit
			a.File = file
		}
	}
	a.Text = "make room for the pods: in " + strings.Join(places, " or ") + " " + instruction + " (" + strings.Join(fields, ", ") + ")"
	switch {
	case resource == "memory" && settings.StaticMemory():
		a.Text += ", and lower reservedMemory by the same amount"
	case resource == "cpu" && cpulist.Set(ed.Start.ReservedCPUs).Size() == 1 && settings.ReservedSystemCPUs != "":
		a.Text += ". To reserve less than one CPU, replace that field with kubeReserved.cpu"
	}
	return a, fields
}

func isMakingRoom(a Action) bool { return a.makesRoom }
