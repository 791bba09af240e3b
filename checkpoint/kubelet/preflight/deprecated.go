package preflight

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// Names of state files, stages of a start, and the changes that [Adopt] follows.
//
// Deprecated: Use [kubelet.Files] and [Cause.Code].
const (
	DRAManagerState    = startup.DRAManagerState
	AllocatedPods      = startup.AllocatedPods
	ActuatedPods       = startup.ActuatedPods
	PodStatusManager   = startup.PodStatusManager
	CPUManagerState    = startup.CPUManagerState
	MemoryManagerState = startup.MemoryManagerState
	DeviceCheckpoint   = startup.DeviceCheckpoint

	StageConfig          = startup.StageConfig
	StageValidation      = startup.StageValidation
	StageReservation     = startup.StageReservation
	StageTopology        = startup.StageTopology
	StageDRA             = startup.StageDRA
	StageCPUNew          = startup.StageCPUNew
	StageMemoryNew       = startup.StageMemoryNew
	StageAllocated       = startup.StageAllocated
	StageCPUStart        = startup.StageCPUStart
	StageMemoryStart     = startup.StageMemoryStart
	StageNodeAllocatable = startup.StageNodeAllocatable
	StageDevices         = startup.StageDevices
	StageStarted         = startup.StageStarted
	StageDisabled        = startup.StageDisabled

	AdoptPolicy   = remedy.AdoptPolicy
	AdoptCPUs     = remedy.AdoptCPUs
	AdoptReserved = remedy.AdoptReserved
	AdoptMemory   = remedy.AdoptMemory
)

// Machine is what a kubelet learns about its machine: Nodes, Sockets, CPUs, MemoryCapacity,
// CgroupV1, Offline, NoSMT, SystemZ and TopologyError. It has the methods Online and TurnOn.
//
// Deprecated: [Verify] reads the machine.
type Machine = machine.Machine

// Node is a NUMA node: ID, Memory, Hugepages, Cores and Distances.
//
// Deprecated: [Verify] reads the machine.
type Node = machine.Node

// Core is a physical core: ID, Socket, Threads and Uncore.
//
// Deprecated: [Verify] reads the machine.
type Core = machine.Core

// Hugepages are NumPages pages of PageSizeKiB.
//
// Deprecated: [Verify] reads the machine.
type Hugepages = machine.Hugepages

// Files is a map[string][]byte of state files by base name.
//
// Deprecated: [Verify] reads the files.
type Files = startup.Files

// MemoryReservation reserves the Limits of a NUMANode for the system.
//
// Deprecated: [Verify] reads the configuration.
type MemoryReservation = config.MemoryReservation

// Step is one check of a start: Stage, OK, Reached, Error, Prefix, Own, Warning, Path, File and
// Machine. Its method Because names the values that conflict.
//
// Deprecated: Use [Cause].
type Step = startup.Step

// Holder is a Pod with its CPUs, Memory, Devices and Allocated resources, and Why it may lose them.
//
// Deprecated: Use [Pod].
type Holder = startup.Holder

// Advice says what to do about a finding: Code, Path, Releases, File, Do, Instead, Drain,
// Deleting, Lost and Tool.
//
// Deprecated: Use [Action].
type Advice = assess.Advice

// ParseMachine reads the JSON that ckpt verify --machine takes.
//
// Deprecated: [Verify] reads the machine.
func ParseMachine(blob []byte) (Machine, error) { return machine.Parse(blob) }

// KnowsGate reports whether a release has a feature gate.
//
// Deprecated: [Verify] reports unknown gates.
func KnowsGate(release, name string) bool { return config.KnowsGate(release, name) }

// Ranges joins adjacent releases: 1.29–1.31, 1.34.
//
// Deprecated: A [Result] is about one release.
func Ranges(releases []string) []string { return startup.ReleaseRanges(releases) }

// ShellWord quotes text as one word for a shell.
//
// Deprecated: The commands in an [Action] are quoted.
func ShellWord(text string) string { return termtext.ShellWord(text) }

