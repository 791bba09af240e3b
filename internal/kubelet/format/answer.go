package format

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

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
	Crashes bool     // the kubelet panics, and Error is the text of the panic
	// OtherPolicy is set if the kubelet refuses the file only because it was written under another policy.
	OtherPolicy bool
	Lost        []string // the paths of the data in the file that the kubelet ignores
	// Stops says why the kubelet does not start although it reads the file. Frees names the assigned resources
	// that it may give to other pods. Both are judged from the file alone.
	Stops, Frees string

	Read *Version[S] // the version as which the kubelet read the file; nil if every attempt failed
	Held *S          // the kubelet's state after reading the file; nil if it refuses the file

	unsigned        bool // the kubelet read the file although the file has no checksum
	quotesJSONError bool // Error quotes encoding/json, whose wording depends on the Go version
}

// fillAnswers fills j.Kubelets with what each selected kubelet does with the file. Releases that read the file with
// the same code (a generation) and have the same feature gates share one result.
func (j *judging[S]) fillAnswers() {
	var wholeContent *S // each kubelet's state is compared with this, to find the data that the kubelet ignores
	if j.Content != nil {
		wholeContent = j.identified.canonicalContent()
	}
	type cacheKey struct {
		generation *Generation[S]
		kubelet    release.Kubelet
	}
	cache := map[cacheKey]*Restored[S]{}
	resultOf := func(g *Generation[S], k release.Kubelet) *Restored[S] {
		key := cacheKey{g, k}
		if cache[key] == nil {
			cache[key] = &Restored[S]{}
			j.restore(g, k, wholeContent, cache[key])
		}
		return cache[key]
	}
	generations := j.kind.Generations()
	for _, k := range Kubelets(j.kind, j.Question) {
		g := generationOf(generations, k)
		firstOfGeneration := release.Kubelet{Release: g.Since, Gates: k.Gates}
		result := resultOf(g, firstOfGeneration)
		// From newJSONRelease on, kubelets are built with a Go version that words JSON errors differently. If k is among
		// them and the first release of its generation is not, k needs a result of its own for such an error.
		hasNewerDecoder := g.Since < newJSONRelease && newJSONRelease <= k.Release
		if result.Outcome == Refused && result.quotesJSONError && hasNewerDecoder {
			result = resultOf(g, release.Kubelet{Release: newJSONRelease, Gates: k.Gates})
		}
		j.Kubelets = append(j.Kubelets, Answer[S]{k, result})
	}
}

// Kubelets returns the kubelets that q selects and that use this kind of file, the oldest release first.
func Kubelets[S any](kind Kind[S], q *Question) (all []release.Kubelet) {
	for _, r := range release.All() {
		if isSelected := len(q.Releases) == 0 || slices.Contains(q.Releases, r.Minor); !isSelected {
			continue
		}
		if q.Gates != nil {
			all = append(all, release.Configured(r.Minor, kind.Gates(), q.Gates))
		} else { // the feature gates are unknown, so take every combination that matters
			all = append(all, release.Settings(r.Minor, kind.Gates())...)
		}
	}
	lacksThisFile := func(k release.Kubelet) bool { return WrittenBy(kind, k) == nil }
	return slices.DeleteFunc(all, lacksThisFile)
}

// Unreadable returns the answer of each selected kubelet for a file that cannot be opened or read: all refuse it.
// readError returns the operating system's error for the path at which a kubelet expects the file.
func Unreadable[S any](kind Kind[S], q *Question, readError func(path string) error) (answers []Answer[S]) {
	for _, k := range Kubelets(kind, q) {
		err := readError(expectedPath(kind, k, &q.Node))
		refusal := &Restored[S]{}
		refusal.setOutcome(kind, nil, err, k, &q.Node)
		answers = append(answers, Answer[S]{Kubelet: k, Restored: refusal})
	}
	return answers
}

// restore simulates kubelet k of generation g reading the file, and fills in result. That includes the data that the
// kubelet ignores, and whether it still starts.
//
// canonical is j.Content converted to the form that a kubelet writes, or nil if the file does not decode. Lost data is
// found by comparing with that form, so that a different spelling does not count as a loss. The conversion leaves out CPUs
// that are listed by container ID.
func (j *judging[S]) restore(g *Generation[S], k release.Kubelet, canonical *S, result *Restored[S]) {
	restored, err := j.runAttempts(g, k, result)
	result.setOutcome(j.kind, restored, err, k, &j.Node)
	if restored == nil || canonical == nil {
		return
	}
	result.Lost = j.kind.Lost(canonical, restored)
	if !j.sumMatches { // a kubelet that reads the older copy loses nothing by missing the damage in the newer one
		for _, member := range j.differing {
			result.Lost = slices.DeleteFunc(result.Lost, func(path string) bool { return strings.HasPrefix(path, member) })
		}
	}
	if len(result.Lost) == 0 {
		// The kubelet restores everything, so its state has the same faults as the file. But an older kubelet reads its own
		// copy of the state, which may have further entries.
		faults := j.faults
		if len(j.differing) > 0 {
			faults = Faults(j.kind, restored)
		}
		result.Stops = whatStopsKubelet(j.kind, faults)
		return
	}
	// The kubelet ignores a part of the file. The rest may contradict itself, or leave resources unassigned.
	result.Outcome = Lossy
	result.Stops = whatStopsKubelet(j.kind, Faults(j.kind, restored))
	if result.Stops == "" {
		// Ask the kind what follows from the loss. It needs the CPUs that are listed by container ID too, so it gets j.Content.
		result.Stops, result.Frees = j.kind.Without(j.Content, restored)
	}
}

