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
	l.Gaps = slices.Clip(l.Gaps) // each candidate is a copy of l, and must not append to a shared array
	candidates := l.systemdServices(units, running, mayLaunch.MatchString)
	if len(candidates) == 0 && l.host.Exists(node.StateDir) { // the service has an unusual name, so try all that are enabled
		candidates = l.systemdServices(units, running, units.Enabled)
	}
	if len(candidates) == 0 {
		candidates = l.openRCServices()
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(b.rank, a.rank) })
	best := &l
	if len(candidates) > 0 {
		best = candidates[0].launch
	}
	if len(candidates) > 1 && candidates[0].rank == candidates[1].rank {
		best.addNotUnderstoodGap("", fmt.Errorf("both %s and %s start a kubelet", candidates[0].name, candidates[1].name))
		best.ManualStop = fmt.Sprintf("stop %s and %s", candidates[0].name, candidates[1].name)
	}
	if len(running) == 0 {
		return best, nil
	}
	for i := range running {
		if running[i].service == best.Service {
			return best, &running[i]
		}
	}
	return best, &running[0]
}

// systemdServices returns the systemd services that may start the kubelet, each with a rank for its state: active, enabled,
// installed or masked. wanted selects, by name, the services that are worth examining.
//
// A service in which one of the running kubelet processes runs is always included. Any other is included only if it starts a
// kubelet, or if its name says that it should.
func (l launch) systemdServices(units *systemd.Units, running []process, wanted func(name string) bool) (all []candidate) {
	for _, name := range servicesToExamine(units, running, wanted) {
		c := candidate{launch: l.fromUnit(units.Load(name)), name: name, rank: installed}
		isKubeletService := c.startsKubelet || mustLaunch.MatchString(name)
		hasKubeletProcess := slices.ContainsFunc(running, func(p process) bool { return p.service == name })
		switch {
		case hasKubeletProcess:
			c.rank = active
			if !isKubeletService { // the kubelet merely runs inside a service such as sshd, which ckpt must not stop
				c.Service, c.ManualStop = "", manualStop
			}
		case !isKubeletService:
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

// servicesToExamine returns the names of the systemd services in which to look for the kubelet. They are the first maxServices
// that wanted accepts, kubelet.service if it is enabled, and the service of each running kubelet process.
func servicesToExamine(units *systemd.Units, running []process, wanted func(name string) bool) []string {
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
	return names
}

var standardTool = regexp.MustCompile(`^(/usr)?/s?bin/[^/.]+$`)

const manualStop = "stop the kubelet and whatever restarts it, but not the container runtime"

// fromUnit returns a copy of l that describes a systemd service: the kubelet that its ExecStart leads to, the state
// files that its hooks delete, and a gap for each part that is missing or not understood.
func (l launch) fromUnit(service *systemd.Service) *launch {
	l.Origin = node.FromService
	l.Service, l.Mask = service.Name, service.Mask
	l.env, l.workDir = service.Env, service.WorkingDirectory
	for name, err := range service.Uncertain {
		l.env[name] = word{Text: shell.Unknown, File: err.File}
	}
	for _, err := range service.Errors {
		l.addGap(err.File, err)
	}
	switch {
	case service.File == "" && service.Mask != "":
		l.addGap(service.Mask, fmt.Errorf("%s is masked by %s", service.Name, service.Mask))
	case service.File == "":
		l.addGap("", fmt.Errorf("the unit file of %s is missing", service.Name))
	case len(service.Start) != 1 && len(service.Errors) == 0:
		l.addGap(service.File, fmt.Errorf("%s has %d ExecStart commands, and systemd needs exactly one", service.Name, len(service.Start)))
	}
	if len(service.Start) == 0 {
		return &l
	}
	start := service.Start[len(service.Start)-1]
	l.followMainCommand(l.unitCommand(start))
	l.checkEnvFiles(service, start)
	l.checkMissingDropIn(service, start)
	for _, hook := range service.Hooks {
		l.examineHook(hook, start)
	}
	return &l
}

// examineHook looks at a command that systemd runs when it restarts the kubelet, such as an ExecStartPre; start is the
// service's ExecStart. It records the state files that the hook deletes. It adds a gap if the hook may set the variables that
// start uses and no file defines.
func (l *launch) examineHook(hook, start systemd.Command) {
	commands := l.unwrapCommand(l.unitCommand(hook))
	l.findDeletions(commands)
	// A copy of a node normally lacks the standard tools. Any other missing program may be a script that deletes state files.
	isCustomProgram := path.IsAbs(hook.Program) && !standardTool.MatchString(hook.Program)
	if l.partialCopy && isCustomProgram && !l.host.Exists(hook.Program) {
		l.Omitted = append(l.Omitted, hook.Program)
	}
	if len(start.Unset) > 0 && slices.ContainsFunc(commands, setsManagerEnvironment) {
		l.addNotUnderstoodGap(hook.File, fmt.Errorf("%s in %s sets variables at each start", hook.Setting, hook.File))
	}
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

// checkEnvFiles judges the environment files that the service names but the node lacks; start is the service's ExecStart. If
// such a file is certainly or likely needed, it adds a gap, which marks the kubelet's flags as unknown. If the file only might be
// needed, it lists it in l.Omitted, among the files that a copy of the node may have left out.
//
// Most nodes lack some optional file, such as /etc/default/kubelet. Such a file might be needed only if ckpt reads a partial
// copy of a node, and start uses variables that no file sets. kubeadm's file of flags is an exception, because kubeadm always
// writes it. Although the unit marks it as optional, it is likely needed in a partial copy, and might be needed elsewhere.
func (l *launch) checkEnvFiles(service *systemd.Service, start systemd.Command) {
	usesUnsetVariables := len(start.Unset) > 0
	for _, file := range service.Absent {
		isKubeadmFlags := file.Path == node.KubeadmFlags
		isNeeded := !file.Optional || (isKubeadmFlags && l.partialCopy)
		mayBeNeeded := isKubeadmFlags || (l.partialCopy && usesUnsetVariables)
		if isNeeded {
			l.addGap(file.Path, fmt.Errorf("%s is missing, and %s reads variables from it", file.Path, service.Name))
		} else if mayBeNeeded {
			l.Omitted = append(l.Omitted, file.Path)
		}
	}
}

// checkMissingDropIn looks for signs that a systemd drop-in with the kubelet's flags is missing; start is the service's
// ExecStart. If that is likely, it adds a gap, which marks the kubelet's flags as unknown. If it is only possible, it lists the
// drop-in in l.Omitted, among the files that a copy of the node may have left out.
func (l *launch) checkMissingDropIn(service *systemd.Service, start systemd.Command) {
	isPlainKubelet := l.startsKubelet && l.Distribution == ""
	if !isPlainKubelet || l.kubeletFlag("config") != "" { // kubeadm's drop-in is what passes --config
		return
	}
	usesUnsetVariables := len(start.Unset) > 0
	// kubeadm's unit gives the kubelet no flags if its drop-in is missing. Any one further sign makes that the likely reason.
	hasNoFlags := len(l.Args) == 0
	if hasNoFlags && (usesUnsetVariables || l.partialCopy || configMentionsPolicy(l.host)) {
		err := fmt.Errorf("%s gives the kubelet no flags, so a drop-in or an environment file is likely missing", service.Name)
		l.addGap(start.File, err)
		return
	}
	otherFileMaySetThem := len(l.Omitted) > 0
	if l.partialCopy && usesUnsetVariables && !otherFileMaySetThem {
		l.Omitted = append(l.Omitted, "a drop-in of "+service.Name)
	}
}

// configMentionsPolicy reports whether the kubelet configuration file that kubeadm writes mentions a setting such as
// cpuManagerPolicy. A kubelet without --config would ignore that file, so such a setting suggests that the flag is missing
// by mistake.
func configMentionsPolicy(h Host) bool {
	blob, _ := h.Read(node.ConfigFile)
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
	scriptFile, settingsFile := "/etc/init.d/"+name, "/etc/conf.d/"+name
	l.Origin, l.ManualStop = node.FromService, manualStop
	script := l.readRequired(scriptFile)
	if interpreterOf(script) != "openrc-run" || customStartFunction.MatchString(script) {
		l.addNotUnderstoodGap(scriptFile, fmt.Errorf("ckpt cannot work out how %s starts a kubelet", scriptFile))
		return &l
	}
	l.ManualStop = "stop the service " + name + " with rc-service"
	openRCVariables := map[string]word{"RC_SVCNAME": {Text: name}, "SVCNAME": {Text: name}}
	sh := shell.New(openRCVariables, nil, l.readSourcedFile)
	sh.Run(l.readOptional(settingsFile), settingsFile)
	sh.Run(script, scriptFile)
	l.workDir = sh.Var("directory").Text
	beforeKubelet := sh.Commands
	// OpenRC evaluates the command and its arguments once more, as one line. That must add exactly one command.
	args := sh.Var("command_args")
	sh.Run(`"$command" `+strings.ReplaceAll(args.Text, "\n", " "), cmp.Or(args.File, scriptFile))
	added := sh.Commands[len(beforeKubelet):]
	if len(added) != 1 {
		l.addNotUnderstoodGap(scriptFile, fmt.Errorf("ckpt cannot work out command_args in %s", scriptFile))
		return &l
	}
	l.followMainCommand(command{argv: added[0].Argv, env: sh.Vars()})
	// The rest of the script may delete state files.
	const setting = "the init script"
	commands := skippedCommands(sh, setting)
	for _, c := range beforeKubelet {
		commands = append(commands, command{argv: c.Argv, conditional: c.Conditional, scripted: true, setting: setting})
	}
	l.findDeletions(commands)
	return &l
}
