package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// A rule is one way in which a field can be invalid.
type rule struct {
	field string
	// other is a second field that the rule depends on, or "". It is blamed if field itself is not set, and its value
	// replaces {other} in text.
	other   string
	span    kubelet.Span // the releases that have the rule
	refuses condition    // is met by an invalid value
	// text is the kubelet's error. {} stands for the value; [setting.expand] has the other placeholders.
	text string
	// valid lists the allowed values of a rule that oneOf has made.
	valid []string
	// ofItems are the rules for each item of a list. If they are set, span, refuses, text and valid are not used.
	ofItems []rule
}

// refuse returns the rule that the kubelet fails with errorText if the value of a field meets the condition isInvalid.
func refuse(field string, isInvalid condition, errorText string) rule {
	return rule{field: field, refuses: isInvalid, text: errorText}
}

// notNegative returns the rule that a number is at least 0.
func notNegative(field string) rule {
	return refuse(field, below(0), invalid+"{name} {} must not be a negative number")
}

// between returns the rule that a number is within a range, including both ends.
func between(field string, least, most int) rule {
	return refuse(field, outside(least, most), fmt.Sprintf("%s{name} {} must be between %d and %d, inclusive", invalid, least, most))
}

// oneOf returns the rule that a field has one of the values in list; otherwise the kubelet fails with errorText. The
// values are separated by spaces, and a leading space allows the empty value.
func oneOf(field, errorText, list string) rule {
	valid := strings.Split(list, " ")
	refuses := func(s setting) bool { return !slices.ContainsFunc(valid, s.mayEqual) }
	return rule{field: field, refuses: refuses, text: errorText, valid: valid}
}

// mayEqual reports whether the setting has this value, or may have had it before it was masked. Old archives of ckpt
// masked even valid values, and kept only their length.
func (s setting) mayEqual(value string) bool {
	mayBeMasked := strings.Contains(s.text(), "xx") // archives before format 3 replace each masked character with x
	return value == s.text() || (len(value) == len(s.text()) && mayBeMasked)
}

// forEach returns a rule that applies other rules to each item of a list.
func forEach(list string, ofItems ...rule) rule { return rule{field: list, ofItems: ofItems} }

// from limits a rule to a release and later ones.
func (r rule) from(release string) rule { r.span.From = release; return r }

// until limits a rule to a release and earlier ones.
func (r rule) until(release string) rule { r.span.To = release; return r }

// or returns the rule with a second field, other. A fault is reported against other if the rule's own field is not set.
func (r rule) or(other string) rule { r.other = other; return r }

// when returns the rule restricted so that it refuses a value only if c is met too.
func (r rule) when(c condition) rule { r.refuses = all(c, r.refuses); return r }

// Violations returns the faults for which the kubelet refuses its configuration, in the kubelet's order. The kubelet
// validates at several stages of its start, and moment selects the rules of one stage. cgroupV1 says whether the
// machine has cgroup v1.
func (e *Effective) Violations(moment Moment, cgroupV1 bool) (faults []Fault) {
	for i := range rules[moment] {
		r := &rules[moment][i]
		blamed := e.fieldToBlame(r)
		if blamed == "" { // the configuration sets none of the rule's fields, so they have their defaults
			continue
		}
		value := e.setting(r.field)
		value.cgroupV1 = cgroupV1
		if r.ofItems != nil {
			faults = append(faults, r.itemFaults(value, blamed)...)
		} else if r.isBrokenBy(value) {
			faults = append(faults, r.faultOf(value, r.text, blamed))
		}
	}
	return faults
}

// itemFaults checks each item of list, a setting such as registerWithTaints, against the rules in r.ofItems. The faults
// are reported against the field blamed. It stops after maxItemFaults faults.
func (r *rule) itemFaults(list setting, blamed string) (faults []Fault) {
	for index, value := range list.items() {
		if len(faults) >= maxItemFaults {
			break
		}
		item := list
		item.value, item.index = value, index
		for i := range r.ofItems {
			if itemRule := &r.ofItems[i]; itemRule.isBrokenBy(item) {
				faults = append(faults, r.faultOf(item, itemRule.text, blamed))
			}
		}
	}
	return faults
}

// fieldToBlame returns the field against which a violation of the rule is reported: the rule's own field if the
// configuration sets it, or else the rule's second field. It returns "" if neither is set.
func (e *Effective) fieldToBlame(r *rule) string {
	if e.lookUp(r.field) != nil {
		return r.field
	}
	if r.other != "" && e.lookUp(r.other) != nil {
		return r.other
	}
	return ""
}

