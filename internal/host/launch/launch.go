// Package launch finds out how a node starts its kubelet: which service, which binary, and
// with which arguments.
//
// The general rules cover systemd units, OpenRC scripts, wrappers around the kubelet, and the running process. A program that starts
// or embeds a kubelet, such as k3s, has an entry in the table launchers. Other differences between distributions are in the table
// distributions.
//
// # Guarantees
//
//   - The result describes the next start. Where that cannot be worked out, it has a gap.
//   - Nothing of the node is executed, and all I/O goes through [Host].
//
// # Limits
//
//   - Of what runs before the kubelet, only swapoff and the deletion of state files are
//     taken into account. A generated configuration counts as it was last written.
package launch

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/shell"
	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// Host gives read access to the files of a node, or of a copy of one.
type Host interface {
	systemd.Files
	// Exists reports whether there is a file, directory or link at path.
	Exists(path string) bool
	// LocalPath returns where a path of the node is for this process, with links resolved, or "" if it cannot be resolved.
	LocalPath(path string) string
	// Script returns the text of a file that starts with "#!", or "" for any other file.
	Script(path string) (string, error)
	// Version returns the Kubernetes version in a binary, as [ScanVersion] finds it.
	Version(path string) (string, error)
	// Listening returns since when a kubelet has been listening in its directory dir, or the zero time if none listens there.
	Listening(dir string) time.Time
}

// ErrPastLimit matches an error of a Host for a file that is past one of ckpt's own limits.
var ErrPastLimit = errors.New("past a limit")

// Result is how a node launches its kubelet.
type Result struct {
	node.Layout
	// Version is the kubelet's version, such as v1.33.2, and Binary is the file in which it was found. Either is "" if unknown.
	Binary, Version string
	// Guessed is set if Binary was found at a usual path on a running node, and nothing confirms that the node uses it.
	Guessed bool
	// Hostname is the node's name, unless a flag overrides it.
	Hostname string
	// RunsSwapoff is set if a hook or a wrapper of the service runs swapoff. Archives do not store it.
	RunsSwapoff bool
	// Gaps lists what could not be worked out. Each gap has the part Config or Release.
	Gaps gap.List
}

// MissingError is the error of a gap if a file that the kubelet's unit cannot start without does not exist.
type MissingError struct {
	error
	File string
}

// word is an argument and the file in which it is written.
type word = systemd.Word

// launch builds the Result for one way in which the node may start a kubelet, such as one systemd service. What it
// cannot work out, it records as a gap: missing evidence, with the reason.
type launch struct {
	Result
	host Host
	// partialCopy is set for a copy without /proc, where a missing file may have been left out.
	partialCopy bool
	// stoppedService is the service whose kubelet the caller has just stopped, or "".
	stoppedService string

	env                map[string]word // the systemd service's environment variables
	workDir            string          // the directory against which relative paths are resolved; "" is "/"
	startsKubelet      bool            // the service is known to start a kubelet
	byScript           bool            // the service starts its kubelet through a shell script
	mayStartAnyKubelet bool            // the service's main command is not understood, so its kubelet binary is unknown
	unwrapSteps        int             // how many wrappers and scripts unwrapCommand has looked through; see maxSteps
	freeSteps          int             // how many short scripts have not counted as a step; see maxFreeSteps
	flaglessHook       string          // the setting, such as ExecStartPre, that is being followed, if it cannot change the flags
	sourced            []string        // files that scripts have sourced
	versionErr         error           // why Version is empty
	// binaryWithoutVersion is the kubelet's binary if it has no version, as in a developer's build.
	binaryWithoutVersion string
}

// Find works out how the node launches its kubelet: the binary, its version and its arguments at the next start. The best
// evidence is a service that starts the kubelet, and the next best is a running kubelet process. If the node has neither,
// Find presumes that kubeadm has set it up. What cannot be worked out is listed in the result's Gaps.
//
// hostname is the kernel's name for the node. If it is "", Find reads the name from the node's files. stoppedService is the service
// whose kubelet the caller has just stopped, or "". It is preferred like a running service.
func Find(h Host, hostname, stoppedService string) Result {
	base := launch{host: h, partialCopy: !h.Exists("/proc/self"), stoppedService: stoppedService}
	base.Hostname = cmp.Or(hostname, readHostname(h))
	running := findKubeletProcesses(h)
	l, kubeletProcess := base.chooseService(running)
	l.applyDistribution()
	if foundService := l.Origin != node.Presumed; !foundService {
		if kubeletProcess != nil {
			l.fromProcess(kubeletProcess)
		} else {
			l.presumeKubeadm()
		}
	}
	// The service may start the kubelet in a way that ckpt does not understand. The arguments of the running kubelet then
	// still show where the state files are.
	if kubeletProcess != nil && !l.startsKubelet {
		l.setArgs(kubeletProcess.kubeletArgs())
	}
	l.Dir = StateDir(l.Args.Strings())
	l.findVersion(kubeletProcess)
	l.compareWithProcess(kubeletProcess)
	if l.mayShareService() {
		l.Service, l.ManualStop = "", manualStop
	}

	// These paths come from units and scripts, and may contain a secret. They are masked before anything can print them.
	l.Dir = l.printablePath(l.Dir)
	for i, file := range l.Omitted {
		if path.IsAbs(file) { // the other entries are descriptions, such as "a drop-in of kubelet.service"
			l.Omitted[i] = l.printablePath(file)
		}
	}
	return l.Result
}

