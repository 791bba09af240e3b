package startup

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

// checkScoreWeights returns the kubelet's error for an invalid value of the option numa-score-weights, and nil for a
// valid one. The value is a list such as cpu=2,example.com/gpu=10.
func checkScoreWeights(list string) error {
	const badName = "invalid resource name %q in weight entry %q: %s"
	seen := map[string]bool{}
	for entry := range strings.SplitSeq(list, ",") {
		entry = strings.TrimSpace(entry)
		name, number, isPair := strings.Cut(entry, "=")
		name = strings.TrimSpace(name)
		weight, err := strconv.Atoi(strings.TrimSpace(number))
		isNative := name == resourceCPU || name == resourceMemory || strings.HasPrefix(name, hugepagesPrefix)
		switch {
		case entry == "": // an empty entry, as after a trailing comma, is allowed
		case !isPair:
			return fmt.Errorf("invalid weight entry %q: expected resource=weight", entry)
		case name == "":
			return fmt.Errorf("empty resource name in weight entry %q", entry)
		case strings.HasPrefix(name, quotaPrefix):
			return fmt.Errorf(badName, name, entry, `must not use the "requests." prefix (reserved for quota notation)`)
		case !isNative && !isExtendedResource(name):
			return fmt.Errorf(badName, name, entry,
				"must be a known native resource (cpu, memory, hugepages-<size>) or a valid extended resource (e.g., nvidia.com/gpu)")
		case err != nil:
			return fmt.Errorf("invalid weight value for %q: %w", name, err)
		case weight < 0 || weight > 100:
			return fmt.Errorf("invalid weight entry %q: weight must be in range [0, 100], got %d", entry, weight)
		case seen[name]:
			return fmt.Errorf("duplicate resource %q in weight entries", name)
		}
		seen[name] = true
	}
	return nil
}

// quotaPrefix is what a resource quota puts before the name of a resource.
const quotaPrefix = "requests."

// isExtendedResource reports whether a name is valid for an extended resource, such as nvidia.com/gpu. It must have a
// domain outside kubernetes.io, and must remain a valid name with "requests." in front, as resource quotas write it.
func isExtendedResource(resource string) bool {
	domain, _, hasDomain := strings.Cut(resource, "/")
	return hasDomain && !strings.HasSuffix(domain, "kubernetes.io") && config.IsQualifiedName(quotaPrefix+resource)
}
