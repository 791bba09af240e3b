package logscan

import (
	"bytes"
	"regexp"
	"slices"
)

// This file follows the failures that the catalogue has no message for.

var (
	// unitFailed is systemd's word that a service has ended with an error, or could not be started.
	unitFailed = regexp.MustCompile(`(kube|k3s|rke2|k0s)\S*\.service: (Main process exited, code=\w+, status=[1-9]|Failed at step)`)
	// kubeletName matches the programs that are or contain a kubelet.
	kubeletName = regexp.MustCompile(`(?i)kubelet|kubelite|kubenswrapper|hyperkube|k3s|rke2|k0s|ContainerManager`)
	// klogHeader ends before the message.
	klogHeader = regexp.MustCompile(`[IWEF]\d{4} [\d:.]+ +\d+ \S+\] `)
)

// fatalSigns are the skeletons of what a kubelet says only just before it ends.
var fatalSigns = []string{"failedtorunkubelet", "failedtostartcontainermanager", "failedtostartcadvisor", "failedtoinitializeinternalmodules",
	"kubeletexited", "failedtoparsekubeletflag", "failedtoloadkubeletconfigfile", "failedtovalidatekubelet"}

// fatalStart matches the ways in which Go and cobra begin a fatal error.
var fatalStart = regexp.MustCompile(`^\s*(panic|Error|fatal error): `)

// isFatal reports whether the record is the error with which a program ends.
func (r *matcher) isFatal() bool {
	switch r.level {
	case 'I', 'W':
		return false
	case 'F':
		return true
	}
	const maxOffset = 400 // what comes later is quoted from elsewhere
	text, letters := r.text[:min(len(r.text), maxOffset)], r.letters[:min(len(r.letters), maxOffset)]
	hasSign := func(sign string) bool { return bytes.Contains(letters, []byte(sign)) }
	return fatalStart.Match(text) || bytes.Contains(text, []byte(`"command failed"`)) || slices.ContainsFunc(fatalSigns, hasSign)
}

// isOfOtherProgram reports whether the prefix of a record names a process that is no kubelet.
func (r *record) isOfOtherProgram() bool {
	process := processOf(r.prefix)
	return bytes.HasSuffix(process, []byte("]:")) && !kubeletName.Match(process)
}

// followFailures checks a record without a known message for a failure of the kubelet. A fatal error, or systemd's
// report that the kubelet has exited, is noted as an unknown error. Any other error is remembered, as the likely cause
// if an exit follows.
func (s *scanner) followFailures(r *record) {
	switch {
	case r.level == 0 && unitFailed.Match(r.text):
		s.addExit(r)
	case r.level == 'I', r.level == 'W', r.isOfOtherProgram(): // no failure of a kubelet
	case s.matcher.isFatal():
		s.addUnknown(r, kubeletName.Match(r.prefix) || kubeletName.Match(r.text))
	case r.level == 'E':
		e := &s.lastError
		e.line, e.text = r.line, append(e.text[:0], r.text...)
		e.prefix, e.stamp = append(e.prefix[:0], r.prefix...), append(e.stamp[:0], r.stamp...)
	}
}

// addExit notes systemd's report that the kubelet has exited as an unknown error, unless a fatal error nearby explains
// it already. If an ordinary error was logged shortly before, that is taken as the cause.
func (s *scanner) addExit(r *record) {
	if last := s.unknown.last; last != nil && areNear(last.Line, r.line) {
		return
	}
	if s.lastError.line > 0 && areNear(s.lastError.line, r.line) {
		r = &s.lastError
	}
	s.addUnknown(r, true)
	s.unknown.last.guessed = true
}

// addUnknown notes a record as a fatal error that the catalogue lacks, shortened and without its klog header. ofKubelet
// says whether the record is known to come from a kubelet.
func (s *scanner) addUnknown(r *record, ofKubelet bool) {
	text := r.text
	if header := klogHeader.FindIndex(text); header != nil {
		text = text[header[1]:]
	}
	text, _, _ = bytes.Cut(text, []byte("\n\n")) // a stack or the usage follows
	s.unknown.add(&UnknownError{Text: shorten(string(text)), OfKubelet: ofKubelet, Place: placeOf(r)})
}
