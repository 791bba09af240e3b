package logscan

import (
	"bytes"
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// This file reads what a record says around a message: the pod, the state file and the time.

// dnsName takes long to compile, so its patterns wait for their first use: most commands read no log.
const dnsName = `[a-z0-9][a-z0-9.-]{0,252}`

// podForms are the ways in which a record names its pod.
var podForms = sync.OnceValue(func() []*regexp.Regexp {
	return []*regexp.Regexp{
		regexp.MustCompile(`\b(?:pod|object)="(?P<namespace>` + dnsName + `)/(?P<name>` + dnsName + `)"`),                        // klog
		regexp.MustCompile(`"(?:pod|object)":\{"name":"(?P<name>` + dnsName + `)","namespace":"(?P<namespace>` + dnsName + `)"`), // JSON
		regexp.MustCompile(`\b(?P<name>` + dnsName + `)_(?P<namespace>` + dnsName + `)\([0-9a-f-]{32,36}\)`),                     // before 1.21
		regexp.MustCompile(`^(?P<namespace>[a-z][a-z0-9-]*) .* [pP]od/(?P<name>` + dnsName + `)`),                                // kubectl get events -A
		regexp.MustCompile(`\s[pP]od/(?P<name>` + dnsName + `)`),                                                                 // kubectl get events
		regexp.MustCompile(`^(?:(?P<namespace>` + dnsName + `) +)?(?P<name>` + dnsName + `) +\d+/\d+ `),                          // kubectl get pods
	}
})

// pod returns the pod that a record names, as namespace/name or as a name alone; "" if there is none.
func (r *record) pod() string {
	for _, form := range podForms() {
		m := form.FindSubmatch(r.text)
		if m == nil {
			continue
		}
		name := string(m[form.SubexpIndex("name")])
		if i := form.SubexpIndex("namespace"); i >= 0 && len(m[i]) > 0 {
			return string(m[i]) + "/" + name
		}
		return name
	}
	return ""
}

// listsPod reports whether a line of the sync loop, in klog or JSON, has the pod namespace/name in its list.
func listsPod(line []byte, pod string) bool {
	namespace, name, _ := strings.Cut(pod, "/")
	return bytes.Contains(line, []byte(`"`+pod+`"`)) || bytes.Contains(line, []byte(`"name":"`+name+`","namespace":"`+namespace+`"`))
}

// subject tracks which pod is being described in the output of kubectl describe, or of kubectl get -o yaml or json.
type subject struct {
	pod string
	// name is the value of the last field called name. It is the pod's if a namespace comes next.
	name string
}

// eventSuffix is what the name of an event adds to that of its pod.
var eventSuffix = regexp.MustCompile(`\.[0-9a-f]{16}$`)

var nameField = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(\s*)"?((?i)name|namespace)"?: +"?(` + dnsName + `)`)
})

// follow reads the next record, and updates the current pod if the record is a name or namespace field. A namespace
// counts only directly after a name.
func (s *subject) follow(r *record) {
	m := nameField().FindSubmatch(r.text)
	previous := s.name
	s.name = ""
	if m == nil {
		return
	}
	indent, field, value := string(m[1]), string(m[2]), string(m[3])
	switch {
	case field == "Name" && indent == "": // the first line of kubectl describe
		s.name, s.pod = value, value
	case strings.EqualFold(field, "name"):
		s.name = value
	case previous != "": // the namespace of that name
		s.pod = value + "/" + eventSuffix.ReplaceAllString(previous, "")
	}
}

// fileSigns are the skeletons by which a record shows which state file it is about, the surest first.
var fileSigns = []struct{ sign, file string }{
	{"cpumanagerstate", "cpu_manager_state"},
	{"memorymanagerstate", "memory_manager_state"},
	{"dramanagerstate", "dra_manager_state"},
	{"allocatedpodsstate", "allocated_pods_state"},
	{"actuatedpodsstate", "actuated_pods_state"},
	{"podstatusmanagerstate", "pod_status_manager_state"},
	{"kubeletinternalcheckpoint", "kubelet_internal_checkpoint"},
	{"cpumanager", "cpu_manager_state"},
	{"memorymanager", "memory_manager_state"},
	{"getorcreateoncheckpoint", "dra_manager_state"},
}

// stateFile returns the name of the state file that the text mentions, directly or by its manager, or "" if it mentions
// none.
func (s *skeleton) stateFile() string {
	for _, f := range fileSigns {
		if bytes.Contains(s.letters, []byte(f.sign)) {
			return f.file
		}
	}
	return ""
}

var (
	anyTime  = regexp.MustCompile(timePattern)
	jsonTime = regexp.MustCompile(`"ts":(\d{10})`) // seconds, or the first digits of milliseconds
	// eventAge finds the age of an event, which kubectl get puts before its type, and kubectl describe after its reason.
	eventAge = regexp.MustCompile(`(?:^|\s)((?:\d+[dhms])+)(?: \(x\d+ over \w+\))? +(?:Warning|Normal) |(?:Warning|Normal) +\S+ +((?:\d+[dhms])+) `)
	agePart  = regexp.MustCompile(`(\d{1,6})([dhms])`)
)

// when returns the time of a record as text, from the journal's prefix, klog's header, a JSON field, an event's age or
// any other time near its start, in that order. The age is 0 except for an event.
func (r *record) when() (text string, age time.Duration) {
	head := r.text[:min(len(r.text), maxPrefix)]
	if found := anyTime.Find(r.prefix); found != nil {
		return string(found), 0
	}
	if t, err := time.Parse("0102 15:04:05", string(r.stamp)); err == nil {
		return t.Format("Jan 02 15:04:05"), 0
	}
	if m := jsonTime.FindSubmatch(head); m != nil {
		seconds, _ := strconv.ParseInt(string(m[1]), 10, 64)
		return time.Unix(seconds, 0).UTC().Format(time.RFC3339), 0
	}
	if m := eventAge.FindStringSubmatch(string(head)); m != nil {
		text := cmp.Or(m[1], m[2])
		return text + " ago", parseAge(text)
	}
	return string(anyTime.Find(head)), 0
}

// parseAge reads an age as kubectl prints it, such as 2d3h.
func parseAge(text string) (age time.Duration) {
	units := []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second}
	for _, part := range agePart.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.Atoi(part[1])
		age += time.Duration(n) * units[strings.Index("dhms", part[2])]
	}
	return age
}
