package launch

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/shell"
	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

const kubeletService = "kubelet.service"

var (
	// mayLaunch matches the names of the services that are examined first. Such a service is a candidate if it starts a kubelet.
	mayLaunch = lazyregexp.New(`kube|k3s|rke2|k0s`)
	// mustLaunch matches the names of services that are candidates even if ckpt cannot see how they start a kubelet.
	mustLaunch = lazyregexp.New(`^(kubelet|k3s|k3s-agent|rke2-(agent|server)|k0sworker|snap\.kubelet\.daemon)(\.service)?$`)
	// plainUnitName has the characters that systemd allows in the name of a unit, but no dash at the start.
	plainUnitName = lazyregexp.New(`^[\w\\][-\w.:@\\]*$`)
)

// IsPlainUnitName reports whether name is safe to pass to systemctl. systemctl can read other names as options, patterns or paths.
func IsPlainUnitName(name string) bool { return plainUnitName().MatchString(name) }

// maxServices limits how many services are examined, and also how many kubelet processes.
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

// chooseService finds the service that starts the kubelet, and returns a copy of l that describes it. If there is no such
// service, the result's Origin stays node.Presumed.
//
// A node may have several candidates, for example a leftover kubelet.service next to k3s.service. A running service is
// preferred, and then an enabled one. If the best two rank the same, chooseService adds a gap, which marks the kubelet's flags
// as unknown.
//
// The second result is the running kubelet process that goes with the service; see processOf.
func (l launch) chooseService(running []process) (*launch, *process) {
	units := systemd.Index(l.host, l.Hostname)
	for _, err := range units.Errors {
		l.addGap(err.File, err)
	}
	l.Gaps = slices.Clip(l.Gaps) // each candidate is a copy of l, and must not append to a shared array
	wanted := mayLaunch().MatchString
	candidates := l.systemdServices(units, running, wanted)
	if len(candidates) == 0 && l.host.Exists(node.StateDir) {
		// The directory suggests that the node has a kubelet. Its service may have an unusual name, so try all enabled services.
		wanted = units.Enabled
		candidates = l.systemdServices(units, running, wanted)
	}
	if len(candidates) == 0 {
		candidates = l.openRCServices()
	}
	if len(candidates) == 0 {
		return &l, processOf(l.Service, running)
	}
	highestRankFirst := func(a, b candidate) int { return cmp.Compare(b.rank, a.rank) }
	slices.SortStableFunc(candidates, highestRankFirst)
	best := candidates[0].launch
	if len(candidates) > 1 && candidates[0].rank == candidates[1].rank {
		best.addNotUnderstoodGap("", fmt.Errorf("both %s and %s start a kubelet", candidates[0].name, candidates[1].name))
		best.ManualStop = fmt.Sprintf("stop %s and %s", candidates[0].name, candidates[1].name)
	}
	// A service that was not examined could have the same rank or a higher one, unless the best one runs the kubelet.
	if candidates[0].rank != active && len(servicesNamed(units, wanted)) > maxServices {
		best.addNotUnderstoodGap("", fmt.Errorf("more than %d services may start a kubelet, which is ckpt's limit", maxServices))
	}
	return best, processOf(best.Service, running)
}

// processOf returns the kubelet process that runs in the named service. If none of the running kubelets is in that service, it
// returns the first of them. It returns nil if no kubelet runs.
func processOf(service string, running []process) *process {
	if len(running) == 0 {
		return nil
	}
	for i := range running {
		if running[i].service == service {
			return &running[i]
		}
	}
	return &running[0]
}

