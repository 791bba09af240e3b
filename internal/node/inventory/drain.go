package inventory

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
)

// NoController is the Controller of a pod that has none.
const NoController = "None"

// DrainEffect is what kubectl drain does to a pod.
type DrainEffect int

// The effects of a drain.
const (
	Evicts DrainEffect = iota
	LeavesStatic
	LeavesDaemonSet
	// MayLeave is the effect on a pod that may belong to a DaemonSet.
	MayLeave
)

var (
	// generatedName matches a name that ends with the five random characters that the API server adds for a controller.
	// A dash precedes them, unless the server had to shorten the prefix to 58 characters.
	generatedName = regexp.MustCompile(`(-|^.{58})[bcdfghjklmnpqrstvwxz2456789]{5}$`)
	// nameFromTemplate matches the name of a pod of a Deployment or a CronJob, which has the template's hash or the
	// time before those five characters.
	nameFromTemplate = regexp.MustCompile(`-([4-9bcdf]{8,10}|\d{8})-.{5}$`)
)

// Controller returns the kind of the object that manages the pod, or NoController; "" if that is unknown.
func (p *Pod) Controller() string {
	if p.Spec == nil {
		return ""
	}
	return p.Spec.Controller
}

// replacingControllers are the kinds of controllers that replace a pod as if nothing had happened. Others may give the pod
// up, as Agones does, or fail a whole job, as KubeRay does.
var replacingControllers = []string{"ReplicaSet", "StatefulSet", "DaemonSet", "ReplicationController"}

// IsReplacedByController reports whether the pod's controller is known to create another pod in its place.
func (p *Pod) IsReplacedByController() bool {
	return slices.Contains(replacingControllers, p.Controller()) && p.Spec.ControllerID != ""
}

// IsReplicaOf reports whether p and other are two pods that are known to belong to the same workload.
func (p *Pod) IsReplicaOf(other *Pod) bool {
	kind := p.Controller()
	if p.UID == other.UID || kind == "" || kind == NoController || kind != other.Controller() {
		return false
	}
	return p.Spec.Namespace == other.Spec.Namespace && p.Spec.ControllerID == other.Spec.ControllerID
}

// DrainEffect returns what kubectl drain does to the pod. If the pod's controller is not known, it guesses from name,
// the name of the pod, whether it may belong to a DaemonSet, whose pods a drain leaves on the node.
func (p *Pod) DrainEffect(name string) DrainEffect {
	controller := p.Controller()
	switch {
	case p.IsStatic():
		return LeavesStatic
	case controller == "DaemonSet":
		return LeavesDaemonSet
	// This case includes NoController, which stands for a pod that is known to have none.
	case controller != "":
		return Evicts
	}
	// A DaemonSet's pod has a generated name, but without the hash of a Deployment or the time of a CronJob.
	looksLikeDaemonSetPod := generatedName.MatchString(name) && !nameFromTemplate.MatchString(name)
	// A pod whose name is unknown may belong to a DaemonSet too.
	if name == "" || looksLikeDaemonSetPod {
		return MayLeave
	}
	return Evicts
}

// MayRun reports whether the pod with this UID may still be on the node. For a pod that the inventory lacks, that is so
// only if the inventory is incomplete.
func (inv *Inventory) MayRun(uid string) bool {
	p := inv.Pod(uid)
	if p == nil {
		return !inv.Complete
	}
	return p.MayExist()
}

// controller returns the kind of the pod's controller, or NoController, and the value for [Spec.ControllerID].
func (m Metadata) controller() (kind, id string) {
	for _, owner := range m.OwnerReferences {
		if !owner.Controller {
			continue
		}
		if isCustom := strings.Contains(owner.APIVersion, "."); isCustom { // it may have the kind of a built-in controller
			return owner.Kind, ""
		}
		workload := owner.Name
		if owner.Kind == "ReplicaSet" { // a Deployment has one for each version of its template, named NAME-HASH
			workload = strings.TrimSuffix(workload, "-"+cmp.Or(m.Labels.TemplateHash, m.Labels.RolloutHash))
		}
		hash := sha256.Sum256([]byte(workload))
		return owner.Kind, hex.EncodeToString(hash[:8])
	}
	return NoController, ""
}
