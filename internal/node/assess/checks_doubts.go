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
	if e.File != "" || len(e.simulateAdmission().Unknown) == 0 { // File is set if the question is about one state file only
		return nil
	}
	doubts := e.simulateAdmission().Unknown
	first := doubts[0]
	podsLikeFirst, otherPods := splitByFirstRejection(doubts)
	aboutOthers := ""
	if otherPods != nil {
		aboutOthers = ". The admission of " + shortPodList(e.Node, otherPods) + " is also uncertain"
	}
	aboutStaticPods := "" // says why a pod is at risk although the files have its assignments
	if slices.ContainsFunc(doubts, func(d admission.UnknownOutcome) bool { return d.Replaced }) {
		aboutStaticPods = ". Also, " + replacedCause
	}
	isOnlyUnrecorded := func(d admission.UnknownOutcome) bool { return d.AfterBoot }
	var err error
	switch {
	case first.Pod == "": // a doubt about the node as a whole
		err = errors.New(first.Why + aboutOthers)
	case len(filter(doubts, isOnlyUnrecorded)) == len(doubts):
		err = doubtAboutPods("ckpt cannot tell whether the kubelet will admit " + shortPodList(e.Node, append(podsLikeFirst, otherPods...)) +
			" after the boot, because " + words.Plural(len(doubts), "its", "their") + " requests are not recorded on the node")
	case first.Rejection != nil && first.Replaced: // the rejection's figures hold for only one order of the pods
		err = doubtAboutPods(replacedCause + ". There may be no room for " + shortPodList(e.Node, podsLikeFirst) + aboutOthers)
	case first.Rejection != nil:
		err = doubtAboutPods(possibleRejection(e.Node, podsLikeFirst, first.Rejection) + aboutOthers + aboutStaticPods)
	default:
		err = doubtAboutPods("the admission of " + podName(e.Node, first.Pod) + " is uncertain: " + first.Why + aboutOthers + aboutStaticPods)
	}
	return &gap.Gap{Part: gap.Admission, Err: err}
}

// splitByFirstRejection divides the UIDs of the pods whose admission is in doubt into two lists. likeFirst has the pod
// of the first doubt, and the pods that risk the same rejection. others has the rest. doubts must not be empty. If the
// first doubt is about the node as a whole, it has no pod, and only others is meaningful.
func splitByFirstRejection(doubts []admission.UnknownOutcome) (likeFirst, others []string) {
	first := doubts[0]
	likeFirst = []string{first.Pod}
	for _, doubt := range doubts[1:] {
		if doubt.Pod == "" { // a doubt about the node as a whole
			continue
		}
		sameRejection := first.Rejection != nil && doubt.Rejection != nil && *doubt.Rejection == *first.Rejection
		if sameRejection {
			likeFirst = append(likeFirst, doubt.Pod)
		} else {
			others = append(others, doubt.Pod)
		}
	}
	return likeFirst, others
}

// possibleRejection says that the pods with these UIDs may be rejected, and why. The names of several pods come last,
// because they can be long enough to bury the reason.
func possibleRejection(n *node.Snapshot, uids []string, r *admission.Rejection) string {
	reason := r.Reason
	if r.Container != "" {
		reason += " for container " + r.Container
	}
	names := distinctPodNames(n, holdersOf(uids))
	if len(names) == 1 {
		return fmt.Sprintf("%s may be rejected (%s): %s", names[0], reason, r.Detail)
	}
	return fmt.Sprintf("%d pods may be rejected (%s): %s. The pods at risk are %s", len(names), reason, r.Detail, shortPodList(n, uids))
}

// shortPodList names up to maxNamedPods of the pods with these UIDs and counts the rest, as in "a, b, c and 2 more".
func shortPodList(n *node.Snapshot, uids []string) string {
	names := distinctPodNames(n, holdersOf(uids))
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
