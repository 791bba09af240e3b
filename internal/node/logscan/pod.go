package logscan

import (
	"regexp"
	"strings"
)

const dnsName = `[a-z0-9][a-z0-9.-]*`

// maxPodName bounds namespace/name.
const maxPodName = 63 + 1 + 253

// podForms are the ways in which a record names its pod.
var podForms = []*regexp.Regexp{
	regexp.MustCompile(`\b(?:pod|object)="(?P<namespace>` + dnsName + `)/(?P<name>` + dnsName + `)"`),                        // klog
	regexp.MustCompile(`"(?:pod|object)":\{"name":"(?P<name>` + dnsName + `)","namespace":"(?P<namespace>` + dnsName + `)"`), // JSON
	regexp.MustCompile(`\b(?P<name>` + dnsName + `)_(?P<namespace>` + dnsName + `)\([0-9a-f-]{32,36}\)`),                     // before 1.21
	regexp.MustCompile(`^(?:(?P<namespace>[a-z][a-z0-9-]*) )?.*\s[pP]od/(?P<name>` + dnsName + `) `),                         // kubectl get events
	regexp.MustCompile(`^(?:(?P<namespace>` + dnsName + `) +)?(?P<name>` + dnsName + `) +\d+/\d+ `),                          // kubectl get pods
}

// pod returns the pod that a record names, as namespace/name or as a name alone. It returns "" if the record names no
// pod, or several.
func (r *record) pod() string {
	text := strings.ReplaceAll(string(r.text), "\n", "")
	for _, form := range podForms {
		found := ""
		for _, m := range form.FindAllStringSubmatchIndex(text, -1) {
			pod := strings.TrimPrefix(string(form.ExpandString(nil, "$namespace/$name", text, m)), "/")
			if found != "" && pod != found {
				return ""
			}
			found = pod
		}
		if found != "" && len(found) <= maxPodName {
			return found
		}
	}
	return ""
}

// subject tracks which pod is being described in the output of kubectl describe, or of kubectl get -o yaml or json.
type subject struct {
	pod string
	// name is that of the previous record. It is the pod's if a namespace comes next.
	name string
	// isDescribed is set in the output of kubectl describe, where indented fields are variables or volumes.
	isDescribed bool
	// inEvents is set in the events, which are the last part of a description.
	inEvents bool
}

var (
	eventsHeading = regexp.MustCompile(`^Events:( +<none>)?`)
	// describedEvent matches an event in a description. Other lists of events begin with a namespace or an age.
	describedEvent = regexp.MustCompile(`^\W*(?:Warning|Normal) `)
)

// podOf returns the pod being described if the record is one of its fields or events, and otherwise "".
func (s *subject) podOf(r *record) string {
	start := head(r.text)
	if r.level == 0 && (kubectlField.Match(start) || (s.isDescribed && describedEvent.Match(start))) {
		return s.pod
	}
	return ""
}

// endsAt reports whether the output about the pod is over at this record.
func (s *subject) endsAt(r *record) bool {
	start := head(r.text)
	hasNoEvents := find(eventsHeading, start) != ""
	return r.isPrompt || hasNoEvents || (r.afterEmptyLine && (s.inEvents || describedEvent.Match(start)))
}

// nameField leaves out the suffix that the name of an event adds to that of its pod.
var nameField = regexp.MustCompile(`^(\s*)"?([Nn]ame|[Nn]amespace)"?: +"?(` + dnsName + `?)(?:\.[0-9a-f]{16})?(?:["\s]|$)`)

// follow updates the pod if the record is a name or namespace field, and forgets the pod at the end of its description.
func (s *subject) follow(r *record) {
	if s.endsAt(r) {
		*s = subject{}
	}
	s.inEvents = s.inEvents || (s.isDescribed && eventsHeading.Match(r.text))
	m := nameField.FindStringSubmatch(string(head(r.text)))
	previous := s.name
	s.name = ""
	if m == nil {
		return
	}
	switch indent, field, value := m[1], m[2], m[3]; {
	case indent != "" && s.isDescribed: // the name of a variable or a volume
	case indent == "" && field == "Name":
		*s = subject{pod: value, name: value, isDescribed: true}
	case strings.EqualFold(field, "name"):
		s.name = value
	case previous != "": // a namespace directly after a name
		s.pod = value + "/" + previous
	}
}
