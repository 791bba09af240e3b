package assess

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// fieldValues are the valid values of the fields that have only a few.
var fieldValues = map[string][]string{
	"cpuManagerPolicy":      {config.CPUPolicyNone, config.CPUPolicyStatic},
	"memoryManagerPolicy":   {config.MemoryPolicyNone, config.MemoryPolicyStatic},
	"topologyManagerPolicy": {"none", "best-effort", "restricted", "single-numa-node"},
	"topologyManagerScope":  {"container", "pod"},
}

const numaLimitField = "topologyManagerPolicyOptions.max-allowable-numa-nodes"

// numaLimit returns the smallest value of numaLimitField that the kubelet accepts on this machine: the number of NUMA
// nodes, but no less than the kubelet's default.
func (s *Scenario) numaLimit() string {
	return strconv.Itoa(max(startup.DefaultMaxNUMANodes, len(s.Node.Machine.Nodes)))
}

// correctionsForValue returns the corrections for a value that the kubelet refuses, in this order: the key or value
// that was probably meant, the policy that the state file records, and removing the field. For the limit of NUMA nodes,
// raising it to fit the machine comes first. reservedMemory and reservedSystemCPUs only get newly computed values.
func (s *Scenario) correctionsForValue(p problem.Problem) (all []candidate) {
	switch {
	case strings.HasPrefix(p.Field, "reservedMemory"):
		return s.validMemoryReservations()
	case p.Field == "reservedSystemCPUs":
		return s.initialCPUReservations()
	case p.Field == numaLimitField:
		all = append(all, changing(s.setTextAction(p.Field, s.numaLimit())))
	}
	if key := s.correctMisspeltKey(p.Field); key != "" {
		all = append(all, changing(s.removeAction(p.Field), s.setTextAction(key, p.Was)))
	}
	if value := correctMistypedValue(p.Field, p.Was); value != "" {
		all = append(all, changing(s.setTextAction(p.Field, value)))
	}
	all = append(all, s.recordedPolicyEdits(p.Field)...)
	return append(all, givingUp(s.removeAction(p.Field)))
}

// correctMisspeltKey takes a field of the form GROUP.KEY, and returns it with the key replaced by the most similar one
// that this release knows; "" if the key is valid, or none is similar.
func (s *Scenario) correctMisspeltKey(field string) string {
	group, key, _ := strings.Cut(field, ".")
	known := startup.KnownKeys(s.Start.Release, group)
	if near := config.NearestName(key, known); near != "" && near != key {
		return group + "." + near
	}
	return ""
}

var (
	// looseAmount is an amount as people write it, such as "400MB" or "1 gib".
	looseAmount = regexp.MustCompile(`(?i)^([0-9.]+) ?([kmgt])(i?)b?$`)
	// looseBooleans are the words that YAML takes for booleans, and Go does not.
	looseBooleans = map[string]string{"yes": "true", "on": "true", "no": "false", "off": "false"}
)

// correctMistypedValue returns the valid value that a refused one probably stands for; "" if there is none. It mends
// case, abbreviations and spelling, units such as "400MB", and booleans such as "yes".
func correctMistypedValue(field, refused string) string {
	for _, value := range fieldValues[field] {
		if refused != "" && strings.HasPrefix(strings.ToLower(value), strings.ToLower(refused)) {
			return value
		}
	}
	if m := looseAmount.FindStringSubmatch(refused); m != nil && !strings.HasSuffix(field, ".cpu") {
		unit := strings.ToUpper(m[2]) + strings.ToLower(m[3])
		if unit == "K" {
			unit = "k"
		}
		return m[1] + unit
	}
	return cmp.Or(config.NearestName(refused, fieldValues[field]), looseBooleans[strings.ToLower(refused)])
}
