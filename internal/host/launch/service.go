package launch

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/shell"
	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
)

const kubeletService = "kubelet.service"

var (
	// mayLaunch matches the names of the services that are examined first. Such a service is a candidate if it starts a kubelet.
	mayLaunch = regexp.MustCompile(`kube|k3s|rke2|k0s`)
	// mustLaunch matches the names of services that are candidates even if ckpt cannot see how they start a kubelet.
	mustLaunch = regexp.MustCompile(`^(kubelet|k3s|k3s-agent|rke2-(agent|server)|k0sworker|snap\.kubelet\.daemon)(\.service)?$`)
)

// maxServices limits how many services are examined.
const maxServices = 100

// rank says how likely a service is to be the one that starts the kubelet: masked, installed, enabled or active. A node
// may have leftover services of another installation.
type rank int

const (
	masked rank = iota
	installed
	enabled
	active
)

// candidate is a service that may be the one that starts the kubelet.
type candidate struct {
	*launch
	name string
	rank rank
}

// chooseService finds the service that starts the kubelet, and returns a copy of l that describes it. It prefers a running
// service, then an enabled one, and adds a gap if two services rank the same. If there is no service, the result's Origin
// stays node.Presumed.
//
// The second result is one of the running kubelet processes: the one in that service, or else the first. It is nil if none
// runs.
func (l launch) chooseService(running []process) (*launch, *process) {
	units := systemd.Index(l.host, l.Hostname)
	for _, err := range units.Errors {
		l.addGap(err.File, err)
	}
	l.Gaps = slices.Clip(l.Gaps) // each candidate appends to its own
	all := l.systemdServices(units, running, mayLaunch.MatchString)
	if len(all) == 0 && l.host.Exists(node.StateDir) { // the service has an unusual name, so try all that are enabled
		all = l.systemdServices(units, running, units.Enabled)
	}
	if len(all) == 0 {
		all = l.openRCServices()
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(b.rank, a.rank) })
	best := &l
	if len(all) > 0 {
		best = all[0].launch
	}
	if len(all) > 1 && all[0].rank == all[1].rank {
		best.addNotUnderstoodGap("", fmt.Errorf("both %s and %s start a kubelet", all[0].name, all[1].name))
		best.ManualStop = fmt.Sprintf("stop %s and %s", all[0].name, all[1].name)
	}
	if len(running) == 0 {
		return best, nil
	}
	own := slices.IndexFunc(running, func(p process) bool { return p.service == best.Service })
	return best, &running[max(own, 0)]
}

// systemdServices returns the systemd services that may start the kubelet, each with a rank for its state: active, enabled,
// installed or masked.
//
// A service in which one of the running kubelet processes runs is always included. Of the others, it examines those whose
// name wanted accepts, and kubelet.service if that is enabled. It includes them if they start a kubelet, or if their name
// says that they should.
func (l launch) systemdServices(units *systemd.Units, running []process, wanted func(name string) bool) (all []candidate) {
	names := slices.DeleteFunc(units.Services(), func(name string) bool { return !wanted(name) })
	names = names[:min(len(names), maxServices)]
	if !slices.Contains(names, kubeletService) && units.Enabled(kubeletService) {
		names = append(names, kubeletService)
	}
	for _, p := range running {
		if p.service != "" {
			names = collections.AppendUnique(names, p.service)
		}
	}
	for _, name := range names {
		c := candidate{launch: l.fromUnit(units.Load(name)), name: name, rank: installed}
		unrelated := !c.startsKubelet && !mustLaunch.MatchString(name)
		switch {
		case slices.ContainsFunc(running, func(p process) bool { return p.service == name }):
			c.rank = active
			if unrelated { // the kubelet merely runs inside it, as in sshd or the container runtime, so ckpt must not stop it
				c.Service, c.ManualStop = "", manualStop
			}
		case unrelated:
			continue
		case c.Mask != "":
			c.rank = masked
		case units.Enabled(name):
			c.rank = enabled
		}
		all = append(all, c)
	}
	return all
}

var standardTool = regexp.MustCompile(`^(/usr)?/s?bin/[^/.]+$`)

const manualStop = "stop the kubelet and whatever restarts it, but not the container runtime"

// fromUnit returns a copy of l that describes a systemd service: the kubelet that its ExecStart leads to, the state
// files that its hooks delete, and a gap for each part that is missing or not understood.
func (l launch) fromUnit(s *systemd.Service) *launch {
	l.Origin = node.FromService
	l.Service, l.Mask = s.Name, s.Mask
	l.env, l.workDir = s.Env, s.WorkingDirectory
	for name, err := range s.Uncertain {
		l.env[name] = word{Text: shell.Unknown, File: err.File}
	}
	for _, err := range s.Errors {
		l.addGap(err.File, err)
	}
	switch {
	case s.File == "" && s.Mask != "":
		l.addGap(s.Mask, fmt.Errorf("%s is masked by %s", s.Name, s.Mask))
	case s.File == "":
		l.addGap("", fmt.Errorf("the unit file of %s is missing", s.Name))
	case len(s.Start) != 1 && len(s.Errors) == 0:
		l.addGap(s.File, fmt.Errorf("%s has %d ExecStart commands, and systemd needs exactly one", s.Name, len(s.Start)))
	}
	if len(s.Start) == 0 {
		return &l
	}
	start := s.Start[len(s.Start)-1]
	l.followMainCommand(l.unitCommand(start))
	l.checkEnvFiles(s, start)
	for _, hook := range s.Hooks {
		commands := l.unwrapCommand(l.unitCommand(hook))
		l.findDeletions(commands)
		// A copy normally lacks the standard tools. Any other missing program may be a script that deletes state files.
		if l.partialCopy && path.IsAbs(hook.Program) && !standardTool.MatchString(hook.Program) && !l.host.Exists(hook.Program) {
			l.Omitted = append(l.Omitted, hook.Program)
		}
		if len(start.Unset) > 0 && slices.ContainsFunc(commands, setsManagerEnvironment) {
			l.addNotUnderstoodGap(hook.File, fmt.Errorf("%s in %s sets variables at each start", hook.Setting, hook.File))
		}
	}
	return &l
}

