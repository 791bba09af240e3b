package repair

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// systemd is the Service of a kubelet that runs as a systemd unit. It works by running systemctl.
type systemd struct {
	unit    string
	kubelet rewrite.Kubelet
	manual  string    // how to stop it, if that must be left to the operator
	since   time.Time // of the last Start
}

const (
	queryTimeout = 30 * time.Second
	stopTimeout  = 5 * time.Minute // by default, systemd resorts to SIGKILL after 90 seconds
)

// Systemctl returns a command for an operator to paste, such as "sudo systemctl start kubelet". It runs nothing.
func Systemctl(verb string, units ...string) string {
	text := "sudo systemctl " + verb
	for _, unit := range units {
		text += " " + termtext.ShellWord(strings.TrimSuffix(unit, ".service"))
	}
	return text
}

func (s *systemd) Name() string { return s.unit }

// State asks systemctl for the unit's state, and maps it to a Phase. It uses the kubelet's sockets to distinguish Starting, Active
// and Running.
func (s *systemd) State(ctx context.Context) (State, error) {
	p, err := unitProperties(ctx, s.unit, "ActiveState,SubState,InvocationID,Job,After,StateChangeTimestampMonotonic")
	if err != nil {
		return State{}, err
	}
	active, sub := p["ActiveState"], p["SubState"]
	state := State{Invocation: p["InvocationID"], Detail: active + " (" + sub + ")"}
	state.Since, _ = time.ParseDuration(p["StateChangeTimestampMonotonic"] + "us") // or unknown
	ready, _ := s.kubelet.Ready()
	down := active == "inactive" || active == "failed"
	hasJob := p["Job"] != "" && p["Job"] != "0" // systemd has queued an operation for the unit, such as a start
	beforeExecStart := sub == "auto-restart-queued" || sub == "condition" || sub == "start-pre"
	switch {
	case down && hasJob, beforeExecStart:
		state.Phase = Queued
		if isRunByStartOf(ctx, append(splitUnits(p["After"]), s.unit)) {
			state.Phase = Waiting
		}
	case strings.HasSuffix(sub, "auto-restart"): // also failed-before-auto-restart
		state.Phase = Restarting
	case active == "inactive":
		state.Phase = Stopped
	case active == "failed":
		state.Phase = Failed
	case active == "deactivating":
		state.Phase = Stopping
	case ready:
		state.Phase = Running
	case active == "activating" || s.kubelet.Visible(): // a visible kubelet would be ready if it had loaded its files
		state.Phase = Starting
	default:
		state.Phase = Active
	}
	return state, nil
}

// isRunByStartOf reports whether systemd runs this process as part of starting one of the units, as with ExecStartPre.
// That unit then waits for this process to end.
func isRunByStartOf(ctx context.Context, units []string) bool {
	id := os.Getenv("INVOCATION_ID")
	return id != "" && slices.ContainsFunc(units, func(unit string) bool {
		if !strings.HasSuffix(unit, ".service") {
			return false
		}
		p, _ := unitProperties(ctx, unit, "ActiveState,InvocationID") // without an answer, it is not known to wait
		return p["InvocationID"] == id && p["ActiveState"] == "activating"
	})
}

// Constraints asks systemctl what would keep the unit from being stopped or started, and which active units stop with
// it.
func (s *systemd) Constraints(ctx context.Context) (c Constraints, err error) {
	p, err := unitProperties(ctx, s.unit, "LoadState,RefuseManualStart,NeedDaemonReload,UpheldBy")
	if err != nil {
		return c, err
	}
	switch {
	case p["LoadState"] == "masked":
		c.NoStart = &Obstacle{s.unit + " is masked", Systemctl("unmask", s.unit)}
	case p["LoadState"] != "loaded":
		c.NoStart = &Obstacle{"systemd cannot load " + s.unit + " (" + p["LoadState"] + ")", Systemctl("status", s.unit)}
	case p["RefuseManualStart"] == "yes":
		c.NoStart = &Obstacle{s.unit + " has RefuseManualStart=yes", Systemctl("edit", s.unit)}
	case p["NeedDaemonReload"] == "yes": // the plan is for the unit on disk, and systemd would start the old one
		c.NoStart = &Obstacle{s.unit + " has changed since systemd loaded it", Systemctl("daemon-reload")}
	}
	upholders, err := activeUnits(ctx, splitUnits(p["UpheldBy"]))
	switch {
	case err != nil:
		return c, err
	case s.manual != "":
		c.NoStop = fmt.Errorf("ckpt cannot stop %s safely\n%s", s.unit, s.manual)
	case len(upholders) > 0:
		c.NoStop = fmt.Errorf("systemd would restart %s at once, because of Upholds= in %s\nrun %s, then run ckpt fix again, then run %s",
			s.unit, strings.Join(upholders, ", "), Systemctl("stop", upholders...), Systemctl("start", upholders...))
	}
	c.Dependents, err = activeDependents(ctx, s.unit)
	return c, err
}

