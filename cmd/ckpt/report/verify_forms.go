package report

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/termtext"
)

// NodeAnswer is the answer for a node, for one kubelet or several.
type NodeAnswer struct {
	Preflight
	Node *node.Snapshot
	Name string
	// Told are the answers in words, for the kubelets in Preflight.Answers, and
	// FileVerdicts are the files on their own.
	Told         []Told
	FileVerdicts []File
	// Notes are true of the node whichever kubelet starts.
	Notes []kubelet.Finding
	// OwnUnknown: which kubelet the node has could not be found out, so that all
	// releases are answered for.
	OwnUnknown bool
	// Denied is what to run where the files may not be read; "": they may.
	Denied string
	// Steps: people are shown every check.
	Steps bool
}

// WriteNode writes the answer for a node.
func WriteNode(w io.Writer, form Format, a NodeAnswer, o Options) error {
	switch form {
	case JSON, JSONL:
		return writeJSON(w, a.object(), form == JSON)
	case NPD:
		_, err := io.WriteString(w, strings.TrimSpace(ascii(a.Line()))+"\n")
		return err
	case Prom:
		good := family("ckpt_kubelet_good", "Whether a kubelet will start and running pods keep what they hold. The installed release has current=true.")
		for _, t := range a.Told {
			if t.Outcome != Unknown {
				good.sample(t.Outcome == Good, "release", t.Release, "current", strconv.FormatBool(t.Release == a.Node.Kubelet.Release))
			}
		}
		if _, err := io.WriteString(w, good.out.String()); err != nil {
			return err
		}
		return preflightProm(w, a.Preflight)
	}
	p := page.New(o.Width, o.Color)
	a.write(p)
	_, err := p.WriteTo(w)
	return err
}

func (a *NodeAnswer) write(p *page.Page) {
	if a.Denied != "" {
		p.Answer(page.Caution, "The kubelet's files cannot be read: permission denied.", page.Row{Label: "next", Text: a.Denied})
		return
	}
	var once []page.Row
	for _, f := range a.Notes {
		once = append(once, page.Row{Label: "note", Text: f.Message})
	}
	if a.lacksFiles() {
		once = append(once, page.Row{Label: "note", Text: sosLacks})
	}
	if a.OwnUnknown {
		once = append(once, page.Row{Label: "note", Text: "no kubelet was found on this node: --kubelet names its release"})
	}
	for i, t := range a.joined() {
		if i > 0 {
			p.Line()
			once = nil
		}
		p.Answer(t.style(), t.subject+t.Sentence, append(t.Rows, once...)...)
	}
	if a.Steps {
		a.steps(p)
	}
}

func (t Told) style() page.Style {
	return map[Outcome]page.Style{Good: page.Good, Bad: page.Bad, Unknown: page.Caution}[t.Outcome]
}

// joint is what there is to say of several releases.
type joint struct {
	Told
	subject string
}

// joined says once what is true of several releases, of the newest first.
func (a *NodeAnswer) joined() (all []joint) {
	var releases [][]string
	rows := func(t Told) string { // which ckpt fix is told the release
		return strings.ReplaceAll(fmt.Sprint(t.Rows), " --kubelet "+t.Release, "")
	}
	for _, t := range slices.Backward(a.Told) {
		i := slices.IndexFunc(all, func(j joint) bool { return j.Sentence == t.Sentence && rows(j.Told) == rows(t) })
		if i < 0 {
			i = len(all)
			all, releases = append(all, joint{Told: t}), append(releases, nil)
		}
		releases[i] = append(releases[i], t.Release)
	}
	for i := range all {
		slices.Reverse(releases[i])
		all[i].subject = "kubelet " + releases[i][0]
		if len(releases[i]) > 1 {
			all[i].subject = "kubelets " + page.And(preflight.Ranges(releases[i])...)
		}
	}
	return all
}