// systemdServices returns the systemd services that may start the kubelet, each with a rank for its state: active, enabled,
// installed or masked. wanted selects, by name, the services that are worth examining.
//
// A service in which one of the running kubelet processes runs is always included. Any other is included only if it starts a
// kubelet, or if its name says that it should.
func (l launch) systemdServices(units *systemd.Units, running []process, wanted func(name string) bool) (all []candidate) {
	for _, name := range servicesToExamine(units, running, wanted) {
		c := candidate{launch: l.fromUnit(units.Load(name)), name: name, rank: installed}
		isKubeletService := c.startsKubelet || mustLaunch().MatchString(name)
		hasKubeletProcess := slices.ContainsFunc(running, func(p process) bool { return p.service == name })
		if !isKubeletService {
			if !hasKubeletProcess {
				continue
			}
			// The kubelet merely runs inside a service such as sshd, which ckpt must not stop.
			c.Service, c.ManualStop = "", manualStop
		}
		switch {
		case hasKubeletProcess, name == l.stoppedService:
			c.rank = active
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
	names := servicesNamed(units, wanted)
	names = names[:min(len(names), maxServices)]
	if !slices.Contains(names, kubeletService) && units.Enabled(kubeletService) {
		names = append(names, kubeletService)
	}
	for _, p := range running {
		if IsPlainUnitName(p.service) {
			names = collections.AppendUnique(names, p.service)
		}
	}
	return names
}

// servicesNamed returns the names of the systemd services that wanted accepts. It leaves out a name that is not plain.
func servicesNamed(units *systemd.Units, wanted func(name string) bool) []string {
	return slices.DeleteFunc(units.Services(), func(name string) bool { return !wanted(name) || !IsPlainUnitName(name) })
}

// standardTool matches the path of a program in /bin, /sbin, /usr/bin or /usr/sbin whose name has no dot, so not cleanup.sh.
var standardTool = lazyregexp.New(`^(/usr)?/s?bin/[^/.]+$`)

// manualStop is the default for Layout.ManualStop: what to tell the operator if ckpt cannot stop the kubelet itself.
const manualStop = "stop the kubelet and whatever restarts it, but not the container runtime"

// mayShareService reports whether k0s or RKE2 runs in a service that is not its own, such as rc-local.service. Stopping that service
// would also stop whatever else its script has started.
func (l *launch) mayShareService() bool {
	program := strings.ToLower(l.Distribution)
	return l.byScript && supervisesKubelet().MatchString(program) && l.Service != "" && !strings.Contains(l.Service, program)
}

// fromUnit returns a copy of l that describes a systemd service: the kubelet that its ExecStart leads to, the state
// files that its hooks delete, and a gap for each part that is missing or not understood.
func (l launch) fromUnit(service *systemd.Service) *launch {
	l.Origin = node.FromService
	l.Service, l.Mask = service.Name, service.Mask
	l.env, l.workDir = service.Env, service.WorkingDirectory
	for name, err := range service.Uncertain { // variables whose value ckpt could not work out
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
	case len(service.Start) != 1 && len(service.Errors) == 0: // after an error, ckpt may have miscounted, and there is a gap already
		l.addGap(service.File, fmt.Errorf("%s has %d ExecStart commands, and systemd needs exactly one", service.Name, len(service.Start)))
	}
	if len(service.Start) == 0 {
		return &l
	}
	// Several ExecStart commands are a fault, which is recorded above. The last one still gives a hint where the state files are.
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
// service's ExecStart. It records in l.Deleted the state files that the hook deletes.
//
// A hook can also supply the kubelet's flags, with "systemctl set-environment". If the hook runs that command and start uses a
// variable that no file sets, the flags cannot be known, and examineHook adds a gap.
func (l *launch) examineHook(hook, start systemd.Command) {
	usesUnsetVariables := len(start.Unset) > 0
	if !usesUnsetVariables {
		l.flaglessHook = hook.Setting
	}
	first := l.unitCommand(hook)
	first.inHook = true
	commands := l.unwrapCommand(first)
	l.noteEffects(commands)
	l.flaglessHook = ""
	// A copy of a node normally lacks the standard tools. Any other missing program may be a script that deletes state files.
	isCustomProgram := path.IsAbs(hook.Program) && !standardTool().MatchString(hook.Program)
	if l.partialCopy && isCustomProgram && !l.host.Exists(hook.Program) {
		l.Omitted = append(l.Omitted, hook.Program)
	}
	setsHiddenVariables := func(c command) bool { return c.baseName() == "systemctl" && c.hasArg("set-environment") }
	if usesUnsetVariables && slices.ContainsFunc(commands, setsHiddenVariables) {
		l.addNotUnderstoodGap(hook.File, fmt.Errorf("%s in %s sets variables at each start", hook.Setting, hook.File))
	}
}

// unitCommand converts a unit's Exec command to a command with the service's environment.
func (l *launch) unitCommand(c systemd.Command) command {
	return command{argv: append([]word{{Text: c.Program, File: c.File}}, c.Args...), env: l.env, setting: c.Setting}
}

// checkEnvFiles decides, for each environment file that the service names but the node lacks, whether the kubelet's flags are
// still known. start is the service's ExecStart.
//
// Most nodes lack some optional file, such as /etc/default/kubelet, and that is normally ignored. A missing file that is needed
// adds a gap, which marks the flags as unknown. A file that only may be needed is listed in l.Omitted, so that the answer can
// say that it was not checked.
func (l *launch) checkEnvFiles(service *systemd.Service, start systemd.Command) {
	usesUnsetVariables := len(start.Unset) > 0
	for _, file := range service.Absent {
		// kubeadm always writes its file of flags, although the unit marks it as optional. A copy without it has likely left it out.
		isKubeadmFlags := file.Path == node.KubeadmFlags
		likelyLeftOut := isKubeadmFlags && l.partialCopy
		// A copy may have left out any other file too. That matters only if start uses a variable that no file sets.
		maySetMissingVariables := l.partialCopy && usesUnsetVariables

		isNeeded := !file.Optional || likelyLeftOut
		mayBeNeeded := isKubeadmFlags || maySetMissingVariables
		if isNeeded {
			err := fmt.Errorf("%s is missing, and %s reads variables from it", file.Path, service.Name)
			l.addGap(file.Path, &MissingError{err, file.Path})
		} else if mayBeNeeded {
			l.Omitted = append(l.Omitted, file.Path)
		}
	}
}

// checkMissingDropIn looks for signs that a systemd drop-in with the kubelet's flags is missing; start is the service's
// ExecStart. With kubeadm, the unit itself runs the kubelet without flags, and the drop-in 10-kubeadm.conf adds them. Without
// that drop-in, ckpt would wrongly simulate a kubelet with default settings.
//
// If the drop-in is likely missing, checkMissingDropIn adds a gap, which marks the kubelet's flags as unknown. If that is only
// possible, it lists the drop-in in l.Omitted, so that the answer can say that it was not checked.
func (l *launch) checkMissingDropIn(service *systemd.Service, start systemd.Command) {
	isPlainKubelet := l.startsKubelet && l.Distribution == ""
	if !isPlainKubelet || l.kubeletFlag("config") != "" { // kubeadm's drop-in is what passes --config
		return
	}
	usesUnsetVariables := len(start.Unset) > 0
	// A kubelet may really be run without flags, so a second sign is required.
	hasNoFlags := len(l.Args) == 0
	if hasNoFlags && (usesUnsetVariables || l.partialCopy || configMentionsPolicy(l.host)) {
		err := fmt.Errorf("%s gives the kubelet no flags, so a drop-in or an environment file is likely missing", service.Name)
		l.addGap(start.File, err)
		return
	}
	// If another file is already listed as omitted, that file may be the one that sets the variables.
	if l.partialCopy && usesUnsetVariables && len(l.Omitted) == 0 {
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
//
// Only scripts whose names match mayLaunch are examined, and at most maxServices of them.
func (l launch) openRCServices() (all []candidate) {
	names, _ := l.host.Names("/etc/init.d")
	names = slices.DeleteFunc(names, func(name string) bool { return !mayLaunch().MatchString(name) })
	for _, name := range names[:min(len(names), maxServices)] {
		c := candidate{launch: l.fromOpenRC(name), name: name, rank: installed}
		if l.host.Exists("/etc/runlevels/default/" + name) {
			c.rank = enabled
		}
		if c.startsKubelet || mustLaunch().MatchString(name) {
			all = append(all, c)
		}
	}
	return all
}

var customStartFunction = lazyregexp.New(`(?m)^\s*start\s*\(\)`)

// fromOpenRC returns a copy of l that describes the OpenRC service with this name. An OpenRC service is a shell script that
// sets the variable "command" to its program, and "command_args" to the arguments. fromOpenRC evaluates the service's settings
// and that script, without running them, and takes the kubelet's command from the two variables.
//
// ckpt does not understand a script that has its own start function, or that is not for openrc-run. Such a script adds a gap,
// which marks the kubelet's flags as unknown.
func (l launch) fromOpenRC(name string) *launch {
	scriptFile, settingsFile := "/etc/init.d/"+name, "/etc/conf.d/"+name
	l.Origin, l.ManualStop = node.FromService, manualStop
	script := l.readRequired(scriptFile)
	if interpreterOf(script) != "openrc-run" || customStartFunction().MatchString(script) {
		l.addNotUnderstoodGap(scriptFile, fmt.Errorf("ckpt cannot work out how %s starts a kubelet", scriptFile))
		return &l
	}
	l.ManualStop = "stop the service " + name + " with rc-service"
	openRCVariables := map[string]word{"RC_SVCNAME": {Text: name}, "SVCNAME": {Text: name}}
	sh := shell.New(openRCVariables, nil, l.readSourcedFile)
	sh.Run(l.readOptional(settingsFile), settingsFile)
	sh.Run(script, scriptFile)
	l.workDir = sh.Var("directory").Text
	scriptCommands := sh.Commands // those of the two files; the next Run appends the kubelet's command
	// OpenRC passes the command and its arguments through the shell once more, as one line, which splits them and removes
	// quotes. The same is done here. If the line turns into several commands, or none, it is not understood.
	args := sh.Var("command_args")
	sh.Run(`"$command" `+strings.ReplaceAll(args.Text, "\n", " "), cmp.Or(args.File, scriptFile))
	added := sh.Commands[len(scriptCommands):]
	if len(added) != 1 {
		l.addNotUnderstoodGap(scriptFile, fmt.Errorf("ckpt cannot work out command_args in %s", scriptFile))
		return &l
	}
	l.followMainCommand(command{argv: added[0].Argv, env: sh.Vars()})
	// The rest of the script may delete state files.
	const runBy = "the init script" // OpenRC has no setting such as ExecStartPre that a message could name
	commands := skippedCommands(sh, runBy)
	for _, c := range scriptCommands {
		commands = append(commands, command{argv: c.Argv, conditional: c.Conditional, scripted: true, setting: runBy})
	}
	l.noteEffects(commands)
	return &l
}
