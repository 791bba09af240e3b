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

// Restored is the result of one generation of kubelets reading the file.
type Restored[S any] struct {
	Outcome Outcome
	Error   string   // what the kubelet logs
	Others  []string // other errors that it may log instead, depending on map order
	Crashes bool     // it does not return the error but panics
	// OtherPolicy is set if the kubelet refuses the file only because it was written under another policy.
	OtherPolicy bool
	Lost        []string // paths into the content that it ignores
	// Stops says why the kubelet does not start although it reads the file. Frees names the assigned resources
	// that it may give to other pods. Both are judged from the file alone.
	Stops, Frees string

	Read *Version[S] // the version that it read the file as; nil if every attempt failed
	Held *S          // its state after reading the file

	unsigned bool // it passed without a checksum
	worded   bool // Error quotes encoding/json, whose wording depends on the Go version
}

// answer fills in what each kubelet does. Kubelets of one generation with the same gates share one result. The
// exception is a refusal that quotes encoding/json, which is computed again for releases with the newer wording.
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

// Kubelets returns the kubelets that q selects and that use this kind of file, the oldest release first.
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

// Unreadable returns the answer of each selected kubelet for a file that cannot be opened or read: all refuse it.
// readError returns the operating system's error for the path at which a kubelet expects the file.
func Unreadable[S any](kind Kind[S], q *Question, readError func(path string) error) (answers []Answer[S]) {
	for _, k := range Kubelets(kind, q) {
		err := readError(path(kind, k, &q.Node))
		refusal := &Restored[S]{}
		refusal.setOutcome(kind, nil, err, k, &q.Node)
		answers = append(answers, Answer[S]{Kubelet: k, Restored: refusal})
	}
	return answers
}

// restore simulates a kubelet of generation g reading the file, and stores the result in a. full is the file's
// whole content, or nil if it does not decode.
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

// whatStopsKubelet returns the message of the first fault that keeps a kubelet from starting, or "" if none does.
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

// Restore returns the result of kubelet k restoring content that is already decoded.
func Restore[S any](kind Kind[S], content *S, k release.Kubelet, node *Node) *Restored[S] {
	const canonical = false // content is not known to be in the form that a kubelet writes
	held, err := kind.Restore(content, canonical, k, node)
	a := &Restored[S]{}
	a.setOutcome(kind, held, err, k, node)
	return a
}

// setOutcome records that the kubelet accepts the file and has the state held or, if err is not nil, refuses it.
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

// runAttempts simulates kubelet k of generation g, which tries to read the file as one version after another. It
// returns the state restored by the first attempt that passes, or the kubelet's error. It records details of the result
// in a. An attempt passes if the checksum matches, or if the stored one is 0 and the kubelet then skips the check.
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
		// The kubelet does not fall back to an older version once it has seen that the file has a data half.
		if r.version.legacy != nil && r.isCertain() {
			return nil, fmt.Errorf("could not load %s checkpoint: %w", r.version.Name, failed)
		}
		if i == 0 || !g.FirstError {
			err = failed
		}
	}
	return nil, err
}

// restoreAttempt returns the state of kubelet k after the attempt try has passed its checksum. It decodes the content
// of r, migrates it if the attempt says so, and restores it. It records in a which version was read.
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
