package command

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// podWait records how long a command has waited for the pods of one node.
type podWait struct {
	began time.Time
	since map[string]time.Time // by the pod's UID
}

// goesOn reports whether to wait any longer for these pods. limit is the time for each pod. On a busy node one pod follows
// another, so the total may be three times as long.
func (w *podWait) goesOn(pods []string, limit time.Duration) bool {
	if len(pods) == 0 {
		return false
	}
	if w.since == nil {
		w.began, w.since = time.Now(), map[string]time.Time{}
	}
	// A pod that has finished starting gets the full time again when it ends.
	maps.DeleteFunc(w.since, func(pod string, _ time.Time) bool { return !slices.Contains(pods, pod) })
	for _, pod := range pods {
		if w.since[pod].IsZero() {
			w.since[pod] = time.Now()
		}
		if time.Since(w.since[pod]) >= limit {
			return false
		}
	}
	return time.Since(w.began) < 3*limit
}

// pause waits a moment for these pods of the node snap, and shows that on a terminal. It returns false at once if there is no
// reason to wait any longer, or if ctx ends.
func (w *podWait) pause(ctx context.Context, env Env, snap *node.Snapshot, pods []string) bool {
	if !w.goesOn(pods, env.settleTime) {
		return false
	}
	if line := newProgress(env, "" /* unit */, nil /* fraction */); line != nil {
		line.redraw(fmt.Sprintf("waiting for %s to start or end (%.0f s)", awaitedPods(snap, pods), time.Since(w.began).Seconds()))
		defer line.clearLine()
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(500 * time.Millisecond):
		return true
	}
}

// assessOnceSettled assesses the node snap. If the answer is not good, and a pod that is starting or ending may be the reason,
// it reads the node again with the options where. It returns the answer for the last reading. where.Cache keeps a list of pods
// that came from a pipe, and each reading checks that list against the node.
//
// All questions about one node share wait, so that the command waits only once. preflight.Verify does not wait at all.
func (o *verifyOptions) assessOnceSettled(cmd *cobra.Command, where host.Options, snap *node.Snapshot, how assess.Options,
	wait *podWait) (*assess.Result, error) {
	for {
		result, err := o.assessInTime(cmd, snap, how)
		if err != nil {
			return result, err
		}
		if !wait.pause(cmd.Context(), o.env, snap, result.PassingObjections()) {
			return result, cmd.Context().Err()
		}
		snap, err = readNode(cmd.Context(), where)
		if err != nil {
			return nil, err
		}
	}
}

// awaitedPods names only the first of the pods with these UIDs, because a progress line must not wrap.
func awaitedPods(snap *node.Snapshot, uids []string) string {
	uids = sorted.Unique(uids)
	uids = slices.DeleteFunc(uids, func(uid string) bool { return uid == "" }) // "" stands for a pod that is not known
	if len(uids) == 0 {
		return "a pod"
	}
	first := termtext.Sanitize(cmp.Or(podNames(snap)(uids[0]), uids[0]))
	if more := len(uids) - 1; more > 0 {
		return fmt.Sprintf("%s and %d more %s", first, more, words.Plural(more, "pod", "pods"))
	}
	return first
}