// Config is part of a KubeletConfiguration. The zero Config is the default one.
//
// Deprecated: [Verify] reads the configuration, and [Options.Settings] change it.
type Config struct {
	CPUManagerPolicy             string
	CPUManagerPolicyOptions      map[string]string
	MemoryManagerPolicy          string
	TopologyManagerPolicy        string
	TopologyManagerScope         string
	TopologyManagerPolicyOptions map[string]string
	ReservedMemory               []MemoryReservation
	SystemReserved               map[string]string
	KubeReserved                 map[string]string
	ReservedSystemCPUs           string
	SystemReservedCgroup         string
	KubeReservedCgroup           string
	EvictionHard                 map[string]string // nil: the default thresholds
	MergeDefaultEvictionSettings bool
	FeatureGates                 map[string]bool
	IgnoreEvictionThreshold      bool // --experimental-allocatable-ignore-eviction

	doc    []byte // releases differ in the fields that they know
	broken []config.Refusal
}

// ParseConfig reads a KubeletConfiguration in JSON. After an error, no kubelet starts with the result.
//
// Deprecated: [Verify] reads the configuration.
func ParseConfig(doc []byte) (c Config, err error) {
	if string(bytes.TrimSpace(doc)) == "null" { // which decodes as the default configuration
		const text = `"null" is no JSON object`
		return Broken(text, true), errors.New("kubelet configuration: " + text)
	}
	c.doc = append([]byte{}, doc...)
	parsed := config.ParseEdited(doc, func(decoded *config.Config) { copyFields(&c, decoded) })
	if newest := parsed.In(parsed.LastReadable(Releases())); newest.Unreadable {
		return c, errors.New("kubelet configuration: " + newest.Refusals[0].Lines[0])
	}
	return c, nil
}

// Broken is a configuration that stops every kubelet with text, or with something like it if own.
//
// Deprecated: [Verify] reads the configuration.
func Broken(text string, own bool) Config {
	return Config{broken: []config.Refusal{{Lines: []string{text}, Faults: []config.Fault{{Text: text}}, Own: own}}}
}

// copyFields copies the exported fields that two structs have in common. The deprecated structs
// are subsets of the engine's; as aliases they would make all of those public.
func copyFields[To, From any](to *To, from *From) {
	for field, value := range reflect.ValueOf(from).Elem().Fields() {
		if dst := reflect.ValueOf(to).Elem().FieldByName(field.Name); dst.CanSet() && dst.Type() == field.Type {
			dst.Set(value)
		}
	}
}

// Question is the input of a simulated start.
//
// Deprecated: Use [Verify].
type Question struct {
	Releases   []string        // empty: all of [Releases]
	Gates      map[string]bool // override those of Config
	Machine    Machine
	Config     Config
	Files      Files
	Backups    Files                           // earlier contents, named FILE.SUFFIX
	Containers map[string]kubelet.ContainerRef // by ID, for files from before 1.18
	Lenient    bool                            // ignore unknown fields in Config, as a kubelet does
	Only       kubelet.Kind                    // start only the CPU or the memory manager
}

func (q Question) startupInput() (to startup.Input) {
	copyFields(&to, &q)
	fill := func(c *config.Config) { copyFields(c, &q.Config) }
	switch {
	case q.Config.broken != nil:
		to.Config = config.OfFields(config.Config{Unreadable: true, Refusals: q.Config.broken})
	case q.Config.doc != nil:
		to.Config = config.ParseEdited(q.Config.doc, fill)
	default:
		to.Config.SetFields(fill)
	}
	return to
}

// Answer says how the kubelet of one release starts.
//
// Deprecated: Use [Result].
type Answer struct {
	Release           string               `json:"release"`
	Gates             map[string]bool      `json:"gates"`
	Starts            bool                 `json:"starts"`
	Random            bool                 `json:"random"`             // map order decides among Possible
	Error             string               `json:"error"`              // as the kubelet logs it
	Possible          []string             `json:"possible,omitempty"` // errors; "" is a start
	Stage             string               `json:"stage"`
	Panics            bool                 `json:"panics,omitempty"`
	Undecided         string               `json:"undecided,omitempty"` // why the answer is unknown
	ReservedCPUs      string               `json:"reservedCPUs"`
	Reservation       map[string]string    `json:"reservation,omitempty"`
	AllocatableCPUs   string               `json:"allocatableCPUs,omitempty"`
	AllocatableMemory []kubelet.Block      `json:"allocatableMemory,omitempty"`
	Steps             []Step               `json:"steps"`
	CPU               *kubelet.CPUState    `json:"-"` // the state after the start
	Memory            *kubelet.MemoryState `json:"-"`
	CPUWritten        bool                 `json:"-"` // the manager writes a new file
	MemoryWritten     bool                 `json:"-"`

	question *Question // nil: Unknown.Limit cannot repeat the start
}

