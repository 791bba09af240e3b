package launch

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// process is a running kubelet, or a running program that embeds one.
type process struct {
	dir     string // /proc/PID
	exe     string // the path of its binary, from /proc/PID/exe
	argv    []string
	service string // the systemd service that the process belongs to; empty if none
	// embedded is set if the kubelet runs inside another program, such as k3s. argv then has the arguments of that program.
	embedded bool
	// inContainer is set if the process has its own mounts or root directory, so that a path may mean another file than on the host.
	inContainer bool
}

var (
	// embedsKubelet matches the names of the processes that have a kubelet built in.
	embedsKubelet = lazyregexp.New(`^(k3s-(server|agent)|kubelite|microshift)$`)
	// supervisesKubelet matches the names of the processes that run a kubelet as their child, and restart it.
	supervisesKubelet = lazyregexp.New(`^(k0s|rke2)$`)
	// cgroupService finds the systemd service of a process in /proc/PID/cgroup. Its only group is the name of that service.
	cgroupService = lazyregexp.New(`(?m)^\d+:(?:name=systemd)?:(?:/[^/\n]+\.slice)*/([^/\n]+\.service)$`)
)

// findKubeletProcesses returns up to maxServices processes that are named like a kubelet, or like a program that embeds
// one. It leaves out the kubelets of other nodes that run in this node's containers.
func findKubeletProcesses(h Host) (all []process) {
	names, _ := h.Names("/proc")
	for _, name := range names {
		isPID := '1' <= name[0] && name[0] <= '9'
		if !isPID || len(all) == maxServices {
			continue
		}
		if p, isKubelet := readKubeletProcess(h, "/proc/"+name); isKubelet {
			all = append(all, p)
		}
	}
	return all
}

// readKubeletProcess describes the process whose directory is dir, such as /proc/123. isKubelet is false if the process is not
// named like a kubelet or a program that embeds one, if it has ended, or if it is the kubelet of a node in a container.
func readKubeletProcess(h Host, dir string) (p process, isKubelet bool) {
	// Unlike cmdline, comm can be read even if the process hangs.
	comm, err := h.Read(dir + "/comm")
	name := strings.TrimSpace(string(comm))
	if err != nil {
		name = path.Base(h.Link(dir + "/exe"))
	}
	embedded := embedsKubelet().MatchString(name)
	if !embedded && !kubeletName().MatchString(name) {
		return process{}, false
	}
	cmdline, _ := h.Read(dir + "/cmdline")
	if len(cmdline) == 0 { // the process has ended
		return process{}, false
	}
	argv := strings.Split(strings.TrimSuffix(string(cmdline), "\x00"), "\x00")
	p = process{dir: dir, exe: h.Link(dir + "/exe"), argv: argv, embedded: embedded}
	if p.belongsToOtherNode(h) {
		return process{}, false
	}
	p.service = p.readService(h)
	p.inContainer = p.inOtherNamespace(h, "mnt") || p.hasOwnRoot(h)
	return p, true
}

// readService returns the systemd service that runs p, or "" if there is none.
//
// A kubelet moves itself to the cgroup that kubeletCgroups names. On k0s, that is the cgroup of containerd.service. So if a
// supervisor has started the kubelet, the supervisor's cgroup counts.
func (p *process) readService(h Host) string {
	dir := p.dir
	const parentField = 4
	if pid, known := p.readStatField(h, parentField); known {
		parent := fmt.Sprint("/proc/", pid)
		if name, _ := h.Read(parent + "/comm"); supervisesKubelet().Match(bytes.TrimSpace(name)) {
			dir = parent
		}
	}
	cgroup, _ := h.Read(dir + "/cgroup")
	if m := cgroupService().FindSubmatch(cgroup); m != nil {
		return string(m[1])
	}
	return ""
}

// hasOwnRoot reports whether the process has a root directory other than "/", as after chroot. It is false if that cannot be
// read.
func (p *process) hasOwnRoot(h Host) bool {
	root := h.Link(p.dir + "/root")
	return strings.Trim(root, "./") != "" // a relative link, such as "../..", also counts as "/"
}

