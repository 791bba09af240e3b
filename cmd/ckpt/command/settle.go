package command

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// assessOnceSettled assesses snap, the node that was read from where. While pods that are starting or ending keep the answer
// from being good, it reads the node again. Nothing is excused: the answer is that of the last reading.
//
// Each pod gets Env.settleTime. On a busy node one pod follows another, so the whole wait may be three times as long.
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
