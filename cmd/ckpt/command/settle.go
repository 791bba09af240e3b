package command

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// assessOnceSettled assesses the node snap. If the answer is not good, and a pod that is starting or ending may be the reason,
// it reads the node again with the options where. It returns the answer for the last reading.
//
// It waits up to Env.settleTime for each pod. On a busy node one pod follows another, so the total may be three times as long.
func (o *verifyOptions) assessOnceSettled(cmd *cobra.Command, where host.Options, snap *node.Snapshot, how assess.Options) (*assess.Result, error) {
	const interval = 500 * time.Millisecond
	began := time.Now()
	waitingSince := map[string]time.Time{}
	for {
		result, err := o.assessInTime(cmd, snap, how)
		if err != nil || where.Pods != "" { // a list of pods cannot be read again, and would no longer fit the node
			return result, err
		}
		pods := result.PassingObjections()
		if len(pods) == 0 || time.Since(began) >= 3*o.env.settleTime {
			return result, nil
		}
		for _, pod := range pods {
			if waitingSince[pod].IsZero() {
				waitingSince[pod] = time.Now()
			}
			if time.Since(waitingSince[pod]) >= o.env.settleTime {
				return result, nil
			}
		}
		select {
		case <-cmd.Context().Done():
			return nil, cmd.Context().Err()
		case <-time.After(interval):
		}
		snap, err = readNode(cmd.Context(), where)
		if err != nil {
			return nil, err
		}
	}
}