// kubeletArgs returns the process's arguments without the program; nil if the kubelet is embedded in another program.
func (p *process) kubeletArgs() (words []word) {
	if p.embedded {
		return nil
	}
	for _, arg := range p.argv[1:] {
		words = append(words, word{Text: arg})
	}
	return words
}

// fromProcess takes the kubelet's arguments from its running process p, on a node where no service for the kubelet was found.
//
// Those are the flags of the last start, and the next start may have others. So fromProcess normally adds a gap, which marks
// the command line as not known.
//
// The gap is left out for a kubelet such as "kubelet --config FILE" that runs directly on the host, and has no flag for a
// setting that ckpt simulates. All the settings that matter then come from configuration files, which ckpt can read.
func (l *launch) fromProcess(p *process) {
	l.Origin = node.FromProcess
	l.ManualStop = manualStop
	l.workDir = l.host.Link(p.dir + "/cwd")
	l.setArgs(p.kubeletArgs())
	hasConfigFiles := l.kubeletFlag("config") != "" || l.kubeletFlag("config-dir") != ""
	hasRelevantFlags := slices.ContainsFunc(config.SplitFlags(p.argv), config.Flag.Simulated)
	switch {
	case p.embedded:
		l.addNotUnderstoodGap("", errors.New("the kubelet runs inside another program, and ckpt did not find what starts that program"))
	case p.inContainer:
		l.addNotUnderstoodGap("", errors.New("the kubelet runs in a container, and ckpt did not find what starts that container"))
	case !hasConfigFiles || hasRelevantFlags:
		l.addNotUnderstoodGap("", fmt.Errorf("%w, and %s/cmdline shows only the flags of the kubelet's last start", errNoService, p.dir))
	}
}

// compareWithProcess compares the running kubelet p, which may be nil, with the kubelet that would start next. It records in
// l.Process when p started, and whether p has the same binary and flags. l.Process stays nil if p is a program that embeds the
// kubelet, such as k3s, because the command line of such a process is not the kubelet's.
//
// It also learns from p which flags the binary accepts. A vendor's kubelet may have flags that upstream lacks. If p runs the
// same binary and has got past its startup, such flags are evidently valid, and are added to l.Vendor.Flags.
//
// p may have been started outside the service, for example by hand, with another --config or --root-dir. It is then unclear
// which of the two setups counts. In that case compareWithProcess only adds a gap, and leaves it to the operator to stop p.
func (l *launch) compareWithProcess(p *process) {
	if p == nil || p.embedded {
		return
	}
	runsOutsideService := l.startsKubelet && p.service != l.Service
	if runsOutsideService {
		for _, name := range []string{"config", "root-dir"} {
			if flagValue(p.argv, name) != l.kubeletFlag(name) {
				l.addNotUnderstoodGap("", fmt.Errorf("the running kubelet (%s) has a different --%s from the one in %s", p.dir, name, l.Service))
				l.ManualStop = manualStop
				return
			}
		}
	}
	socketCreated := l.host.Listening(l.Dir)
	l.Process = &node.Process{}
	l.Process.Started, l.Process.Ready = p.startTimes(l.host, socketCreated)
	// It is not enough that p exists, because a kubelet that rejects its flags also exists for a moment at each restart.
	listens := !socketCreated.IsZero()
	pastStartup := listens || p.hasRunFor(l.host, time.Minute)
	if !pastStartup || !l.runsNextBinary(p) {
		return
	}
	// Current means that p has the binary and the arguments that the next start will have. k0s and RKE2 add flags that ckpt does
	// not reconstruct, so it stays false for their kubelets.
	l.Process.Current = slices.Equal(p.argv[1:], l.Args.Strings())
	for _, f := range config.SplitFlags(p.argv) {
		if !f.Upstream() {
			l.Vendor.Flags = append(l.Vendor.Flags, f.Name)
		}
	}
}

