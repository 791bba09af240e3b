package preflight

import (
	"fmt"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// Advice is what can be done about one cause, and its price.
type Advice struct {
	Code string `json:"code"` // of the finding
	// Path is that of the finding where several have the code.
	Path string `json:"path,omitempty"`
	// Releases are those of the answers that it is for.
	Releases []string `json:"releases"`
	// File is the state file it is about; empty: none, it is the configuration.
	File string `json:"file"`
	// Do is the smallest safe change, as people are told it.
	Do string `json:"do"`
	// Instead are other ways.
	Instead []string `json:"instead"`
	// Drain: pods hold something by the file, so deleting it is safe only after
	// a drain.
	Drain bool `json:"drain"`
	// Deleting says what it costs to delete the file.
	Deleting string `json:"deleting,omitempty"`
	// Lost is what is forgotten with the file.
	Lost []Holder `json:"lost"`
	// Tool is the command that does it without deleting, if there is one.
	Tool string `json:"tool,omitempty"`
}

// adviser knows the question, and reads each file once.
type adviser struct {
	q       *Question
	answers []Answer
	groups  []*group
	held    map[string][]Holder
	bad     map[string]bool // files that do not tell who holds what
}

func (a *adviser) holders(name string) []Holder {
	if a.held == nil {
		a.held, a.bad = map[string][]Holder{}, map[string]bool{}
	}
	held, known := a.held[name]
	if !known {
		var readable bool
		held, readable = a.q.Holders(name)
		a.held[name], a.bad[name] = held, !readable
	}
	return held
}

// about starts advice on a state file with the price of deleting it.
func (a *adviser) about(g *group, name string) Advice {
	held := a.holders(name)
	ad := Advice{Code: g.cause.Code, File: name, Lost: held, Drain: len(held) > 0, Instead: []string{}}
	if held == nil {
		ad.Lost = []Holder{}
	}
	switch {
	case a.bad[name] && len(held) == 0:
		ad.Drain = true
		ad.Deleting = "what pods hold by this file cannot be read from it, so take it that they hold something"
	case len(held) == 0:
		ad.Deleting = "nothing is lost: no pod holds anything by this file"
	default:
		ad.Deleting = undrainedPods(len(held), undrained[kubelet.KindOfName(name)])
	}
	if a.bad[name] && len(held) > 0 {
		ad.Deleting += "; the file is broken, so there may be more"
	}
	return ad
}

// undrained is what becomes of pods that go on running while a file is deleted and the
// kubelet started again. It admits them anew, as if they had nothing, and gives
// containers other CPUs, but not other memory.
var undrained = map[kubelet.Kind]string{
	kubelet.CPU:       "may be moved to other CPUs, or be stopped if none fit",
	kubelet.Memory:    "would keep memory that the kubelet promises to others as well",
	kubelet.Device:    "would keep devices that the kubelet gives to others as well",
	kubelet.DRA:       "would keep claims that the kubelet ignores, and does not prepare again",
	kubelet.Allocated: "would be taken for resized to what their specification says, whether or not the kubelet had granted that",
}

// undrainedPods says what pods meet that are not drained.
func undrainedPods(n int, what string) string {
	if n == 0 {
		return "pods, if they go on running, " + what
	}
	if n == 1 {
		return "1 pod, if it goes on running, " + what
	}
	return fmt.Sprintf("%d pods, if they go on running, %s", n, what)
}

// advise says of a cause which file it is about and what that holds. What to
// do depends on more than the files, and is for others to say.
func (a *adviser) advise(g *group) Advice {
	switch g.cause.Code {
	case finding.ConfigRefused.Code, finding.ConfigUnfit.Code, finding.FieldsIgnored.Code, finding.FieldTwice.Code, finding.NoConfigKind.Code,
		finding.ReservedSum.Code, finding.NoCPUs.Code:
		return Advice{Code: g.cause.Code, Instead: []string{}, Lost: []Holder{}}
	case finding.FileRefused.Code, finding.PolicyChanged.Code, finding.StateIgnored.Code, finding.DevicesIgnored.Code:
		return a.about(g, g.steps[0].Path)
	}
	return a.about(g, fileOf(g.steps[0]))
}

// judged returns what a file says; nil if it is not as it was written.
func (a *adviser) judged(name string) any {
	v := a.q.judge(name)
	if v.State != kubelet.StateOK {
		return nil
	}
	return v.Content
}

func fileOf(st Step) string {
	if st.Stage == StageMemoryStart {
		return MemoryManagerState
	}
	return CPUManagerState
}
