package repair

import (
	"context"
	"time"

	"github.com/kubeckpt/ckpt/internal/host"
)

// Service is what runs the kubelet. Each call ends within its own time limit.
type Service interface {
	Name() string
	State(context.Context) (State, error)
	// Stop returns once the kubelet has ended.
	Stop(context.Context) error
	// Start asks for a start of the kubelet and of the given Dependents, and does not wait.
	Start(ctx context.Context, dependents []string) error
	// LastError returns what the kubelet has logged about its failure since Start, or "" if there is nothing.
	LastError(context.Context) string
	// Constraints returns what would prevent a stop or a start, and which other services a stop affects.
	Constraints(context.Context) (Constraints, error)
}

// Phase is where a service is in its life cycle.
type Phase int

// The phases. Their order matters, because isDown, hasStarted and isUp compare them. From Queued on, a kubelet may use the state
// files at any moment.
const (
	Stopped    Phase = iota
	Failed           // has failed, and will not be restarted
	Waiting          // starts when this process has ended
	Queued           // starts when something else has ended
	Restarting       // has failed, and starts again after a delay
	Stopping
	Starting // the kubelet runs, but has not loaded its state files yet
	Active   // the service runs, and nothing shows how far its kubelet is
	Running  // the kubelet has loaded its state files
)

// isDown reports whether the kubelet is down, and cannot start while this process runs. That holds for the phases Stopped,
// Failed and Waiting, in which the state files can be written safely.
func (p Phase) isDown() bool { return p <= Waiting }

// hasFailed reports whether the last start has failed, and no other has begun.
func (p Phase) hasFailed() bool { return p == Failed || p == Restarting }

// hasStarted reports whether the kubelet is starting or running: the phases Starting, Active and Running.
func (p Phase) hasStarted() bool { return p >= Starting }

// isUp reports whether the kubelet has got past its start, as far as that can be seen: the phases Active and Running.
func (p Phase) isUp() bool { return p >= Active }

// State is a service at one moment.
type State struct {
	Phase      Phase
	Invocation string        // differs from one start to the next
	Detail     string        // the phase in the service manager's words
	Since      time.Duration // the time from the boot to the start of the phase; zero if unknown
	// AsksForReload is set if the service manager says that it needs a reload. The cause may be another service.
	AsksForReload bool
}

// Constraints are what stands in the way of stopping or starting a service, and which other services a stop affects.
type Constraints struct {
	// NoStop says why the service must not be stopped, and what to do instead.
	NoStop error
	// NoStart is set if it cannot be started.
	NoStart *Obstacle
	// Staleness says whether its files have changed since the service manager loaded them.
	Staleness host.Staleness
	// Dependents are the running services that stop with it, and do not start with it.
	Dependents []string
}

// Obstacle keeps a service from starting.
type Obstacle struct {
	Reason string // "kubelet.service is masked"
	Remedy string // a command
}