// isBrokenBy reports whether the kubelet of the setting's release has this rule, and refuses the value for it.
func (r *rule) isBrokenBy(value setting) bool { return r.span.Has(value.Release) && r.refuses(value) }

// faultOf returns the fault for a value that breaks the rule. errorText is the kubelet's error with its placeholders,
// and blamed is the field against which the fault is reported.
func (r *rule) faultOf(value setting, errorText, blamed string) Fault {
	// The fault shows the value of the blamed field, but the kubelet's error text is always about the rule's own field.
	shown := value
	if blamed != r.field {
		shown = value.sibling(blamed)
	}
	text := value.expand(errorText, r.other)
	return Fault{Path: blamed, Value: shown.text(), Text: text, Reason: textPrefixes.Replace(text)}
}

// textPrefixes removes the prefixes of an error, which only say at which point the kubelet found it.
var textPrefixes = strings.NewReplacer(invalid, "", noDependencies, "", noKubelet, "", noRun, "", badFlags, "", noLogging, "")

// maxItemFaults bounds the faults that are reported for the items of one list. Real lists have a few items.
const maxItemFaults = 1000

// setting is the value of a field, or of one item of it, in the configuration of a kubelet.
type setting struct {
	*Effective
	cgroupV1 bool   // the machine has cgroup v1; only [Effective.Violations] sets this
	field    string // such as "logging.format"; for an item, the field of its list
	value    any    // as decoded from JSON
	index    int    // for an item of a list, its index
}

// sibling returns the setting for the named field of the same configuration. If that field is not set, the value is its
// default.
func (s setting) sibling(field string) setting {
	s.field = field
	s.value = s.lookUp(field)
	if s.value == nil {
		s.value = defaults[field]
	}
	return s
}

// setting returns the value of a field such as "logging.format" in the configuration, or its default if it is not set.
func (e *Effective) setting(field string) setting { return setting{Effective: e}.sibling(field) }

// lookUp returns the value of a field such as "logging.format", or nil if the field is not set. The fields in the switch
// below are an exception: they never yield nil, so [Effective.Violations] checks their rules even if they are not set.
func (c *Config) lookUp(field string) any {
	// A Config that was built in code, and not decoded, has nothing in c.fields. So the fields below are read from the
	// typed fields of the struct, which every Config has.
	switch field {
	case "maxPods":
		return c.PodLimit()
	case "podsPerCore":
		return c.PodsPerCore
	case "topologyManagerPolicy":
		return c.TopologyManagerPolicy
	case "topologyManagerScope":
		return c.TopologyManagerScope
	case "reservedSystemCPUs":
		return c.ReservedSystemCPUs
	case "failCgroupV1":
		return c.FailCgroupV1 != nil && *c.FailCgroupV1
	case restartPeriod:
		return c.CrashLoopBackOff.MaxContainerRestartPeriod
	case pullPolicy:
		return c.ImagePullPolicy
	case "--node-labels":
		return c.labels
	}
	group, name := groupOf(c.fields, field)
	return group[name]
}

// groupOf returns the object within fields that has a field such as "logging.format", and the field's name there. The
// object is nil if it is missing.
func groupOf(fields map[string]any, field string) (group map[string]any, name string) {
	parent, rest, nested := strings.Cut(field, ".")
	if !nested {
		return fields, field
	}
	group, _ = fields[parent].(map[string]any)
	return groupOf(group, rest)
}

// text returns a single value as it is written. It returns "" for a list, an object or a missing value.
func (s setting) text() string {
	switch v := s.value.(type) {
	case string:
		return v
	case json.Number, int, int32, bool:
		return fmt.Sprint(v)
	}
	return ""
}

// number returns the setting's value as a number, or 0 if it is not one. A duration is converted to nanoseconds.
func (s setting) number() float64 {
	if d, isDuration := s.duration(); isDuration {
		return float64(d)
	}
	n, _ := strconv.ParseFloat(s.text(), 64)
	return n
}

// duration parses the value of a field whose type is a duration. isDuration is false for any other field.
func (s setting) duration() (d time.Duration, isDuration bool) {
	d, err := time.ParseDuration(s.text())
	return d, err == nil && fieldTable().find(s.field).kind == "v1.Duration"
}

// items returns the items of a list, or nil for any other value.
func (s setting) items() []any {
	items, _ := s.value.([]any)
	return items
}

// member returns the text under a key, if the setting's value is an object. It returns "" if there is no such text.
func (s setting) member(name string) string {
	object, _ := s.value.(map[string]any)
	text, _ := object[name].(string)
	return text
}

