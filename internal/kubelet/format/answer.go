package format

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Answer is what one kubelet does with the file.
type Answer[S any] struct {
	release.Kubelet
	*Restored[S]
}

// Restored is what a generation of kubelets makes of the file.
type Restored[S any] struct {
	Outcome Outcome
	Error   string   // what the kubelet logs
	Others  []string // errors that map order may put in its place
	Crashes bool     // it does not return the error but panics
	// OtherPolicy: it refuses the file only as that was written under another policy.
	OtherPolicy bool
	Lost        []string // paths into the content that it ignores
	// Stops says why it does not start although it reads the file, and Frees what it
	// gives to other pods although pods have it by the file, as far as the file
	// alone tells.
	Stops, Frees string

	Read *Version[S] // what it took the file for; nil: no attempt passed
	Held *S          // what it holds then

	unsigned bool // it passed without a checksum
	worded   bool // Error has words of encoding/json
}

// answer fills in what each kubelet does.
func (j *judging[S]) answer() {
	var full *S
	if j.Content != nil {
		full = j.is.asWritten()
	}
	type code struct {
		*Generation[S]
		release.Kubelet
	}
	known := map[code]*Restored[S]{}
	restored := func(g *Generation[S], since release.Minor, gates release.Gates) *Restored[S] {
		c := code{g, release.Kubelet{Release: since, Gates: gates}}
		if known[c] == nil {
			known[c] = &Restored[S]{}
			j.restore(g, c.Kubelet, full, known[c])
		}
		return known[c]
	}
	generations := j.kind.Generations()
	for _, k := range Kubelets(j.kind, j.Question) {
		g := generationOf(generations, k)
		a := restored(g, g.Since, k.Gates)
		hasNewerDecoder := g.Since < newWords && newWords <= k.Release
		if a.Outcome == Refused && a.worded && hasNewerDecoder {
			a = restored(g, newWords, k.Gates)
		}
		j.Kubelets = append(j.Kubelets, Answer[S]{k, a})
	}
}

// Kubelets returns those that q asks for and that know the file, the oldest release first.
func Kubelets[S any](kind Kind[S], q *Question) (all []release.Kubelet) {
	for _, r := range release.All() {
		switch {
		case len(q.Releases) > 0 && !slices.Contains(q.Releases, r.Minor):
		case q.Gates != nil:
			all = append(all, release.Configured(r.Minor, kind.Gates(), q.Gates))
		default:
			all = append(all, release.Settings(r.Minor, kind.Gates())...)
		}
	}
	return slices.DeleteFunc(all, func(k release.Kubelet) bool { return WrittenBy(kind, k) == nil })
}

// Unreadable returns what each kubelet does that cannot read the file: it ends with
// the error, of the path where it looks for it.
func Unreadable[S any](kind Kind[S], q *Question, readError func(path string) error) (answers []Answer[S]) {
	for _, k := range Kubelets(kind, q) {
		err := readError(path(kind, k, &q.Node))
		refusal := &Restored[S]{}
		refusal.setOutcome(kind, nil, err, k, &q.Node)
		answers = append(answers, Answer[S]{Kubelet: k, Restored: refusal})
	}
	return answers
}

// restore fills in what the code of a generation makes of the file.
func (j *judging[S]) restore(g *Generation[S], k release.Kubelet, full *S, a *Restored[S]) {
	restored, err := j.runAttempts(g, k, a)
	a.setOutcome(j.kind, restored, err, k, &j.Node)
	if restored == nil || full == nil {
		return
	}
	a.Lost = j.kind.Lost(full, restored)
	if len(a.Lost) == 0 {
		// The kubelet restores everything, so its state has the same faults as the file.
		a.Stops = whatStopsKubelet(j.kind, j.faults)
		return
	}
	// The kubelet ignores a part of the file. The rest may contradict itself, or leave resources unassigned.
	a.Outcome = Lossy
	a.Stops = whatStopsKubelet(j.kind, Faults(j.kind, restored))
	if a.Stops == "" {
		a.Stops, a.Frees = j.kind.Without(j.Content, restored)
	}
}

// whatStopsKubelet says what keeps a kubelet from starting with content that has these
// faults; "" if nothing does.
func whatStopsKubelet[S any](kind Kind[S], faults []finding.Finding) string {
	if !kind.Strict() {
		return ""
	}
	for _, f := range faults {
		if f.Severity == finding.Error {
			return f.Message
		}
	}
	return ""
}

// Restore returns what a kubelet makes of content that it has read.
func Restore[S any](kind Kind[S], content *S, k release.Kubelet, node *Node) *Restored[S] {
	held, err := kind.Restore(content, false, k, node)
	a := &Restored[S]{}
	a.setOutcome(kind, held, err, k, node)
	return a
}

// setOutcome fills in how a start ends that restores held, or stops over err.
func (a *Restored[S]) setOutcome(kind Kind[S], held *S, err error, k release.Kubelet, node *Node) {
	if err == nil {
		a.Outcome, a.Held = Accepted, held
		return
	}
	a.Outcome = Refused
	words := func(err error) string { return kind.Refusal(err, k, path(kind, k, node)) }
	var crash Crash
	var several OneOf
	_, a.OtherPolicy = errors.AsType[OtherPolicy](err)
	switch {
	case errors.As(err, &crash):
		a.Error, a.Crashes = crash.Error(), true
	case errors.As(err, &several):
		a.Error = words(several[0])
		for _, other := range several[1:] {
			a.Others = append(a.Others, words(other))
		}
	default:
		a.Error = words(err)
	}
}

// runAttempts runs the attempts of a generation.
func (j *judging[S]) runAttempts(g *Generation[S], k release.Kubelet, a *Restored[S]) (*S, error) {
	var err error
	for i := range g.Attempts {
		try := &g.Attempts[i]
		r := j.asVersion(try.Version)
		unchecked := r.err == nil && r.stored == 0 && try.ZeroPasses
		if _, ok := r.matchingTypeName(orTextName(try.Sums)); ok || unchecked {
			if err = r.versionTagError(); err != nil {
				continue
			}
			a.unsigned = unchecked || r.blank
			return j.restoreAttempt(g, try, k, r, a)
		}
		failed := error(checksum.ErrCorruptCheckpoint)
		if r.err != nil {
			a.worded = true
			failed = errors.New(kubeletErrorText(r.errorOf(k), try.names()))
		}
		if r.version.legacy != nil && r.isCertain() {
			return nil, fmt.Errorf("could not load %s checkpoint: %w", r.version.Name, failed)
		}
		if i == 0 || !g.FirstError {
			err = failed
		}
	}
	return nil, err
}

// restoreAttempt restores what an attempt has read.
func (j *judging[S]) restoreAttempt(g *Generation[S], try *Attempt[S], k release.Kubelet, r *reading[S], a *Restored[S]) (*S, error) {
	a.Read = try.Version
	content, err := r.decodedContent()
	if err != nil {
		a.worded = true
		return nil, &InnerError{kubeletErrorText(r.errorOf(k), try.names())}
	}
	canonical := r.asWritten() == content
	node := j.Node
	node.Policy = cmp.Or(node.Policy, j.kind.Policy(content)) // of the half that this kubelet reads
	if try.Migrate != nil {
		left, _ := j.asVersion(g.Attempts[0].Version).decodedContent()
		content, err = try.Migrate(content, left, &node)
		if err != nil {
			return nil, err
		}
	}
	return j.kind.Restore(content, canonical, k, &node)
}