// runsNextBinary reports whether the kubelet p runs the binary that the next start will have. If an upgrade has replaced the
// file, the paths differ, because the kernel then adds " (deleted)" to p.exe.
func (l *launch) runsNextBinary(p *process) bool {
	switch {
	case l.Version != "": // a binary at another path counts as the same if it has the same version
		return p.exe == l.Binary || l.runningVersion(p) == l.Version
	case p.exe == "":
		return false
	case l.Origin == node.FromProcess:
		return !strings.HasSuffix(p.exe, " (deleted)")
	}
	return p.exe == l.binaryWithoutVersion
}

// runningVersion returns the Kubernetes version in the binary of the process p, or "" if ckpt cannot find or read that binary.
//
// A process with a root directory of its own has its binary below that root. For any other process, ckpt looks on the host. If
// p has its own mounts, as in a container, the host may have a different binary at the same path. So the host's file is then
// trusted only if a service of the host is known to start the kubelet.
func (l *launch) runningVersion(p *process) string {
	maySeeOtherFiles := p.inContainer && !p.hasOwnRoot(l.host)
	if maySeeOtherFiles && !l.startsKubelet {
		return ""
	}
	file := p.exe
	if p.hasOwnRoot(l.host) {
		file = p.dir + "/root" + file
	}
	version, _ := l.host.Version(file)
	return version
}

var bootTime = lazyregexp.New(`(?m)^btime (\d+)$`)

// startTimes returns when the kubelet p started and when it became ready. socketCreated is the time of the socket for device
// plugins, whose creation makes a kubelet ready. If no kubelet listens, socketCreated is zero, and so are both results.
func (p *process) startTimes(h Host, socketCreated time.Time) (started, ready time.Time) {
	if socketCreated.IsZero() {
		return time.Time{}, time.Time{}
	}
	afterBoot, startIsKnown := p.readStartAfterBoot(h)
	booted, bootIsKnown := readBootTime(h)
	if !startIsKnown || !bootIsKnown {
		return socketCreated, socketCreated // the start is an estimate
	}
	started = booted.Add(afterBoot)
	if socketCreated.Before(started) {
		return time.Time{}, time.Time{} // the clock was changed, so neither time can be compared with those of files
	}
	return started, socketCreated
}

// hasRunFor reports whether the process p started more than d ago. It is false if /proc does not show that.
func (p *process) hasRunFor(h Host, d time.Duration) bool {
	afterBoot, known := p.readStartAfterBoot(h)
	return known && uptimeExceeds(h, afterBoot+d)
}

// uptimeExceeds reports whether the node was booted more than d ago. It is false if /proc/uptime cannot be read.
func uptimeExceeds(h Host, d time.Duration) bool {
	var uptimeSeconds float64
	text, _ := h.Read("/proc/uptime")
	_, err := fmt.Sscan(string(text), &uptimeSeconds)
	return err == nil && uptimeSeconds > d.Seconds()
}

// readStartAfterBoot returns how long after the boot the process p started, according to /proc/PID/stat. known is false if that
// file cannot be read or is too short.
func (p *process) readStartAfterBoot(h Host) (afterBoot time.Duration, known bool) {
	const startField, clockTick = 22, 10 * time.Millisecond
	ticks, known := p.readStatField(h, startField)
	return time.Duration(ticks) * clockTick, known
}

// readStatField returns a numeric field of /proc/PID/stat, by its number in the manual page proc_pid_stat(5).
func (p *process) readStatField(h Host, number int) (value int64, known bool) {
	stat, _ := h.Read(p.dir + "/stat")
	// The program's name is in parentheses and may contain spaces, so the fields are counted from behind it.
	afterName := stat[bytes.LastIndexByte(stat, ')')+1:]
	fields := strings.Fields(string(afterName))
	const firstAfterName = 3
	if len(fields) <= number-firstAfterName {
		return 0, false
	}
	value, _ = strconv.ParseInt(fields[number-firstAfterName], 10, 64)
	return value, true
}

// readBootTime returns when the node was booted, and reports whether /proc/stat shows that.
func readBootTime(h Host) (booted time.Time, known bool) {
	stat, _ := h.Read("/proc/stat")
	m := bootTime().FindSubmatch(stat)
	if m == nil {
		return time.Time{}, false
	}
	seconds, _ := strconv.ParseInt(string(m[1]), 10, 64)
	return time.Unix(seconds, 0), true
}