// Line is the answer in one line, the reason first.
func (a *NodeAnswer) Line() string {
	if a.Denied != "" {
		return "the kubelet's files cannot be read: permission denied"
	}
	all := a.joined()
	for _, worst := range []Outcome{Bad, Unknown, Good} {
		for _, j := range all {
			if j.Outcome == worst && len(j.Problems) > 0 {
				does := " will start"
				if j.Outcome == Unknown {
					does = " cannot be judged"
				} else if j.Stops {
					does = " will not start"
				}
				return strings.Join(j.Problems, ", and ") + ": " + j.subject + does
			}
			if j.Outcome == worst {
				return j.subject + strings.TrimSuffix(j.Sentence, ".")
			}
		}
	}
	return "the start of the kubelet cannot be judged: " + a.Undecided
}

// nodeObject is the JSON of a node: names and order are a contract; new fields go to
// the end.
type nodeObject struct {
	preflightObject
	Node         string   `json:"node"`
	FileVerdicts []object `json:"fileVerdicts"`
	Answers      []spoken `json:"answers"`
}

// spoken is an answer as people read it.
type spoken struct {
	Release string   `json:"release"`
	Good    bool     `json:"good"` // it starts, and pods keep what they hold
	Answer  string   `json:"answer"`
	Causes  []string `json:"causes"`
	Fix     []string `json:"fix"` // in order
}

// advise says of each finding what people are told to do about it.
func (a *NodeAnswer) advise() {
	for i := range a.Report.Advice {
		ad := &a.Report.Advice[i]
		for _, t := range a.Told {
			if !slices.Contains(ad.Releases, t.Release) {
				continue // the newest of them comes last
			}
			ad.Do = strings.Join(t.Fix, "; then ") // of a finding that follows from another one
			for _, p := range t.said {
				if p.code != ad.Code || ad.Path != "" && p.path != ad.Path {
					continue
				}
				var texts []string
				for _, in := range p.fix {
					texts = append(texts, in.text)
				}
				if ad.Do = strings.Join(texts, "; then "); p.note != "" {
					ad.Instead = []string{p.note}
				}
			}
		}
		if at := strings.Index(ad.Do, "ckpt fix"); at >= 0 {
			ad.Tool, _, _ = strings.Cut(ad.Do[at:], ";")
		}
		for j := range a.Report.Findings {
			if f := &a.Report.Findings[j]; f.Code == ad.Code && (ad.Path == "" || f.Path == ad.Path) {
				f.Hint = ad.Do
			}
		}
	}
}

func (a *NodeAnswer) object() nodeObject {
	a.advise()
	obj := nodeObject{preflightObject: a.Preflight.object(), Node: a.Name, FileVerdicts: []object{}, Answers: []spoken{}}
	for _, f := range a.FileVerdicts {
		obj.FileVerdicts = append(obj.FileVerdicts, objectOf(f, Options{}))
	}
	for _, t := range a.Told {
		s := spoken{Release: t.Release, Good: t.Outcome == Good, Answer: "kubelet " + t.Release + t.Sentence, Causes: []string{}, Fix: notNil(t.Fix)}
		for _, r := range t.Rows {
			if r.Label == "cause" {
				s.Causes = append(s.Causes, r.Text)
			}
		}
		obj.Answers = append(obj.Answers, s)
	}
	return obj
}

func writeJSON(w io.Writer, value any, indent bool) error {
	enc := json.NewEncoder(termtext.JSONWriter(w))
	if indent {
		enc.SetIndent("", "  ")
	}
	return enc.Encode(value)
}

// worst is the answer that counts most: of the node's own release if that has it, or else
// of the newest.
func (a *NodeAnswer) worst() Told {
	for _, worst := range []Outcome{Bad, Unknown, Good} {
		for _, t := range a.Told {
			if t.Outcome == worst && a.Node != nil && t.Release == a.Node.Kubelet.Release {
				return t
			}
		}
		for _, t := range slices.Backward(a.Told) {
			if t.Outcome == worst {
				return t
			}
		}
	}
	return Told{Outcome: Unknown}
}
