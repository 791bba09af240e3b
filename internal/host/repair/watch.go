package repair

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/secret"
)

const (
	pollInterval = 250 * time.Millisecond
	startTimeout = 2 * time.Minute
	// settleTime is how long a service must stay in a phase before ckpt relies on that phase. A kubelet can still fail just after
	// it begins to listen, and a service can look stopped just after it was asked to start.
	settleTime = 2 * time.Second
)

// ActiveSettleTime is settleTime for a kubelet of which only the service can be seen. Only tests change it.
var ActiveSettleTime = 5 * time.Second

// StartError says that the kubelet was started and did not come up.
type StartError struct {
	Service string
	State   State
	Log     string // the kubelet's own error, if it logged one
	// TimedOut is set if the kubelet has not failed, and may still come up.
	TimedOut bool
}

func (e *StartError) Error() string {
	text := "the kubelet did not come up"
	if e.TimedOut {
		text = fmt.Sprintf("the kubelet has not come up within %.0f seconds", startTimeout.Seconds())
	}
	text += fmt.Sprintf(": %s is %s", e.Service, e.State.Detail)
	if e.Log != "" {
		text += "\n" + e.Log
	}
	return text
}

// retry calls call until it succeeds, times out or is cancelled, at most three times. It is for systemctl, which fails
// for a moment while systemd re-executes itself, or when a login session is closed.
func retry(call func() error) error {
	const retries = 2
	err := call()
	for range retries {
		if err == nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
			break
		}
		time.Sleep(pollInterval)
		err = call()
	}
	return err
}

// serviceState returns the service's state, trying up to three times.
func (j *Job) serviceState(ctx context.Context) (state State, err error) {
	err = retry(func() error {
		state, err = j.Service.State(ctx)
		return err
	})
	return state, err
}

// waitUntilUp polls the service until it has been Running or Active for some seconds, and returns that phase. It
// returns a *StartError if the kubelet exits, stays down or times out.
func (j *Job) waitUntilUp(ctx context.Context) (Phase, error) {
	var previous State
	waitingSince := time.Now()
	phaseSince := waitingSince
	for {
		current, err := j.serviceState(ctx)
		if err != nil {
			return Stopped, fmt.Errorf("the kubelet was started, but ckpt cannot tell whether it is running: %w", err)
		}
		if current.Phase != previous.Phase {
			phaseSince = time.Now()
		}
		settled := time.Since(phaseSince) >= current.Phase.settleTime()
		staysDown := current.Phase.isDown() && settled
		failed := staysDown || current.Phase == Restarting || exitedBetween(previous, current)
		if failed || time.Since(waitingSince) > startTimeout {
			log := secret.Text(j.Service.LastError(ctx)) // the error can quote the keys in a kubeconfig
			return Stopped, &StartError{Service: j.Service.Name(), State: current, Log: log, TimedOut: !failed}
		}
		if current.Phase.isUp() && settled {
			return current.Phase, nil
		}
		previous = current
		time.Sleep(pollInterval)
	}
}

// settleTime returns how long the service must stay in this phase before ckpt relies on it. Active needs longer, because
// nothing else shows whether the kubelet has accepted its state files.
func (p Phase) settleTime() time.Duration {
	if p == Active {
		return ActiveSettleTime
	}
	return settleTime
}

// exitedBetween reports whether a kubelet that ran at the earlier of two polls of its service has exited by the later one.
// A new invocation ID shows an exit that was already followed by a restart.
func exitedBetween(earlier, later State) bool {
	if !earlier.Phase.hasStarted() {
		return false
	}
	return !later.Phase.hasStarted() || later.Invocation != earlier.Invocation
}
