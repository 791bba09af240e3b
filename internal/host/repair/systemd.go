package repair

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/message"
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

// State asks systemctl for the unit's current state.
func (s *systemd) State(ctx context.Context) (State, error) {
	properties, err := unitProperties(ctx, s.unit, "ActiveState,SubState,InvocationID,Job,After,StateChangeTimestampMonotonic,NeedDaemonReload")
	if err != nil {
		return State{}, err
	}
	return State{
		Phase:         s.phaseOf(ctx, properties),
		Invocation:    properties["InvocationID"],
		Detail:        properties["ActiveState"] + " (" + properties["SubState"] + ")",
		Since:         microseconds(properties["StateChangeTimestampMonotonic"]),
		AsksForReload: properties["NeedDaemonReload"] == "yes",
	}, nil
}

// phaseOf maps the unit's properties from systemctl show to a Phase. systemd cannot tell whether a kubelet has loaded its
// state files, so the kubelet's sockets decide between Starting, Active and Running.
func (s *systemd) phaseOf(ctx context.Context, properties map[string]string) Phase {
	activeState, subState := properties["ActiveState"], properties["SubState"]
	down := activeState == "inactive" || activeState == "failed"
	hasQueuedJob := properties["Job"] != "" && properties["Job"] != "0"
	beforeExecStart := subState == "auto-restart-queued" || subState == "condition" || subState == "start-pre"
	if (down && hasQueuedJob) || beforeExecStart {
		// The start is pending. It may be waiting for this very process, if the unit or one that is ordered before it runs ckpt.
		if isRunByStartOf(ctx, append(splitUnits(properties["After"]), s.unit)) {
			return Waiting
		}
		return Queued
	}
	switch {
	case strings.HasSuffix(subState, "auto-restart"): // also failed-before-auto-restart
		return Restarting
	case activeState == "inactive":
		return Stopped
	case activeState == "failed":
		return Failed
	case activeState == "deactivating":
		return Stopping
	case s.kubelet.HasStarted():
		return Running
	case activeState == "activating" || s.kubelet.Visible(): // systemd or the kubelet itself shows that the start is not complete
		return Starting
	}
	return Active // the unit runs, but ckpt sees no process or socket of the kubelet that would tell more
}

// isRunByStartOf reports whether systemd runs this process as part of starting one of the units, as with ExecStartPre.
// That unit then waits for this process to end.
func isRunByStartOf(ctx context.Context, units []string) bool {
	ownInvocation := os.Getenv("INVOCATION_ID") // systemd gives all processes of one run of a unit the same ID
	if ownInvocation == "" {
		return false
	}
	for _, unit := range units {
		properties, _ := unitProperties(ctx, unit, "ActiveState,InvocationID") // without an answer, it is not known to wait
		if properties["InvocationID"] == ownInvocation && properties["ActiveState"] == "activating" {
			return true
		}
	}
	return false
}

// Constraints asks systemctl what would keep the unit from being stopped or started, and which active units stop with
// it.
func (s *systemd) Constraints(ctx context.Context) (c Constraints, err error) {
	properties, err := unitProperties(ctx, s.unit, "LoadState,UnitFileState,RefuseManualStart,NeedDaemonReload,UpheldBy")
	if err != nil {
		return c, err
	}
	c.Staleness = staleness(ctx, s.unit, properties["NeedDaemonReload"] == "yes")
	c.NoStart = startObstacle(s.unit, properties, c.Staleness)
	upholders, err := activeUnits(ctx, splitUnits(properties["UpheldBy"]))
	if err != nil {
		return c, err
	}
	if s.manual != "" { // this distribution's kubelet must be stopped by hand, and s.manual says how
		c.NoStop = fmt.Errorf("ckpt cannot stop %s safely\n%s", s.unit, s.manual)
	} else if len(upholders) > 0 {
		c.NoStop = fmt.Errorf("systemd would restart %s at once, because of Upholds= in %s\nrun %s, then repeat your ckpt command, then run %s",
			s.unit, strings.Join(upholders, ", "), Systemctl("stop", upholders...), Systemctl("start", upholders...))
	}
	c.Dependents, err = activeDependents(ctx, s.unit)
	return c, err
}

