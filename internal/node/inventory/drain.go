package inventory

import "regexp"

// NoController is the Controller of a pod that has none.
const NoController = "None"

// DrainEffect is what kubectl drain does to a pod.
type DrainEffect int

// The effects of a drain.
const (
	Evicts DrainEffect = iota
	LeavesStatic
	LeavesDaemonSet
	// MayLeave is the effect on a pod that may be of a DaemonSet.
	MayLeave
)

var (
	// generatedName ends with the five characters that the API server adds for a controller. A dash comes
	// before them, unless the server had to shorten the prefix to 58 characters.
	generatedName = regexp.MustCompile(`(-|^.{58})[bcdfghjklmnpqrstvwxz2456789]{5}$`)
	// nameFromTemplate has the hash of a Deployment's template before these, or a CronJob's time.
	nameFromTemplate = regexp.MustCompile(`-([4-9bcdf]{8,10}|\d{8})-.{5}$`)
)

// Controller returns the kind of the object that manages the pod, or NoController; "" if that is unknown.
func (p *Pod) Controller() string {
	if p.Spec == nil {
		return ""
	}
	return p.Spec.Controller
}

// DrainEffect says what a drain does to the pod. If its controller is not known, it guesses from the pod's
// name: one that is generated like those of a DaemonSet, or is empty because it is unknown, gives MayLeave.
func (p *Pod) DrainEffect(name string) DrainEffect {
	controller := p.Controller()
	switch {
	case p.IsStatic():
		return LeavesStatic
	case controller == "DaemonSet":
		return LeavesDaemonSet
	case controller != "":
		return Evicts
	case name == "", generatedName.MatchString(name) && !nameFromTemplate.MatchString(name):
		return MayLeave
	}
	return Evicts
}

// MayRun reports whether a pod may still be on the node.
func (inv *Inventory) MayRun(uid string) bool {
	p := inv.Pod(uid)
	if p == nil {
		return !inv.Complete
	}
	return p.MayExist()
}

// controller returns the kind of the pod's controller, or NoController.
func (m Metadata) controller() string {
	for _, owner := range m.OwnerReferences {
		if owner.Controller {
			return owner.Kind
		}
	}
	return NoController
}
