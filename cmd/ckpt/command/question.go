package command

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// Descriptions of flags that several commands have.
const (
	gatesUsage      = "assume these feature `GATES`, such as PodLevelResourceManagers=true; separate several with commas"
	policyUsage     = "assume that the kubelet has this `POLICY` (default: the policy in the file)"
	containersUsage = "for the files of kubelet 1.17 and older, read the output of \"crictl ps -a -o json\" from `FILE`"
)

// kindUsage returns the description of --kind.
func kindUsage() string {
	return "the `KIND` of state file: " + strings.Join(kindNames(), ", ") + " (default: detected from the name and content)"
}

// fileFlags holds the flags that say how a single file is judged.
type fileFlags struct {
	releases   []string
	gates      []string
	policy     string
	kind       string
	containers string
}

func (q *fileFlags) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&q.gates, "gates", nil, gatesUsage)
	f.StringVar(&q.policy, "policy", "", policyUsage)
	f.StringVar(&q.kind, "kind", "", kindUsage())
	f.StringVar(&q.containers, "containers", "", containersUsage)
}

// kubeletOptions validates the flags, and returns them as options for judging a file. It reads the file of
// --containers with r.
func (q *fileFlags) kubeletOptions(r *input.Reader) (kubelet.Options, error) {
	var opts kubelet.Options
	for _, name := range q.releases {
		release, err := parseRelease(name)
		if err != nil {
			return opts, err
		}
		opts.Releases = collections.AppendUnique(opts.Releases, release)
	}
	gates, err := parseGates(q.gates, checkFileGate)
	if err != nil {
		return opts, err
	}
	opts.Gates = gates
	for _, release := range opts.Releases {
		if err := kubelet.CheckGates(release, opts.Gates); err != nil {
			return opts, fmt.Errorf("--gates: %w", err)
		}
	}
	isKnownPolicy := slices.ContainsFunc(policyNames(), func(p string) bool { return strings.EqualFold(p, q.policy) })
	if q.policy != "" && !isKnownPolicy {
		return opts, unknownValueError("--policy", q.policy, policyNames())
	}
	opts.Policy = q.policy
	if q.kind != "" && !slices.Contains(kindNames(), q.kind) {
		return opts, unknownValueError("--kind", q.kind, kindNames())
	}
	opts.Kind = kubelet.Kind(q.kind)
	if q.containers == "" {
		return opts, nil
	}
	c, err := r.ReadFile(q.containers, nil)
	if err != nil {
		return opts, asUndecided(err)
	}
	opts.Containers, err = host.ParseContainers(c.Bytes, nil /* pods */)
	if err != nil {
		return opts, asUndecided(fmt.Errorf("%q: %w", q.containers, err))
	}
	return opts, nil
}

// judgeBytes returns only the verdict from the judgement of blob, the content of the file called name.
func judgeBytes(name string, blob []byte, opts kubelet.Options) kubelet.Verdict {
	return judgement.Of(blob, judgement.Question{Name: name, Options: opts}).Verdict
}

// withFileName returns opts with FileName set to path. If path is a pipe, it returns opts unchanged.
func withFileName(opts kubelet.Options, path string) kubelet.Options {
	if !pipename.Is(path) {
		opts.FileName = path
	}
	return opts
}

// policyNames returns the values of --policy.
func policyNames() []string {
	// --policy ignores case, so the first two names also stand for the memory manager's None and Static.
	return []string{config.CPUPolicyNone, config.CPUPolicyStatic, config.MemoryPolicyBestEffort}
}

// kindNames returns the kinds of state files, such as cpu, which are the values of --kind. The list is computed only
// once, because the help of most commands has it.
var kindNames = sync.OnceValue(func() []string {
	var names []string
	for _, f := range kubelet.Formats() {
		names = append(names, string(f.Kind))
	}
	return slices.Clip(slices.Compact(names))
})

func releaseNames() []string {
	var names []string
	for _, r := range kubelet.Releases() {
		names = append(names, r.Name)
	}
	return names
}

// gateNames returns the feature gates that change a state file.
func gateNames() []string {
	return []string{kubelet.GateExclusiveCPUResize, kubelet.GatePodLevelResourceManagers}
}

// parseRelease returns the minor release, such as "1.35", for a value of --kubelet such as 1.35, v1.35 or v1.35.4. It
// ignores surrounding spaces, which may follow the commas of a list. It fails for a release that ckpt does not know.
func parseRelease(text string) (string, error) {
	if r, ok := kubelet.ParseRelease(strings.TrimSpace(text)); ok {
		return r.Name, nil
	}
	if text == host.Current || text == host.Next {
		return "", fmt.Errorf("--kubelet: %q needs a node; for a single file, use one of %s", text, strings.Join(releaseChoices(), ", "))
	}
	return "", unknownValueError("--kubelet", text, releaseChoices())
}

// releaseChoices lists the values of --kubelet for a single file. It explains the one release that is far older than the rest.
func releaseChoices() []string {
	names := releaseNames()
	return append(names[1:], "or "+names[0]+" for the oldest CPU and device formats")
}

// parseGates turns the values of --gates, such as Name=true, into a map, which is nil for an empty list. checkName
// returns an error for a feature gate that is not allowed.
func parseGates(list []string, checkName func(name string) error) (gates map[string]bool, err error) {
	for _, text := range list {
		name, value, _ := strings.Cut(text, "=")
		on, err := strconv.ParseBool(value)
		if err != nil {
			return nil, fmt.Errorf("--gates: %q is not Name=true or Name=false", text)
		}
		if err := checkName(name); err != nil {
			return nil, err
		}
		if was, set := gates[name]; set && was != on {
			return nil, fmt.Errorf("--gates: %s is both true and false", name)
		}
		if gates == nil {
			gates = map[string]bool{}
		}
		gates[name] = on
	}
	return gates, nil
}

// checkFileGate returns an error unless name is one of the feature gates that affect a state file.
func checkFileGate(name string) error { return checkValue("--gates", name, gateNames()) }

func unknownValueError(flag, value string, known []string) error {
	return fmt.Errorf("%s: %q is not supported; use one of %s", flag, value, strings.Join(known, ", "))
}

// checkValue returns an error unless the value of a flag is among the known ones.
func checkValue(flag, value string, known []string) error {
	if !slices.Contains(known, value) {
		return unknownValueError(flag, value, known)
	}
	return nil
}