// addGap records that the kubelet's command line is not known because of err. file is the file concerned, or "". If its
// path may contain a secret, that is masked both in the gap's path and in the text of err.
func (l *launch) addGap(file string, err error) {
	if shown := l.printablePath(file); shown != file {
		file, err = shown, errors.New(strings.ReplaceAll(err.Error(), file, shown))
	}
	l.Gaps = append(l.Gaps, gap.Gap{Part: gap.Config, Path: file, Err: err})
}

// addNotUnderstoodGap records that the kubelet's command line is not known because ckpt does not understand how it
// comes about. More files or permissions would not help, so the gap advises --kubelet-flags. file is the file
// concerned, or "".
func (l *launch) addNotUnderstoodGap(file string, err error) {
	l.Gaps = append(l.Gaps, gap.Gap{Part: gap.Config, Path: file, Err: err, Next: giveFlags})
}

const giveFlags = "give the kubelet's flags with --kubelet-flags"

// addLimitGap records that ckpt has not followed all that the service runs, because file is past the limit that err names. The
// part that was left out may change the kubelet's flags, or delete a state file. It adds nothing to an earlier gap.
//
// In a hook that cannot change the flags, it records a possible deletion instead.
func (l *launch) addLimitGap(file string, err error) {
	if l.flaglessHook != "" {
		l.Deleted = collections.AppendUnique(l.Deleted, node.Deletion{Name: node.AnyStateFile, When: node.Maybe, By: l.flaglessHook, File: file})
		return
	}
	if !l.Gaps.Has(gap.Config) {
		file = l.printablePath(file)
		l.addNotUnderstoodGap(file, &systemd.Error{File: file, Err: err})
	}
}

// readScript returns the text of a file that starts with "#!", or "" for any other file. It adds a gap if the script is past a limit.
func (l *launch) readScript(file string) string {
	text, err := l.host.Script(file)
	if errors.Is(err, ErrPastLimit) {
		l.addLimitGap(file, err)
	}
	return text
}

// readProgram returns the text of a file that a shell or an interpreter is told to run, and whether the file could be read. It adds a
// gap if the file is past a limit.
func (l *launch) readProgram(file string) (text string, ok bool) {
	blob, err := l.host.Read(file)
	if errors.Is(err, ErrPastLimit) {
		l.addLimitGap(file, err)
	}
	return string(blob), err == nil
}

// readRequired returns the text of a file that the command line depends on. If it cannot be read, it adds a gap and
// returns "".
func (l *launch) readRequired(file string) string {
	blob, err := l.host.Read(file)
	if err != nil {
		l.addGap(file, &systemd.Error{File: file, Err: err})
	}
	return string(blob)
}

// readOptional returns the text of a file that need not exist, or "" if it is missing. If the file exists but cannot be
// read, the kubelet's flags are not known, and readOptional records that as a gap.
//
// If ckpt reads a partial copy of a node, a missing file may still exist on the node itself. Such a file is listed in
// l.Omitted, so that the answer can say that it was not checked.
func (l *launch) readOptional(file string) string {
	_, err := l.host.Read(file)
	isAbsent := errors.Is(err, systemd.ErrMissing) && !l.host.Exists(file) // a dangling link is not absent, but unreadable
	if !isAbsent {
		return l.readRequired(file)
	}
	if l.partialCopy {
		l.Omitted = append(l.Omitted, file)
	}
	return ""
}

// setArgs sets the kubelet's arguments, and makes the paths of --config and --config-dir absolute. At the first word
// whose value is unknown, it adds a gap and drops the rest.
func (l *launch) setArgs(words []word) {
	l.Args = nil
	for _, w := range words {
		if strings.Contains(w.Text, shell.Unknown) {
			l.addNotUnderstoodGap(w.File, fmt.Errorf("ckpt cannot work out the kubelet's arguments in %s", w.File))
			break
		}
		l.Args = append(l.Args, node.Arg(w))
	}
	for _, f := range config.SplitFlags(l.Args.Strings()) {
		namesConfig := f.Name == "config" || f.Name == "config-dir"
		isRelative := f.Value != "" && !path.IsAbs(f.Value)
		if namesConfig && isRelative {
			arg := &l.Args[f.End-1] // the flag's last word ends with the value, in both --config=FILE and --config FILE
			arg.Text = strings.TrimSuffix(arg.Text, f.Value) + l.absolutePath(f.Value)
		}
	}
}