// activeDependents returns the active units to which systemd propagates a stop of unit, directly or through other units.
func activeDependents(ctx context.Context, unit string) ([]string, error) {
	const relations = "RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo"
	all := []string{unit}
	for i := 0; i < len(all); i++ { // the list grows during the loop
		p, err := unitProperties(ctx, all[i], relations)
		if err != nil {
			return nil, err
		}
		for relation := range strings.SplitSeq(relations, ",") {
			for _, other := range splitUnits(p[relation]) {
				if !slices.Contains(all, other) {
					all = append(all, other)
				}
			}
		}
	}
	return activeUnits(ctx, all[1:])
}

// activeUnits returns those of units that systemctl reports as neither inactive nor failed.
func activeUnits(ctx context.Context, units []string) (active []string, err error) {
	for _, unit := range units {
		p, err := unitProperties(ctx, unit, "ActiveState")
		if err != nil {
			return nil, err
		}
		if p["ActiveState"] != "inactive" && p["ActiveState"] != "failed" {
			active = append(active, unit)
		}
	}
	return active, nil
}

// Stop runs systemctl stop, and waits for it up to stopTimeout.
func (s *systemd) Stop(ctx context.Context) error {
	_, err := runCommand(ctx, stopTimeout, "systemctl", "stop", s.unit)
	return err
}

// Start resets the unit's failed state, and asks systemd to start it and dependents, without waiting. It notes the
// time for LastError.
func (s *systemd) Start(ctx context.Context, dependents []string) error {
	s.since = time.Now()
	// This clears the count towards the start limit. It fails for a unit that is not in memory, and so has no count.
	_, _ = runCommand(ctx, queryTimeout, "systemctl", "reset-failed", s.unit)
	_, err := runCommand(ctx, queryTimeout, "systemctl", append([]string{"start", "--no-block", s.unit}, dependents...)...)
	return err
}

// LastError returns the line of the unit's journal since Start that best explains a failure; "" without a journal.
func (s *systemd) LastError(ctx context.Context) string {
	// Without a journal, the caller still has the unit's state to report.
	_, _ = runCommand(ctx, queryTimeout, "journalctl", "--sync")
	since := fmt.Sprintf("--since=@%d", s.since.Unix())
	log, _ := runCommand(ctx, queryTimeout, "journalctl", "-u", s.unit, "-q", "-o", "cat", "-n", "2000", since)
	return lastError(log)
}

var (
	fatalLine = regexp.MustCompile(`^(panic: |Error: |F\d{4} )|"command failed"|"Failed to start |level=fatal`)
	errorLine = regexp.MustCompile(`^E\d{4} |"err":|level=error`)
	unitLine  = regexp.MustCompile(`Failed at step|repeated too quickly|process exited|Dependency failed|condition check`)
)

// lastError picks the line of a log that explains a failure best: the last fatal line, or else the last error, or else
// systemd's last complaint, or else the last line. The order matters because a kubelet logs harmless errors even after
// the fatal one.
func lastError(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	for _, pattern := range []*regexp.Regexp{fatalLine, errorLine, unitLine} {
		for i, line := range slices.Backward(lines) {
			if !pattern.MatchString(line) {
				continue
			}
			if rest := lines[i+1:]; strings.HasSuffix(line, "=<") { // klog's form for a value of several lines
				end := slices.IndexFunc(rest, func(l string) bool { return strings.HasPrefix(strings.TrimSpace(l), ">") })
				for _, more := range rest[:end+1] {
					line += " " + strings.TrimSpace(more)
				}
			}
			return line
		}
	}
	return lines[len(lines)-1]
}

// splitUnits splits a list of unit names as systemctl show prints it, and unquotes the names that contain a backslash.
func splitUnits(list string) []string {
	return strings.Fields(strings.NewReplacer(`"`, "", `\\`, `\`).Replace(list))
}

// unitProperties asks systemctl for a comma-separated list of a unit's properties, and returns their values by name.
// Those that this systemd does not have are empty.
func unitProperties(ctx context.Context, unit, properties string) (map[string]string, error) {
	out, err := runCommand(ctx, queryTimeout, "systemctl", "show", "--property="+properties, unit)
	values := map[string]string{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[name] = value
	}
	return values, err
}

// runCommand runs a program with a time limit, detached from the terminal, and returns its standard output. An error
// has the command line and its standard error.
func runCommand(ctx context.Context, limit time.Duration, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
	detachFromTerminal(cmd)
	out, err := cmd.Output()
	if err == nil {
		return string(out), nil
	}
	err = fmt.Errorf("%s: %w", strings.Join(cmd.Args, " "), cmp.Or(ctx.Err(), err))
	if said := strings.TrimSpace(stderr.String()); said != "" {
		err = fmt.Errorf("%w: %s", err, said)
	}
	return "", err
}