// startObstacle returns what keeps ckpt from starting a unit that has these properties in systemctl show, or nil if nothing does.
func startObstacle(unit string, properties map[string]string, staleness host.Staleness) *Obstacle {
	loadState := properties["LoadState"]
	switch {
	case loadState == "masked" && properties["UnitFileState"] == "masked-runtime":
		return &Obstacle{Reason: unit + " is masked", Remedy: Systemctl("unmask --runtime", unit)}
	case loadState == "masked":
		return &Obstacle{Reason: unit + " is masked", Remedy: Systemctl("unmask", unit)}
	case loadState != "loaded":
		return &Obstacle{Reason: "systemd cannot load " + unit + " (" + loadState + ")", Remedy: Systemctl("status", unit)}
	case properties["RefuseManualStart"] == "yes":
		return &Obstacle{Reason: unit + " has RefuseManualStart=yes", Remedy: Systemctl("edit", unit)}
	case staleness == host.Stale:
		// The plan is for the unit on disk, and systemd would start the old one.
		return &Obstacle{Reason: unit + " has changed since systemd loaded it", Remedy: Systemctl("daemon-reload")}
	}
	return nil
}

// activeDependents returns the active units to which systemd propagates a stop of unit, directly or through other units.
func activeDependents(ctx context.Context, unit string) ([]string, error) {
	const relations = "RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo"
	all := []string{unit}
	for i := 0; i < len(all); i++ { // the list grows during the loop
		related, err := unitProperties(ctx, all[i], relations)
		if err != nil {
			return nil, err
		}
		for relation := range strings.SplitSeq(relations, ",") {
			for _, other := range splitUnits(related[relation]) {
				if !slices.Contains(all, other) {
					all = append(all, other)
				}
			}
		}
	}
	return activeUnits(ctx, all[1:]) // without unit itself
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
	// After several failures, systemd refuses further starts until reset-failed has run. Its error is ignored, because it
	// fails for a unit that systemd has not loaded, and such a unit needs no reset.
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

// These match lines of the kubelet's journal, from the most telling to the least: an error that ends the kubelet, any other error,
// and a complaint of systemd about the unit.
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
	// The error about a static pod's manifest never stops a kubelet, and can quote the manifest's secrets.
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.Contains(line, message.ManifestRefused) })
	if len(lines) == 0 {
		return ""
	}
	for _, pattern := range []*regexp.Regexp{fatalLine, errorLine, unitLine} {
		for i, line := range slices.Backward(lines) {
			if pattern.MatchString(line) {
				return joinMultilineValue(line, lines[i+1:])
			}
		}
	}
	return lines[len(lines)-1]
}

// joinMultilineValue returns a log message as one line. klog writes a value of several lines as key=< at the end of the
// first line, and closes it with a line that starts with ">". If first opens no such value, or none of the following lines
// closes it, first is returned as it is.
func joinMultilineValue(first string, following []string) string {
	if !strings.HasSuffix(first, "=<") {
		return first
	}
	parts := []string{first}
	for _, line := range following {
		line = strings.TrimSpace(line)
		parts = append(parts, line)
		if strings.HasPrefix(line, ">") {
			return strings.Join(parts, " ")
		}
	}
	return first
}

// splitUnits splits a list of unit names as systemctl show prints it, and unquotes the names that contain a backslash.
func splitUnits(list string) []string {
	return strings.Fields(strings.NewReplacer(`"`, "", `\\`, `\`).Replace(list))
}

// microseconds parses a monotonic timestamp of systemctl show. The result is zero if systemd does not report the timestamp.
func microseconds(value string) time.Duration {
	d, _ := time.ParseDuration(value + "us")
	return d
}

// unitProperties asks systemctl for a comma-separated list of a unit's properties, and returns their values by name.
// Those that this systemd does not have are empty. If unit is "", it asks for the properties of systemd itself.
func unitProperties(ctx context.Context, unit, properties string) (map[string]string, error) {
	args := []string{"show", "--property=" + properties}
	if unit != "" {
		if !launch.IsPlainUnitName(unit) { // systemd itself can name such a unit as a dependency, for example -.mount
			return nil, fmt.Errorf("ckpt cannot ask systemctl about the unit %q, because its name would be read as an option or a pattern", unit)
		}
		args = append(args, unit)
	}
	out, err := runCommand(ctx, queryTimeout, "systemctl", args...)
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
	cmd.Stderr = &stderr
	cmd.WaitDelay = time.Second // otherwise a child process that keeps the output open could block ckpt beyond the limit
	detachFromTerminal(cmd)
	out, err := cmd.Output()
	if err == nil {
		return string(out), nil
	}
	if ctx.Err() != nil {
		err = ctx.Err() // says more than "signal: killed"
	}
	err = fmt.Errorf("%s: %w", strings.Join(cmd.Args, " "), err)
	if message := strings.TrimSpace(stderr.String()); message != "" {
		err = fmt.Errorf("%w: %s", err, message)
	}
	return "", err
}