// absolutePath resolves a path against the service's working directory.
func (l *launch) absolutePath(file string) string {
	if path.IsAbs(file) {
		return path.Clean(file)
	}
	return path.Join("/", l.workDir, file)
}

// printablePath returns a path from a unit or a script in a form that is safe to print. If no such file exists, the
// parts that do not look like a path are masked: after a misplaced quote, they may be a secret.
func (l *launch) printablePath(file string) string {
	if l.host.Exists(file) {
		return file
	}
	return secret.Path(file)
}

// configuredPath returns the value of a setting as an absolute path that is safe to print.
func (l *launch) configuredPath(value string) string { return l.printablePath(l.absolutePath(value)) }

// kubeletFlag returns the value of one of the kubelet's flags.
func (l *launch) kubeletFlag(name string) string { return flagValue(l.Args.Strings(), name) }

// StateDir returns the directory in which a kubelet with these arguments keeps its state.
func StateDir(args []string) string { return cmp.Or(flagValue(args, "root-dir"), node.StateDir) }

// flagValue returns the last value of the named flag in a kubelet's arguments; "" if it is not there.
func flagValue(args []string, name string) string {
	value, _ := config.LastValue(args, name)
	return value
}

// errNoService is the gap for a node that should have a service for its kubelet, but on which none was found.
var errNoService = errors.New("no service that starts a kubelet was found")

// presumeKubeadm is the fallback for a node on which neither a kubelet's service nor its process was found. It takes the
// kubelet's arguments from the environment files that kubeadm's unit would read.
//
// Some copies of a node are not expected to contain units, and then the missing service is no fault. But a running system, or
// a copy of its system directories, should have a service if it has a kubelet directory. In that case something unknown starts
// the kubelet, and presumeKubeadm adds a gap, which marks the kubelet's flags as unknown.
func (l *launch) presumeKubeadm() {
	var args []word
	hasEnvFile := false
	for _, file := range []string{node.KubeadmFlags, "/etc/default/kubelet", "/etc/sysconfig/kubelet"} {
		if !l.host.Exists(file) {
			continue
		}
		hasEnvFile = true
		vars, err := systemd.ParseEnvFile(l.readRequired(file))
		if err != nil {
			l.addGap(file, &systemd.Error{File: file, Err: err})
		}
		flags := word{Text: vars["KUBELET_KUBEADM_ARGS"] + " " + vars["KUBELET_EXTRA_ARGS"], File: file}
		args = append(args, flags.Fields()...)
	}
	l.setArgs(args)
	if hasEnvFile { // the unit that reads these files was not found, and may set more flags
		l.Omitted = append(l.Omitted, kubeletService)
	}
	// An sos report and a copy of the kubelet's directory alone are not expected to have units.
	isSOSReport := l.host.Exists("/sos_commands")
	isCopiedSystem := hasEnvFile && !isSOSReport && (l.host.Exists("/etc") || l.host.Exists("/usr"))
	isRunningSystem := l.host.Exists("/proc/1")
	expectsUnit := isRunningSystem || isCopiedSystem
	if expectsUnit && l.host.Exists(node.StateDir) {
		l.addNotUnderstoodGap("", errNoService)
	}
}

// readHostname returns the name in /etc/hostname, or else the kernel's; "" if neither can be read.
func readHostname(h Host) string {
	// /etc/hostname comes first: if ckpt runs in a container, even the node's /proc/sys shows the container's name.
	for _, file := range []string{"/etc/hostname", "/proc/sys/kernel/hostname"} {
		blob, _ := h.Read(file)
		for line := range strings.Lines(string(blob)) {
			line = strings.TrimSpace(line)
			if line != "" && line[0] != '#' {
				const maxHostname = 255
				return line[:min(len(line), maxHostname)]
			}
		}
	}
	return ""
}

// notUnderstoodError returns the error for a file that runs a program which ckpt cannot follow to a kubelet. The
// program's name is masked if it could be a secret.
func notUnderstoodError(file, program string) error {
	switch {
	case strings.Contains(program, shell.Unknown):
		program = "a variable"
	case path.IsAbs(program):
		program = secret.Path(program)
	case !secret.IsName(program):
		program = secret.Hidden
	}
	return fmt.Errorf("%s runs %s, and ckpt cannot work out how that starts a kubelet", file, program)
}
