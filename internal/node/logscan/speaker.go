package logscan

import (
	"bytes"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// A speaker is the program that wrote a record, as far as the record shows.
type speaker int

const (
	unknownSpeaker speaker = iota
	kubelet
	kubectl
	otherProgram
)

// unnamed stands in a prefix for a host or program that an export does not name.
const unnamed = "-"

var (
	// hostAndProgram finds the host and the program at the end of the prefix of a journal or, without a process ID, of syslog.
	hostAndProgram = lazyregexp.New(`(?:(?:\s([\w.-]+) )?([\w.()/-]+)\[\d+\]|:\d\d\S* ([\w.-]+) ([\w.-]+)): [\s>]*$`)
	kubeletProgram = lazyregexp.New(`kubelet|kubenswrapper`)
	// kubeletSource matches a klog header that names one of two source files of the kubelet. That identifies the kubelet in
	// lines whose words other programs, such as kube-proxy, use too.
	kubeletSource = lazyregexp.New(`^[IE][\d :.]+(?:codec|state_checkpoint)\.go:`)
	// sharedProgram matches the programs that contain a kubelet among other components.
	sharedProgram = lazyregexp.New(`kubelite|hyperkube|k3s|rke2|k0s|^` + unnamed + `$`)

	// The next two match text without its blanks, so that it may be wrapped. Case and punctuation count here: a
	// runtime too says `failed to start container "manager"`.

	// kubeletFatal matches messages that only a kubelet logs, and only when it exits.
	kubeletFatal = lazyregexp.New(`Failedto(?:startContainerManager|startcAdvisor|initializeinternalmodules|registerCRIauthplugins)` +
		`|[Ff]ailedto(?:run|parse|load|validate|merge|construct)[Kk]ubelet(?:[:"]|flag|config|dependencies)` +
		`|frominitialflags-basedconfig|in-flightKubeletConfiguration|[Kk]ubeletexited:|^panic:.*kubernetes/(?:cmd/kubelet|pkg/kubelet\.\(\*Kubelet\))`)
	// anyFatal matches how Go programs end.
	anyFatal = lazyregexp.New(`^(?:panic|Error|fatalerror):|(?:^|\]|"msg":)"commandfailed"`)

	// exitNotice matches systemd's or a supervisor's word that the kubelet has ended.
	exitNotice = lazyregexp.New(`\bkubelet\.service: (?:[Mm]ain process exited, code=\w+, status=[1-9]|Failed at step).*` +
		`|[Kk]ubelet exited: (?:exit status|signal:) \w+`)
	// failedResult matches what systemd logs after its exitNotice. The line is short, so a pager rarely cuts it.
	failedResult = lazyregexp.New(`\bkubelet\.service: Failed with result '(?:exit-code|signal|core-dump|oom-kill)'`)
	// unitState finds the kubelet's state in the output of systemctl status.
	unitState = lazyregexp.New(`(?ms)^\S{0,3} *kubelet\.service\b.*?^\s*(Active: \w+(?: \([^)\n]{1,40}\)){0,2})`)
)

// unitFailure returns the words with which systemd says that the kubelet's unit has failed or waits to be restarted. It
// returns "" if the record has none.
func (r *record) unitFailure() string {
	state := firstGroup(unitState(), r.text) // as systemctl status prints it
	if strings.HasPrefix(state, "Active: failed") || strings.HasPrefix(state, "Active: activating (auto-restart") {
		return state
	}
	return string(failedResult().Find(r.text)) // as the journal has it
}

// process returns the host and the program that the record's prefix names. Each is "" if the prefix does not name it.
func (r *record) process() (host, program string) {
	groups := hostAndProgram().FindStringSubmatch(string(r.prefix))
	if groups == nil {
		return "", ""
	}
	// The pattern has one pair of groups for the journal's format and one for syslog's. Only one pair is set.
	host, program = groups[1]+groups[3], groups[2]+groups[4]
	// The prefix that fromJSON builds has the placeholder unnamed ("-") if the export names no host. That becomes "".
	return strings.TrimPrefix(host, unnamed), program
}

// isRoutine reports whether the record is logged as information or as a warning, and so cannot be a fatal error.
func (r *record) isRoutine() bool { return r.severity == 'I' || r.severity == 'W' }

// speaker returns which program wrote the record, and whether the record is the error with which that program ended.
func (r *record) speaker() (who speaker, isFatal bool) {
	if r.severity == noSeverity && kubectlLine().Match(head(r.text)) {
		return kubectl, false
	}
	isFatal, hasKubeletWords := r.isFatalError()
	_, program := r.process()
	if kubeletProgram().MatchString(program) {
		return kubelet, isFatal
	}
	// A program such as k3s contains a kubelet, so its name does not rule the kubelet out.
	namesOtherProgram := program != "" && !sharedProgram().MatchString(program)
	switch {
	case !namesOtherProgram && kubeletSource().Match(head(r.text)): // klog's header names a source file of the kubelet
		return kubelet, isFatal
	case hasKubeletWords && !namesOtherProgram:
		return kubelet, isFatal
	// If a script runs the kubelet, the journal names that script. So a log entry with the kubelet's words outweighs the name.
	case hasKubeletWords && r.severity != noSeverity:
		return kubelet, isFatal
	case namesOtherProgram:
		return otherProgram, isFatal
	}
	return unknownSpeaker, isFatal
}

// isFatalError reports whether the record is the error with which a program ended, such as a panic. hasKubeletWords
// reports whether its words also prove that the program is a kubelet, as "failed to run Kubelet:" does.
func (r *record) isFatalError() (isFatal, hasKubeletWords bool) {
	if r.isRoutine() {
		return false, false
	}
	// A terminal may have wrapped the line anywhere, so both patterns match the text without its white space.
	withoutBlanks := slices.Concat(bytes.Fields(r.text)...)
	mayBeKubelet := r.hasWords("kubelet") || r.hasWords("failedto") // a cheap test, which saves most runs of the pattern
	if mayBeKubelet && kubeletFatal().Match(withoutBlanks) {
		return true, true
	}
	return r.severity == 'F' || anyFatal().Match(head(withoutBlanks)), false
}