func answerOf(from startup.Result, q *Question) Answer {
	a := Answer{question: q}
	copyFields(&a, &from)
	return a
}

// Cause names the values in a CPU or memory file that stop the kubelet; "" if there are none.
func (a Answer) Cause() string {
	for _, st := range a.Steps {
		if a.Error != "" && st.Error == a.Error && !a.Random && (st.Stage == StageCPUStart || st.Stage == StageMemoryStart) {
			return st.Because()
		}
	}
	return ""
}

// Start simulates the start of each release. It does not say whether pods keep their assignments.
//
// Deprecated: Use [Verify].
func Start(q Question) (answers []Answer, err error) {
	starts, err := startup.Start(q.startupInput())
	for _, start := range starts {
		answers = append(answers, answerOf(start, &q))
	}
	return answers, err
}

// Unknown is what could not be read on a node.
//
// Deprecated: Use [Result.Gaps].
type Unknown struct {
	Files  map[string]string // why, by base name
	Config string            // the configuration file that was not found
}

func (u Unknown) asGaps() (gaps gap.List) {
	if u.Config != "" {
		gaps.Add(gap.Config, u.Config, fmt.Errorf("%s does not exist", u.Config))
		gaps[0].Next = "look for --config= on the kubelet's command line"
	}
	for _, name := range sorted.Keys(u.Files) {
		if why := u.Files[name]; why != "" {
			gaps.Add(gap.StateFile, name, errors.New(why))
		}
	}
	return gaps
}

// Limit repeats the starts, and leaves those undecided that depend on what is unknown. An answer
// that is not from [Start] cannot be repeated, and becomes undecided.
func (u Unknown) Limit(answers []Answer) []Answer {
	limited, gaps := slices.Clone(answers), u.asGaps()
	if gaps == nil {
		return limited
	}
	for i, a := range answers {
		limited[i] = Answer{Release: a.Release, Gates: a.Gates, Stage: StageConfig, Undecided: gaps[0].Err.Error()}
		if a.question != nil {
			q := a.question.startupInput()
			q.Releases, q.Gaps = []string{a.Release}, gaps
			if starts, err := startup.Start(q); err == nil {
				limited[i] = answerOf(starts[0], nil) // a repeat would lose these gaps
			}
		}
	}
	return limited
}

// Circumstances are what is known besides the Question.
//
// Deprecated: [Verify] finds them out.
type Circumstances struct {
	NoKind  []string // configuration files without apiVersion and kind
	Twice   []string // a sentence for each duplicate field
	Dir     string   // of the state files; empty: the default
	Flags   string   // for the commands that are advised
	Planned bool     // the question is about a change that is not made yet
	Lost    string   // why the machine's topology could not be read
	NoDir   string   // the kubelet's directory, if it is missing
	Unknown Unknown
}

// Report lists findings and advice.
//
// Deprecated: Use [Result].
type Report struct {
	Findings []kubelet.Finding `json:"findings"`
	Advice   []Advice          `json:"advice"`
}

