package logscan

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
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
	// process finds the host and the program at the end of the prefix of a journal or, without a process ID, of syslog.
	process        = regexp.MustCompile(`(?:(?:\s([\w.-]+) )?([\w.()/-]+)\[\d+\]|:\d\d\S* ([\w.-]+) ([\w.-]+)): [\s>]*$`)
	kubeletProgram = regexp.MustCompile(`kubelet|kubenswrapper`)
	// kubeletSource matches the klog headers of lines whose words other programs use too, such as kube-proxy.
	kubeletSource = regexp.MustCompile(`^[IE][\d :.]+(?:codec|state_checkpoint)\.go:`)
	// sharedProgram matches the programs that contain a kubelet among other components.
	sharedProgram = regexp.MustCompile(`kubelite|hyperkube|k3s|rke2|k0s|^` + unnamed + `$`)

	// The next two match text without its blanks, so that it may be wrapped. Case and punctuation count here: a
	// runtime too says `failed to start container "manager"`.

	// kubeletFatal matches messages that only a kubelet logs, and only when it exits.
	kubeletFatal = regexp.MustCompile(`Failedto(?:startContainerManager|startcAdvisor|initializeinternalmodules|registerCRIauthplugins)` +
		`|[Ff]ailedto(?:run|parse|load|validate|merge|construct)[Kk]ubelet(?:[:"]|flag|config|dependencies)` +
		`|frominitialflags-basedconfig|in-flightKubeletConfiguration|[Kk]ubeletexited:|^panic:.*kubernetes/(?:cmd/kubelet|pkg/kubelet\.\(\*Kubelet\))`)
	// anyFatal matches how Go programs end.
	anyFatal = regexp.MustCompile(`^(?:panic|Error|fatalerror):|(?:^|\]|"msg":)"commandfailed"`)

	// exitNotice matches systemd's or a supervisor's word that the kubelet has ended.
	exitNotice = regexp.MustCompile(`\bkubelet\.service: (?:[Mm]ain process exited, code=\w+, status=[1-9]|Failed at step).*` +
		`|[Kk]ubelet exited: (?:exit status|signal:) \w+`)
	// failedResult matches what systemd logs after its exitNotice. The line is short, so a pager rarely cuts it.
	failedResult = regexp.MustCompile(`\bkubelet\.service: Failed with result '(?:exit-code|signal|core-dump|oom-kill)'`)
	// unitState finds the kubelet's state in the output of systemctl status.
	unitState = regexp.MustCompile(`(?ms)^\S{0,3} *kubelet\.service\b.*?^\s*(Active: \w+(?: \([^)\n]{1,40}\)){0,2})`)
)

// unitFailure returns the words with which systemd says that the kubelet's unit has failed or waits to be restarted. It
// returns "" if the record has none.
func (r *record) unitFailure() string {
	state := find(unitState, r.text)
	if strings.HasPrefix(state, "Active: failed") || strings.HasPrefix(state, "Active: activating (auto-restart") {
		return state
	}
	return string(failedResult.Find(r.text))
}

// process returns the host and the program that the record's prefix names; "" for each that it does not.
func (r *record) process() (host, program string) {
	m := process.FindStringSubmatch(string(r.prefix))
	if m == nil {
		return "", ""
	}
	return strings.TrimPrefix(m[1]+m[3], unnamed), m[2] + m[4]
}

// isRoutine reports whether the record is an information or a warning.
func (r *record) isRoutine() bool { return r.level == 'I' || r.level == 'W' }

// speaker returns who wrote the record, and whether it is the error with which that program ended.
func (r *record) speaker() (who speaker, isFatal bool) {
	if r.level == 0 && kubectlLine.Match(head(r.text)) {
		return kubectl, false
	}
	var hasKubeletWords bool
	if !r.isRoutine() {
		squeezed := slices.Concat(bytes.Fields(r.text)...) // without blanks, which is how both patterns expect it
		hasKubeletWords = (r.has("kubelet") || r.has("failedto")) && kubeletFatal.Match(squeezed)
		isFatal = hasKubeletWords || r.level == 'F' || anyFatal.Match(head(squeezed))
	}
	_, program := r.process()
	isOther := program != "" && !sharedProgram.MatchString(program)
	switch {
	case kubeletProgram.MatchString(program), !isOther && kubeletSource.Match(head(r.text)):
		return kubelet, isFatal
	case hasKubeletWords && (!isOther || r.level != 0): // the journal may name the script that runs a kubelet
		return kubelet, true
	case isOther:
		return otherProgram, isFatal
	}
	return unknownSpeaker, isFatal
}