// printed returns the value as the kubelet prints it in errors.
func (s setting) printed() string {
	if d, isDuration := s.duration(); isDuration {
		return d.String()
	}
	return s.text()
}

// expand returns text, the error of a rule, with its placeholders filled in for the setting s. For example, {name} becomes the
// setting's name and {} its value. other names a second field of the configuration, whose value replaces {other}.
func (s setting) expand(text, other string) string {
	name := s.field
	if flag := FlagFor(s.field); flag != "" {
		name += " (" + flag + ")"
	}
	placeholders := strings.NewReplacer(
		`"{}"`, strconv.Quote(s.text()), // in quotes, the value is escaped as by %q
		"{}", s.printed(),
		"{name}", name,
		"{other}", s.sibling(other).printed(),
		"{seconds}", fmt.Sprint(time.Duration(s.number()).Seconds()),
		"{nanoseconds}", fmt.Sprint(int64(s.number())),
		"{previous}", previousRelease(s),
		"{labels}", fmt.Sprint(reservedLabels(s)),
		"{allowedLabels}", strings.Join(sorted.Unique(slices.Concat(kubeletLabels, s.vendorLabels)), ", "),
		"{cpuListError}", fmt.Sprint(cpuListError(s)),
		"{logSizeError}", fmt.Sprint(logSizeError(s)),
		"{signal}", signalWithoutGrace(s),
		"{taint}", fmt.Sprintf("{%s %s %s <nil>}", s.member("key"), s.member("value"), s.member("effect")), // nil is TimeAdded
	)
	return placeholders.Replace(text)
}

// previousRelease returns the minor release before the kubelet's own, such as "1.36" for 1.37.
func previousRelease(s setting) string {
	minor, _ := strconv.Atoi(strings.TrimPrefix(s.Release, "1."))
	return "1." + strconv.Itoa(minor-1)
}

// reservedLabels returns the keys in --node-labels that a kubelet may not set. It uses only the configuration of s, not its value.
func reservedLabels(s setting) []string {
	keys := Flag{Name: "node-labels", Value: s.labels}.ReservedLabels()
	return slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(s.vendorLabels, key) })
}

// ReservedLabels returns, for --node-labels, the keys that a kubelet may not set, sorted.
func (f Flag) ReservedLabels() (keys []string) {
	if f.Name != "node-labels" {
		return nil
	}
	for pair := range strings.SplitSeq(f.Value, ",") {
		key, _, _ := strings.Cut(pair, "=")
		key = strings.TrimSpace(key)
		namespace, _, hasNamespace := strings.Cut(key, "/")
		isWithin := func(domain string) bool { return strings.HasSuffix("."+namespace, "."+domain) }
		isAllowed := slices.Contains(kubeletLabels, key) || slices.ContainsFunc(kubeletNamespaces, isWithin)
		belongsToKubernetes := hasNamespace && (isWithin("kubernetes.io") || isWithin("k8s.io"))
		if belongsToKubernetes && !isAllowed {
			keys = append(keys, key)
		}
	}
	return sorted.Unique(keys)
}

// signalWithoutGrace returns the first signal of evictionSoft that needs a grace period and has none, or "". A signal whose
// threshold is 0% or 100% is off, and needs none.
func signalWithoutGrace(evictionSoft setting) string {
	thresholds, _ := evictionSoft.value.(map[string]any)
	periods, _ := evictionSoft.lookUp("evictionSoftGracePeriod").(map[string]any)
	for signal := range sorted.All(thresholds) {
		if !IsThresholdOff(evictionSoft.member(signal)) && periods[signal] == nil {
			return signal
		}
	}
	return ""
}

// cpuListError returns the error for a value that is not a list of CPUs such as "0-3,8", or nil.
func cpuListError(s setting) error {
	_, err := cpulist.ParseRanges(s.text())
	return err
}

// logSizeError returns the kubelet's error for a value of containerLogMaxSize, or nil if the value is valid.
func logSizeError(s setting) error {
	size, err := quantity.Parse(s.text())
	if err != nil {
		return err
	}
	// Plain fails for an amount that is not stored as an integer, such as 1.5Gi or 1000m.
	if _, isWhole := size.Plain(); !isWhole {
		return errors.New("invalid max log size")
	}
	return nil
}

// validValues returns the valid values of each field for which a rule lists them, by the name of the field.
func validValues() map[string][]string {
	values := map[string][]string{}
	for _, r := range slices.Concat(rules[:]...) {
		// The valid values are listed by the rule itself or, if the field is a list, by the rules for its items.
		for _, check := range append([]rule{r}, r.ofItems...) {
			values[r.field] = append(values[r.field], check.valid...)
		}
	}
	return values
}