// Explain returns the findings and advice of ckpt verify for q, for the releases of answers.
//
// Deprecated: Use [Verify].
func Explain(q Question, answers []Answer, c Circumstances) Report {
	snap := &node.Snapshot{Input: q.startupInput(), NoDir: c.NoDir != "", Live: true}
	snap.Dir = cmp.Or(c.NoDir, c.Dir, node.StateDir)
	snap.HostDir, snap.Source = snap.Dir, config.SourceOf(snap.Config)
	snap.Gaps = c.Unknown.asGaps()
	snap.Machine.TopologyError = c.Lost
	snap.Kubelet.Running = c.Planned // so the node can still be drained
	if len(q.Releases) > 0 || len(answers) != len(Releases()) {
		snap.Releases = nil
		for _, a := range answers {
			snap.Releases = append(snap.Releases, a.Release)
		}
	}
	if c.Flags == "" && c.Dir != "" && c.Dir != node.StateDir { // or the commands would be for this machine's files
		c.Flags = "--kubelet-flags " + termtext.ShellWord("--root-dir="+termtext.ShellWord(c.Dir))
		if root, mounted := strings.CutSuffix(c.Dir, node.StateDir); mounted {
			c.Flags = "--root " + termtext.ShellWord(root)
		}
	}
	r := Report{[]kubelet.Finding{}, []Advice{}}
	ctx, cancel := context.WithTimeout(context.Background(), assess.Patience)
	defer cancel()
	flags := strings.TrimRight(" "+strings.TrimSpace(c.Flags), " ") // with a space before them, if there are any
	if result, err := assess.Node(ctx, snap, assess.Options{LastResort: true, Flags: assess.NodeFlags{Local: flags}}); err != nil {
		r.Findings = append(r.Findings, finding.Undecided.At("", strings.Join(snap.Releases, ", "), err))
	} else if len(answers) > 0 {
		r = Report{result.Findings, withoutLossyTools(result)}
	}
	for _, text := range c.Twice {
		r.Findings = append(r.Findings, finding.FieldTwice.At("", text))
	}
	for _, name := range c.NoKind {
		if q.Only == "" {
			r.Findings = append(r.Findings, finding.NoConfigKind.At("", name+" lacks apiVersion and kind, so no kubelet takes it"))
		}
	}
	return r
}

// withoutLossyTools clears Tool where it takes something from pods: callers of Explain may
// run it without a drain. Do still names the command.
func withoutLossyTools(r *assess.Result) []Advice {
	lossy := map[string]bool{}
	for _, answer := range r.Answers {
		for _, p := range answer.Problems {
			for _, a := range slices.Concat(p.Actions, answer.Actions) {
				lossy[a.Command] = a.AllowLoss
			}
		}
	}
	for i, ad := range r.Advice {
		if lossy[ad.Tool] {
			r.Advice[i].Tool = ""
		}
	}
	return r.Advice
}

// Adoption is a state file rewritten for a changed node, with all assignments as they were.
//
// Deprecated: Run the command of [ActionRunFix].
type Adoption struct {
	Change  string           `json:"change"` // AdoptPolicy, AdoptCPUs, AdoptReserved or AdoptMemory
	File    string           `json:"file"`
	Release string           `json:"release"`
	Bytes   []byte           `json:"-"`
	Changes []kubelet.Change `json:"changes"`
	Before  Answer           `json:"before"`
	After   Answer           `json:"after"`
}

// NotAdoptedError says why a file is left as it is.
//
// Deprecated: Only [Adopt] returns it.
type NotAdoptedError struct {
	File   string
	Reason string
	Before Answer
}

func (e *NotAdoptedError) Error() string {
	return fmt.Sprintf("%s is not adopted: %s", e.File, e.Reason)
}

// Adopt rewrites the CPU or memory file for the one release in q.Releases, after the policy was
// turned on, CPUs were added, strictly reserved CPUs moved, or memory drifted. For any other
// change, and if a pod might lose something, it returns a [*NotAdoptedError].
//
// Deprecated: Run the command of [ActionRunFix].
func Adopt(q Question, file string) (Adoption, error) {
	q.Only = kubelet.KindOfName(file)
	a, err := remedy.Adopt(q.startupInput(), file)
	switch {
	case err != nil:
		return Adoption{}, err
	case a.Refusal != "":
		return Adoption{}, &NotAdoptedError{file, a.Refusal, answerOf(a.Before, &q)}
	}
	return Adoption{a.Change, a.File, a.Release, a.Bytes, a.Changes, answerOf(a.Before, &q), answerOf(a.After, nil)}, nil
}
