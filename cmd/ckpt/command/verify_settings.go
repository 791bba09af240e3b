package command

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// fileSettings says what the flags about a node mean for a file that is checked without one. A flag either changes how
// the file is judged, or is reported as unchecked. Otherwise a valid file could pass for a good node.
type fileSettings struct {
	// policies has the policy that --set gives to each kind of file. policyFlags has the flag that gave it, such as
	// "--set cpuManagerPolicy".
	policies, policyFlags map[kubelet.Kind]string
	// policy is the value of --policy.
	policy string
	// gates are the feature gates of --set that change a file, in the form that --gates takes.
	gates []string
	// needNode are the flags that mean nothing for any single file, such as "--machine".
	needNode []string
}

// policySettings maps the fields and flags that select a policy to the kind of file that records it.
var policySettings = map[string]kubelet.Kind{
	"cpuManagerPolicy": kubelet.CPU, "cpu-manager-policy": kubelet.CPU,
	"memoryManagerPolicy": kubelet.Memory, "memory-manager-policy": kubelet.Memory,
}

// fileSettings works out which of the flags that describe a node, such as --set and --machine, also apply to a file
// without its node, and which cannot be checked there. It fails if a value of --set is malformed, or is a setting that
// no kubelet has.
func (o *verifyOptions) fileSettings(cmd *cobra.Command) (fileSettings, error) {
	s := fileSettings{policies: map[kubelet.Kind]string{}, policyFlags: map[kubelet.Kind]string{}, policy: o.policy}
	for _, setting := range o.set {
		name, value, hasValue := strings.Cut(setting, "=")
		if !hasValue {
			return s, fmt.Errorf("--set: %q is not FIELD=VALUE", setting)
		}
		var scratch config.Source // applying the setting to an empty configuration validates it
		if err := scratch.Change(setting, nil /* all releases */); err != nil {
			return s, &host.SettingError{Setting: setting, Err: err}
		}
		s.add(name, value)
	}
	for _, name := range []string{"config", "config-dir", "kubelet-flags", "machine", "sysfs", "procfs"} {
		if cmd.Flags().Changed(name) {
			s.needNode = append(s.needNode, "--"+name)
		}
	}
	return s, nil
}

// add records what --set name=value means for a file that is judged without its node. A valid policy applies to the
// files of its manager, unless it contradicts --policy. A feature gate applies if it affects a state file. Any other
// setting can be checked only on a node, and goes into s.needNode.
func (s *fileSettings) add(name, value string) {
	// kind is the kind of state file whose policy this setting chooses. For any other setting, config.PoliciesOf[kind] is empty.
	kind := policySettings[name]
	agreesWithPolicyFlag := s.policy == "" || strings.EqualFold(s.policy, value)
	gate, isGate := strings.CutPrefix(name, "featureGates.")
	_, parseErr := strconv.ParseBool(value)
	isBool := parseErr == nil
	switch {
	case slices.Contains(config.PoliciesOf[kind], value) && agreesWithPolicyFlag:
		s.policies[kind], s.policyFlags[kind] = value, "--set "+name
	case isGate && checkFileGate(gate) == nil && isBool:
		s.gates = append(s.gates, gate+"="+value)
	default:
		s.needNode = collections.AppendUnique(s.needNode, "--set "+name)
	}
}

// unchecked returns the flags that have no effect on the verdict of a file of this kind. For example, --machine means
// nothing for a file without its node, and a memory manager policy means nothing for a CPU state file.
func (s *fileSettings) unchecked(kind kubelet.Kind) []string {
	unchecked := slices.Clone(s.needNode)
	for kindOfFlag, flag := range sorted.All(s.policyFlags) { // the policies that were given with --set
		if kindOfFlag != kind {
			unchecked = append(unchecked, flag)
		}
	}
	kindHasPolicies := config.PoliciesOf[kind] != nil
	isPolicyOfOtherKind := s.policy != "" && kindHasPolicies && judgement.PolicyAsSpelledBy(s.policy, kind) == ""
	if isPolicyOfOtherKind {
		unchecked = append(unchecked, "--policy "+s.policy)
	}
	return unchecked
}