// setsManagerEnvironment reports whether c is "systemctl set-environment", which sets variables that no unit file
// shows.
func setsManagerEnvironment(c command) bool {
	return c.baseName() == "systemctl" && c.hasArg("set-environment")
}

// unitCommand converts a unit's Exec command to a command with the service's environment.
func (l *launch) unitCommand(c systemd.Command) command {
	return command{argv: append([]word{{Text: c.Program, File: c.File}}, c.Args...), env: l.env, setting: c.Setting}
}

// checkEnvFiles looks for signs that an environment file or a drop-in of the service s is missing; start is its ExecStart
// command. If the missing file is certainly or likely needed, it adds a gap. If the file only might be needed, it lists it
// in l.Omitted.
//
// Most nodes lack some optional file, such as /etc/default/kubelet, so that alone means nothing. But kubeadm always writes
// its file of flags, so its absence counts even though the unit marks it as optional.
func (l *launch) checkEnvFiles(s *systemd.Service, start systemd.Command) {
	usesUnsetVariables := len(start.Unset) > 0
	for _, f := range s.Absent {
		switch {
		case !f.Optional, f.Path == node.KubeadmFlags && l.partialCopy:
			l.addGap(f.Path, fmt.Errorf("%s is missing, and %s reads variables from it", f.Path, s.Name))
		case f.Path == node.KubeadmFlags, l.partialCopy && usesUnsetVariables:
			l.Omitted = append(l.Omitted, f.Path)
		}
	}
	switch {
	case !l.startsKubelet || l.Distribution != "" || l.kubeletFlag("config") != "": // nothing suggests a missing drop-in
	case len(l.Args) == 0 && (usesUnsetVariables || l.partialCopy || l.configMentionsPolicy()):
		// Such a kubelet joins no cluster. This is kubeadm's unit without its drop-in.
		l.addGap(start.File, fmt.Errorf("%s gives the kubelet no flags, so a drop-in or an environment file is likely missing", s.Name))
	case l.partialCopy && usesUnsetVariables && len(l.Omitted) == 0:
		l.Omitted = append(l.Omitted, "a drop-in of "+s.Name)
	}
}

// configMentionsPolicy reports whether kubeadm's configuration file mentions a manager's policy, which a kubelet without
// flags would ignore.
func (l *launch) configMentionsPolicy() bool {
	blob, _ := l.host.Read(node.ConfigFile)
	return strings.Contains(string(blob), "ManagerPolicy")
}

// openRCServices returns the OpenRC services in /etc/init.d that start a kubelet, or whose name says that they should. A
// service in the default runlevel gets the rank enabled, and any other the lower rank installed.
func (l launch) openRCServices() (all []candidate) {
	names, _ := l.host.Names("/etc/init.d")
	names = slices.DeleteFunc(names, func(name string) bool { return !mayLaunch.MatchString(name) })
	for _, name := range names[:min(len(names), maxServices)] {
		c := candidate{launch: l.fromOpenRC(name), name: name, rank: installed}
		if l.host.Exists("/etc/runlevels/default/" + name) {
			c.rank = enabled
		}
		if c.startsKubelet || mustLaunch.MatchString(name) {
			all = append(all, c)
		}
	}
	return all
}

var customStartFunction = regexp.MustCompile(`(?m)^\s*start\s*\(\)`)

// fromOpenRC returns a copy of l that describes an OpenRC service. It evaluates the service's settings and init script,
// and follows the variables command and command_args. A script with its own start function, or one that is not for
// openrc-run, is not understood and becomes a gap.
func (l launch) fromOpenRC(name string) *launch {
	file, settings := "/etc/init.d/"+name, "/etc/conf.d/"+name
	l.Origin, l.ManualStop = node.FromService, manualStop
	script := l.readRequired(file)
	if interpreterOf(script) != "openrc-run" || customStartFunction.MatchString(script) {
		l.addNotUnderstoodGap(file, fmt.Errorf("ckpt cannot work out how %s starts a kubelet", file))
		return &l
	}
	l.ManualStop = "stop the service " + name + " with rc-service"
	sh := shell.New(map[string]word{"RC_SVCNAME": {Text: name}, "SVCNAME": {Text: name}}, nil, l.readSourcedFile)
	sh.Run(l.readOptional(settings), settings)
	sh.Run(script, file)
	l.workDir = sh.Var("directory").Text
	hooks := len(sh.Commands) // the commands so far run before the kubelet
	args := sh.Var("command_args")
	// OpenRC evaluates the arguments once more, as one line.
	sh.Run(`"$command" `+strings.ReplaceAll(args.Text, "\n", " "), cmp.Or(args.File, file))
	if len(sh.Commands) != hooks+1 {
		l.addNotUnderstoodGap(file, fmt.Errorf("ckpt cannot work out command_args in %s", file))
		return &l
	}
	l.followMainCommand(command{argv: sh.Commands[hooks].Argv, env: sh.Vars()})
	const setting = "the init script"
	commands := skippedCommands(sh, setting)
	for _, c := range sh.Commands[:hooks] {
		commands = append(commands, command{argv: c.Argv, conditional: c.Conditional, scripted: true, setting: setting})
	}
	l.findDeletions(commands)
	return &l
}