// whatStopsKubelet returns the message of the first fault that keeps a kubelet from starting, or "" if none does. Only
// errors can do that, and only in a kind of file whose content the kubelet validates when it starts (kind.Strict).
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

// setOutcome records what kubelet k does with a file. If err is nil, the kubelet accepts the file and has the state
// held. Otherwise it refuses the file, and setOutcome records the messages that it may log.
func (a *Restored[S]) setOutcome(kind Kind[S], held *S, err error, k release.Kubelet, node *Node) {
	if err == nil {
		a.Outcome, a.Held = Accepted, held
		return
	}
	a.Outcome = Refused
	logged := func(err error) string { return kind.Refusal(err, k, expectedPath(kind, k, node)) }
	var crash Crash
	var several OneOf
	_, a.OtherPolicy = errors.AsType[OtherPolicy](err)
	switch {
	case errors.As(err, &crash):
		a.Error, a.Crashes = crash.Error(), true
	case errors.As(err, &several): // the kubelet logs only one of these, depending on the order in which it walks a map
		a.Error = logged(several[0])
		for _, other := range several[1:] {
			a.Others = append(a.Others, logged(other))
		}
	default:
		a.Error = logged(err)
	}
}

// runAttempts simulates how kubelet k of generation g loads the file. A kubelet tries the versions that it knows one
// after another, and uses the first one that decodes and passes its checksum test. runAttempts returns the state that
// the kubelet then has, or the kubelet's error. It notes in result how the file was read.
func (j *judging[S]) runAttempts(g *Generation[S], k release.Kubelet, result *Restored[S]) (*S, error) {
	var reported error
	for i := range g.Attempts {
		attempt := &g.Attempts[i]
		r := j.asVersion(attempt.Version)
		failure := checkAttempt(attempt, k, r, result)
		if failure == nil {
			return j.restoreAttempt(g, attempt, k, r, result)
		}
		// Once the kubelet has seen that the file contains the state twice, it does not fall back to an older version.
		if r.version.storesStateTwice() && r.isCertain() {
			return nil, fmt.Errorf("could not load %s checkpoint: %w", r.version.Name, failure)
		}
		if i == 0 || !g.FirstError { // some generations report the first failure, and the others the last
			reported = failure
		}
	}
	return nil, reported
}

// checkAttempt returns the error with which one attempt of kubelet k fails, or nil if the file decodes and passes the tests
// of its checksum and its version tag. r is the file, read as the version of that attempt. checkAttempt notes in result
// whether the error comes from encoding/json, and whether the file has passed without a checksum.
func checkAttempt[S any](attempt *Attempt[S], k release.Kubelet, r *reading[S], result *Restored[S]) error {
	// Some kubelets take a stored checksum of 0 to mean that there is nothing to check.
	skipsCheck := r.err == nil && r.storedSum == 0 && attempt.ZeroPasses
	// The hashed text starts with a Go type name. attempt.Sums lists the names that this kubelet accepts.
	_, sumMatches := r.matchingTypeName(orTextName(attempt.Sums))
	if r.err != nil {
		result.quotesJSONError = true
		return errors.New(kubeletErrorText(r.decodeErrorOf(k), attempt.names()))
	}
	if !sumMatches && !skipsCheck {
		return checksum.ErrCorruptCheckpoint
	}
	if err := r.versionTagError(); err != nil { // the file says that it is of another version
		return err
	}
	result.unsigned = skipsCheck || r.lacksChecksum
	return nil
}

// restoreAttempt returns the state that kubelet k has after an attempt in which the file has passed the checksum test.
// r is the file, read as the version of that attempt. Like the kubelet, restoreAttempt decodes the content, converts an
// older version to the newer one, and loads the result. It returns the kubelet's error if a step fails, and notes the
// version in result.
func (j *judging[S]) restoreAttempt(
	g *Generation[S], attempt *Attempt[S], k release.Kubelet, r *reading[S], result *Restored[S],
) (*S, error) {
	result.Read = attempt.Version
	content, err := r.decodedContent()
	if err != nil {
		result.quotesJSONError = true
		return nil, &InnerError{kubeletErrorText(r.decodeErrorOf(k), attempt.names())}
	}
	isCanonical := r.isCanonical()
	node := j.Node
	// If the configured policy is unknown, assume the one in the content that this kubelet reads.
	node.Policy = cmp.Or(node.Policy, j.kind.Policy(content))
	if attempt.Migrate != nil {
		// Data that the first, failed attempt has decoded can end up in the state. For example, kubelet 1.36 does not clear
		// the pod entries between its attempts.
		leftover, _ := j.asVersion(g.Attempts[0].Version).decodedContent()
		content, err = attempt.Migrate(content, leftover, &node)
		if err != nil {
			return nil, err
		}
	}
	return j.kind.Restore(content, isCanonical, k, &node)
}
