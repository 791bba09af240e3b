package assess

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// A doubtAboutPods is the error of a gap that names pods and says what may happen to them. Unlike the errors of other
// gaps, it can be printed without an introduction.
type doubtAboutPods string

func (d doubtAboutPods) Error() string { return string(d) }

// isDoubtAboutPods reports whether the gap's error is a doubt about the admission of particular pods, which its text
// names.
func isDoubtAboutPods(g *gap.Gap) bool {
	var doubt doubtAboutPods
	return errors.As(g.Err, &doubt)
}

// admissionGap returns a gap if it is unknown whether the started kubelet admits all running pods again, and otherwise
// nil. The gap explains the first doubt, and names the other pods that are in doubt.
func (e evidence) admissionGap() *gap.Gap {
	if e.File != "" || len(e.simulateAdmission().Unknown) == 0 {
		return nil
	}
	doubts := e.simulateAdmission().Unknown
	first := doubts[0]
	// alike are the pods that risk the same rejection as the first. A doubt without a pod is about the node as a whole.
	alike, others := []string{first.Pod}, []string(nil)
	for _, doubt := range doubts[1:] {
		switch {
		case doubt.Pod == "":
		case first.Rejection != nil && doubt.Rejection != nil && *doubt.Rejection == *first.Rejection:
			alike = append(alike, doubt.Pod)
		default:
			others = append(others, doubt.Pod)
		}
	}
	also := ""
	if others != nil {
		also = ". The admission of " + shortPodList(e.Node, others) + " is also uncertain"
	}
	var err error
	switch {
	case first.Pod == "":
		err = errors.New(first.Why + also)
	case first.Rejection != nil:
		err = doubtAboutPods(possibleRejection(e.Node, alike, first.Rejection) + also)
	default:
		err = doubtAboutPods("the admission of " + podName(e.Node, first.Pod) + " is uncertain: " + first.Why + also)
	}
	return &gap.Gap{Part: gap.Admission, Err: err}
}

// possibleRejection says that the pods with these UIDs may be rejected, and why. The names of several pods come last,
// because they can be long enough to bury the reason.
func possibleRejection(n *node.Snapshot, uids []string, r *admission.Rejection) string {
	reason := r.Reason
	if r.Container != "" {
		reason += " for container " + r.Container
	}
	if len(uids) == 1 {
		return fmt.Sprintf("%s may be rejected (%s): %s", podName(n, uids[0]), reason, r.Detail)
	}
	return fmt.Sprintf("%d pods may be rejected (%s): %s. The pods at risk are %s", len(uids), reason, r.Detail, shortPodList(n, uids))
}

// shortPodList names up to maxNamedPods of the pods with these UIDs and counts the rest, as in "a, b, c and 2 more".
func shortPodList(n *node.Snapshot, uids []string) string {
	names := slices.Compact(podNames(n, holdersOf(uids)))
	if more := len(names) - maxNamedPods; more > 0 {
		names = append(names[:maxNamedPods], fmt.Sprint(more, " more"))
	}
	return words.And(names...)
}

// possibleImpact says what a gap means for the pods when the kubelet starts.
func possibleImpact(g *gap.Gap) string {
	if isDoubtAboutPods(g) {
		return g.Err.Error()
	}
	return "it is unknown whether the start affects pods: " + g.Err.Error()
}
