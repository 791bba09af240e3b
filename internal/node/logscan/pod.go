package logscan

import (
	"regexp"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

const dnsName = `[a-z0-9][a-z0-9.-]*`

// maxPodName bounds namespace/name.
const maxPodName = 63 + 1 + 253

// podForms are the ways in which a record names its pod.
var podForms = []func() *regexp.Regexp{
	lazyregexp.New(`\b(?:pod|object)="(?P<namespace>` + dnsName + `)/(?P<name>` + dnsName + `)"`),                        // klog
	lazyregexp.New(`"(?:pod|object)":\{"name":"(?P<name>` + dnsName + `)","namespace":"(?P<namespace>` + dnsName + `)"`), // JSON
	lazyregexp.New(`\b(?P<name>` + dnsName + `)_(?P<namespace>` + dnsName + `)\([0-9a-f-]{32,36}\)`),                     // before 1.21
	lazyregexp.New(`^(?:(?P<namespace>[a-z][a-z0-9-]*) )?.*\s[pP]od/(?P<name>` + dnsName + `) `),                         // kubectl get events
	lazyregexp.New(`^(?:(?P<namespace>` + dnsName + `) +)?(?P<name>` + dnsName + `) +\d+/\d+ `),                          // kubectl get pods
}

// pod returns the pod that a record names, as namespace/name or as a name alone. It returns "" if the record names no
// pod, or several.
func (r *record) pod() string {
	text := strings.ReplaceAll(string(r.text), "\n", "") // a name may be wrapped
	for _, form := range podForms {
		found := ""
		for _, groups := range form().FindAllStringSubmatchIndex(text, -1) {
			pod := string(form().ExpandString(nil, "$namespace/$name", text, groups))
			pod = strings.TrimPrefix(pod, "/") // if there is no namespace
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
	// pod is the pod that is being described, as namespace/name or by name alone. It is "" if there is none.
	pod string
	// name is the value of the previous record if that was a name field. It is the pod's name if a namespace comes next.
	name string
	// isDescribed is set in the output of kubectl describe, where indented fields are variables or volumes.
	isDescribed bool
	// inEvents is set in the events, which are the last part of a description.
	inEvents bool
}

var (
	eventsHeading = lazyregexp.New(`^Events:( +<none>)?`)
	// describedEvent matches an event in a description. Other lists of events begin with a namespace or an age.
	describedEvent = lazyregexp.New(`^\W*(?:Warning|Normal) `)
)

// podOf returns the pod that kubectl is describing, if the record is one of that pod's fields or events. Otherwise it
// returns "".
func (s *subject) podOf(r *record) string {
	if r.severity != noSeverity { // it is an entry of a log, not kubectl's output
		return ""
	}
	start := head(r.text)
	if kubectlField().Match(start) || (s.isDescribed && describedEvent().Match(start)) {
		return s.pod
	}
	return ""
}

// endsAt reports whether kubectl's output about the current pod is over at this record. A pod's description ends with
// its events: at "Events: <none>", or at the first empty line after they have begun. The next typed command ends it too.
// So does an event that follows an empty line, since it was probably pasted from other output.
func (s *subject) endsAt(r *record) bool {
	start := head(r.text)
	hasNoEvents := firstGroup(eventsHeading(), start) != "" // the group is "<none>"
	if r.isPrompt || hasNoEvents {
		return true
	}
	return r.afterEmptyLine && (s.inEvents || describedEvent().Match(start))
}

// nameField matches a name or namespace field in kubectl's output. Its groups are the indentation, the field and the
// value. The value leaves out the suffix that the name of an event adds to that of its pod.
var nameField = lazyregexp.New(`^(\s*)"?([Nn]ame|[Nn]amespace)"?: +"?(` + dnsName + `?)(?:\.[0-9a-f]{16})?(?:["\s]|$)`)

// follow keeps track of which pod kubectl is printing, so that an error further down can be attributed to that pod. r
// is the next record of the output. "Name: web" sets s.pod to "web", and "Namespace: lab" in the next record makes that
// "lab/web". The end of the pod's description clears s.
func (s *subject) follow(r *record) {
	if s.endsAt(r) {
		*s = subject{}
	}
	if s.isDescribed && !s.inEvents {
		s.inEvents = eventsHeading().Match(r.text)
	}
	previousName := s.name
	s.name = ""
	groups := nameField().FindStringSubmatch(string(head(r.text)))
	if groups == nil {
		return
	}
	isIndented, field, value := groups[1] != "", groups[2], groups[3]
	isName, isNamespace := strings.EqualFold(field, "name"), strings.EqualFold(field, "namespace")
	startsDescription := !isIndented && field == "Name" // the first line of kubectl describe
	switch {
	case isIndented && s.isDescribed: // the name of a variable or a volume, which is ignored
	case startsDescription:
		*s = subject{pod: value, name: value, isDescribed: true}
	case isName: // in YAML or JSON, this is the pod's name only if a namespace comes next
		s.name = value
	case isNamespace && previousName != "":
		s.pod = value + "/" + previousName
	}
}
