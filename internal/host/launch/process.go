package launch

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// process is a running kubelet, or a running program that embeds one.
type process struct {
	dir     string // /proc/PID
	exe     string
	argv    []string
	service string // the systemd service that the process belongs to; empty if none
	// embedded is set if the arguments are not those of a kubelet.
	embedded bool
	// inContainer is set if its paths may not be those of the host.
	inContainer bool
}

var (
	embedsKubelet = regexp.MustCompile(`^(k3s-(server|agent)|kubelite|microshift)$`)
	cgroupService = regexp.MustCompile(`(?m)^\d+:(?:name=systemd)?:(?:/[^/\n]+\.slice)*/([^/\n]+\.service)$`)
)

// findKubeletProcesses returns up to maxServices processes that are named like a kubelet, or like a program that embeds
// one. It leaves out the kubelets of other nodes that run in this node's containers.
func findKubeletProcesses(h Host) (all []process) {
	pids, _ := h.Names("/proc")
	for _, pid := range pids {
		isProcess := '1' <= pid[0] && pid[0] <= '9'
		if !isProcess || len(all) == maxServices {
			continue
		}
		dir := "/proc/" + pid
		// Unlike cmdline, comm can be read even if the process hangs.
		comm, err := h.Read(dir + "/comm")
		name := strings.TrimSpace(string(comm))
		if err != nil {
			name = path.Base(h.Link(dir + "/exe"))
		}
		embedded := embedsKubelet.MatchString(name)
		hasKubelet := embedded || kubeletName.MatchString(name)
		if !hasKubelet {
			continue
		}
		line, _ := h.Read(dir + "/cmdline")
		if len(line) == 0 { // it has ended
			continue
		}
		argv := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
		p := process{dir: dir, exe: h.Link(dir + "/exe"), argv: argv, embedded: embedded}
		if p.belongsToOtherNode(h) {
			continue
		}
		cgroup, _ := h.Read(dir + "/cgroup")
		if m := cgroupService.FindSubmatch(cgroup); m != nil {
			p.service = string(m[1])
		}
		p.inContainer = p.inOtherNamespace(h, "mnt") || p.hasOwnRoot(h)
		all = append(all, p)
	}
	return all
}

// hasOwnRoot reports whether the process has a root directory other than "/", as after chroot.
func (p *process) hasOwnRoot(h Host) bool { return strings.Trim(h.Link(p.dir+"/root"), "./") != "" }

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

// fromProcess takes the kubelet's arguments from its process, where no service was found. Those are the flags of the
// last start, and may have been changed since in an unknown place. So it adds a gap, unless the kubelet runs directly
// on the host and has all relevant settings in configuration files.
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

// compareWithProcess compares the running kubelet p, which may be nil, with the one that would start next. It records in
// l.Process when p started, and whether p has the same binary and flags. If p has got past its startup with the same
// binary, that binary evidently accepts p's flags, so those that upstream lacks are added to l.Vendor.Flags.
//
// If p runs outside the service with another --config or --root-dir, compareWithProcess only adds a gap.
func (l *launch) compareWithProcess(p *process) {
	if p == nil || p.embedded {
		return
	}
	if l.startsKubelet && p.service != l.Service {
		for _, name := range []string{"config", "root-dir"} {
			if flagValue(p.argv, name) != l.kubeletFlag(name) {
				l.addNotUnderstoodGap("", fmt.Errorf("the running kubelet (%s) has a different --%s from the one in %s", p.dir, name, l.Service))
				l.ManualStop = manualStop
				return
			}
		}
	}
	l.Process = &node.Process{}
	pastStartup := l.readStartTimes(p)
	if !pastStartup || l.Version == "" {
		return
	}
	runsOtherBinary := p.exe != l.Binary && l.runningVersion(p) != l.Version
	if runsOtherBinary {
		return
	}
	// k0s and RKE2 add flags of their own, so their arguments differ here. Their kubelets are not patched.
	l.Process.Current = slices.Equal(p.argv[1:], l.Args.Strings())
	for _, f := range config.SplitFlags(p.argv) {
		if !f.Upstream() {
			l.Vendor.Flags = append(l.Vendor.Flags, f.Name)
		}
	}
}

// runningVersion returns the Kubernetes version in the binary of the process p, or "" if that cannot be read. It also
// returns "" if p runs in a container whose files ckpt cannot reach, unless a service is known to start the kubelet.
func (l *launch) runningVersion(p *process) string {
	if p.inContainer && !p.hasOwnRoot(l.host) && !l.startsKubelet {
		return "" // the host may have another binary at that path
	}
	file := p.exe
	if p.hasOwnRoot(l.host) {
		file = p.dir + "/root" + file
	}
	version, _ := l.host.Version(file)
	return version
}

var bootTime = regexp.MustCompile(`(?m)^btime (\d+)$`)

// readStartTimes records in l.Process when the kubelet p started and when it became ready. It reports whether p has got
// past its startup, which is so if it listens at its socket or has run for a minute. That the process exists is not enough:
// a kubelet that rejects its flags also exists for a moment at each restart.
func (l *launch) readStartTimes(p *process) bool {
	ready := l.host.Listening(l.Dir)
	l.Process.Started, l.Process.Ready = ready, ready
	listens := !ready.IsZero()
	stat, _ := l.host.Read(p.dir + "/stat")
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	// The start time is in clock ticks since the boot. Fields are counted from behind the program's name.
	const startField, tick = 19, 10 * time.Millisecond
	if len(fields) <= startField {
		return listens
	}
	ticks, _ := strconv.ParseInt(fields[startField], 10, 64)
	afterBoot := time.Duration(ticks) * tick
	system, _ := l.host.Read("/proc/stat")
	if m := bootTime.FindSubmatch(system); m != nil && listens {
		boot, _ := strconv.ParseInt(string(m[1]), 10, 64)
		l.Process.Started = time.Unix(boot, 0).Add(afterBoot)
		if ready.Before(l.Process.Started) {
			l.Process.Ready = time.Time{} // the socket is that of an earlier kubelet
		}
	}
	var uptime float64
	text, _ := l.host.Read("/proc/uptime")
	_, err := fmt.Sscan(string(text), &uptime)
	ranForAMinute := err == nil && uptime > (afterBoot+time.Minute).Seconds()
	return listens || ranForAMinute
}
