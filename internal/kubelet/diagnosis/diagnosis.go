// Package diagnosis says what happened to a checkpoint file whose checksum does not
// match, or that cannot be read.
//
// Rules propose candidates for the original file, and the stored checksum confirms
// one. Rules for a whole file (file.go) undo encodings, trailing data and broken JSON.
// Rules for values (search.go) try millions of edits in the text that the checksum
// covers. difference.go describes how the file differs from the original. An
// [Explanation] has the original bytes for a repair, if they could be recovered.
//
// The package knows nothing about kubelets itself: a [Core] reads the files.
package diagnosis

import (
	"bytes"
	"cmp"
	"context"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
)

// Core knows how kubelets read files of one kind.
type Core interface {
	// Good reports whether the deciding checksum of a file matches, and whether all of its checksums do. In a file
	// with two checksums, the deciding one is the one that the newest kubelet checks.
	Good(blob []byte) (decides, all bool)
	// Read returns the versions that a file may be, the likeliest first. There is at least one.
	Read(blob []byte) []Version
	// CountCPUs returns an upper bound for the number of CPUs that reading a file expands its cpusets into.
	CountCPUs(blob []byte) int
}

// Version is a file as one on-disk version reads it.
type Version = format.Layout

// Kinds of explanations.
const (
	KindValue      = "value-changed"      // one value was changed
	KindByte       = "byte-changed"       // bytes were changed, inserted or removed
	KindKey        = "key-changed"        // a field or a map key was renamed
	KindAdded      = "entry-added"        // entries were added
	KindMissing    = "entry-missing"      // entries were removed
	KindSwapped    = "entries-swapped"    // two values were exchanged
	KindPair       = "pair-changed"       // two or more changes that follow no other pattern
	KindNull       = "null-or-empty"      // null, an empty value and an omitted field were replaced by each other
	KindVersion    = "other-version"      // the file is intact, but is of another kind or release
	KindUnreadable = "written-unreadable" // the file is intact, but a kubelet bug has made it unreadable
	KindEncoding   = "encoding"           // the text was reformatted or pasted
	KindTruncated  = "truncated"          // the file was cut off, or NUL bytes replace a part of it
	KindTrailing   = "trailing-data"      // extra bytes follow a complete file
	KindHalves     = "halves-differ"      // the two copies of the state in the file differ
	KindUnknown    = "unknown"            // no cause was found
)

// Confidence is how far an explanation can be trusted.
type Confidence string

const (
	// Certain means that only this candidate matches, and that so few were tried that a match by chance occurs in
	// at most 1 of 100,000 files. It is also used if other evidence confirms the candidate.
	Certain Confidence = "certain"
	// Likely means that only this candidate matches, and that a match by chance occurs in at most 1 of 1,000
	// files.
	Likely Confidence = "likely"
	// Possible means that several candidates match, or that so many were tried that the match may be chance.
	Possible Confidence = "possible"
)

const (
	// The most candidates that may be tried for each confidence: 2³² divided by 100,000 and by 1,000.
	maxCertain = 42_950
	maxLikely  = 4_295_000
)

// Explanation is one thing that may have happened to a file.
type Explanation struct {
	Kind string `json:"kind"`
	// Path locates the value, as in entries["uid"]["container"]. A path into the JSON that is embedded in a string
	// starts with the name of that string, as in data.entries.
	Path string `json:"path"`
	// Old is the value when the checksum was made and New the one in the file, as
	// JSON text without quotes for strings.
	Old string `json:"old"`
	New string `json:"new"`

	Confidence Confidence `json:"confidence"`
	// Tried is the number of candidates that were tested. Chance is the probability that one of them matches the
	// checksum by accident.
	Tried  uint64  `json:"tried"`
	Chance float64 `json:"chance"`
	// Offset is the position of the change in the file, in bytes, or -1 if it has none. For KindTrailing, it is
	// the length of the intact file.
	Offset int64 `json:"offset"`
	// Length is the number of changed bytes, or 0 if it is unknown.
	Length int64  `json:"length"`
	Text   string `json:"text"` // one sentence, without a full stop

	// Also are the other changes that belong to this one.
	Also []Change `json:"also,omitempty"`
	// Evidence lists what supports the explanation besides the checksum.
	Evidence []string `json:"evidence,omitempty"`
	// Whole lists the paths of the entries that are still complete in a truncated file.
	Whole []string `json:"whole,omitempty"`

	// Was is the undamaged file, or nil if it cannot be recovered.
	Was []byte `json:"-"`
	// BothHalves is set if the legacy half had the same damage. Was has both halves repaired.
	BothHalves bool `json:"-"`

	cutShort   bool
	halfMended []byte
}

// HalfMended returns the file with only the damage undone that x describes, if x.Was also has a new legacy half.
// Otherwise it returns nil.
func HalfMended(x *Explanation) []byte { return x.halfMended }

// WasCutShort tells the user that [CutShort] applies.
const WasCutShort = "the search for the damage was cut short by its limit on time or memory"

// NotSearched is the explanation for a file that is too large to decode.
func NotSearched() Explanation {
	return Explanation{Kind: KindUnknown, Offset: -1, Confidence: Possible, Text: "could not reconstruct a valid file", cutShort: true}
}

// CutShort reports whether the search that found the explanations was cancelled, or has reached its limit of work or memory.
func CutShort(found []Explanation) bool {
	return slices.ContainsFunc(found, func(x Explanation) bool { return x.cutShort })
}

// Change is one value that differs.
type Change struct {
	Path string `json:"path"`
	Old  string `json:"old"`
	New  string `json:"new"`
}

// explainer is the state of one call of Explain.
type explainer struct {
	// Each level of the search has its own budget, so that a match can be confirmed after the search for values has run out.
	fileBudget, valueBudget *budget

	core  Core
	blob  []byte // the damaged file
	hints Hints
	tried uint64 // the number of candidates for the original that were tested
	found []Explanation
	trees map[reflect.Type]*jsontree.Tree // the file, parsed as each of these types

	isDamageIgnored bool // the damage is in a field that kubelets ignore, so no checksum can confirm an original
}

// tree returns the damaged file parsed as a value of type t. The results are cached.
func (e *explainer) tree(t reflect.Type) *jsontree.Tree {
	const maxCached = 2
	if e.trees[t] == nil {
		if len(e.trees) == maxCached {
			clear(e.trees)
		}
		e.trees[t] = jsontree.Parse(e.blob, t)
	}
	return e.trees[t]
}

// Explain returns what may have happened to a file, the best explanation first. It returns one explanation of
// KindUnknown if it finds no cause. If ctx ends or the search reaches its limits, it returns what it has found so far.
//
// Some files contain the state twice, with a checksum for each copy. The checksum for newer kubelets is the deciding one.
// Explain returns nothing if all checksums match and the copies agree. It also returns nothing if the only mismatch is a
// checksum of 0 for older kubelets, because 0 means that the checksum is absent.
func Explain(ctx context.Context, core Core, blob []byte, hints Hints) []Explanation {
	e := &explainer{blob: blob, hints: hints, trees: map[reflect.Type]*jsontree.Tree{}}
	e.fileBudget, e.valueBudget = &budget{ctx, maxFileWork}, &budget{ctx, maxValueWork}
	e.core = meteredCore{core, e.fileBudget}
	if isTooLarge(blob) {
		e.explainLargeFile()
	} else {
		e.explainByChecksums()
	}
	// Chance is the probability that an explanation matches the checksum by accident. It grows with each candidate that was tried.
	const possibleChecksums = 1 << 32
	for i := range e.found {
		e.found[i].Chance = float64(e.found[i].Tried) / possibleChecksums
	}
	slices.SortStableFunc(e.found, func(a, b Explanation) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Tried, b.Tried))
	})
	return e.found
}

// explainLargeFile handles a file that is too large to search. It tries only the rules that need no tree of the file.
func (e *explainer) explainLargeFile() {
	if jsonfault.Find(e.blob) != nil {
		e.explainPasted(nil)
		if !e.done() {
			e.explainTrailingData(nil)
		}
	} else if _, allSumsMatch := e.core.Good(e.blob); allSumsMatch {
		return
	}
	if len(e.found) == 0 {
		e.valueBudget.exhaust()
		e.recordUnknown("the file is too large to search for the damage", -1)
	}
}

// explainByChecksums chooses the rules by which of the file's checksums match.
func (e *explainer) explainByChecksums() {
	decidingSumMatches, allSumsMatch := e.core.Good(e.blob)
	versions := e.core.Read(e.blob) // the versions that the file may be, the likeliest first
	switch {
	case allSumsMatch: // the two copies can still differ in their content
		e.explainDifferentHalves(versions, allSumsMatch)
	case !decidingSumMatches:
		e.explain(versions)
	case versions[0].Sums[legacySumIndex].Stored != 0: // only the checksum for older kubelets is wrong
		e.explainLegacyMismatch(versions)
	}
}

// The positions of a file's checksums in Version.Sums and Version.Fields.
const (
	decidingSumIndex = 0 // the checksum that the newest kubelet checks
	legacySumIndex   = 1 // the checksum of the copy for older kubelets, in a file that contains the state twice
)

// explainLegacyMismatch handles a file that contains the state twice, and in which only the checksum of the copy for
// older kubelets does not match. It stops at the first rule that finds a cause.
func (e *explainer) explainLegacyMismatch(versions []Version) {
	e.explainByOtherHalf(versions)
	if !e.done() {
		e.search(versions[0], legacySumIndex) // versions[0] is the likeliest version of the file
	}
	if !e.done() {
		const allSumsMatch = false
		e.explainDifferentHalves(versions, allSumsMatch)
	}
	if len(e.found) == 0 {
		e.explainUnknown(versions)
	}
}

// explain handles a file that cannot be decoded, or in which the checksum that the newest kubelet checks does not match.
// It first tries the rules for damage to the whole file, and then searches for changed values. It stops at the first step
// that finds a cause.
func (e *explainer) explain(versions []Version) {
	for _, rule := range fileRules {
		if e.done() {
			break
		}
		rule(e, versions)
	}
	for _, v := range versions {
		if e.done() {
			break
		}
		e.search(v, decidingSumIndex)
	}
	if len(e.found) == 0 {
		e.explainUnknown(versions)
	}
}

// done reports whether the search is over, because it has found an explanation or was stopped.
func (e *explainer) done() bool { return len(e.found) > 0 || e.stopped() }

// stopped reports whether the search was cancelled or may decode no more files.
func (e *explainer) stopped() bool { return e.fileBudget.stopped() }

// isCutShort reports whether any part of the search was stopped, so that some candidates may not have been tried.
func (e *explainer) isCutShort() bool { return e.valueBudget.left <= 0 || e.stopped() }

// rank returns a number by which explanations are sorted. The most trustworthy has the lowest.
func rank(e Explanation) int {
	order := []Confidence{Certain, Likely, Possible}
	if e.Kind == KindUnknown {
		return len(order)
	}
	return slices.Index(order, e.Confidence)
}

// confidence returns how far a single match can be trusted. The more candidates were tried, the likelier it is that one
// matches the 32-bit checksum by chance. A search that was stopped is never certain, because a candidate that was not
// tried may match too.
func (e *explainer) confidence() Confidence {
	switch {
	case e.tried <= maxCertain && !e.isCutShort():
		return Certain
	case e.tried <= maxLikely:
		return Likely
	}
	return Possible
}

// propose tests whether original is the undamaged file. If the checksum that the newest kubelet checks matches, propose
// records an explanation and returns true. If original differs from the damaged file in one name or value, the kubelet's
// spelling of that text is preferred.
//
// description says what happened. If it is empty, the text is derived from the differences between the two files.
// evidence is an optional sentence that tells the user why the explanation is credible.
func (e *explainer) propose(original []byte, description, evidence string) bool {
	if len(original) == 0 || bytes.Equal(original, e.blob) || e.stopped() {
		return false
	}
	e.tried++
	decidingSumMatches, allSumsMatch := e.core.Good(original)
	if !decidingSumMatches {
		return false
	}
	firstChange, _, _ := differingRange(original, e.blob)
	x := Explanation{Kind: KindEncoding, Offset: int64(firstChange), Text: description}
	if description == "" || e.hasOneExtraLineBreak(original) {
		tree, v := e.parseOriginal(original)
		mended := mendedToken(tree, e.blob)
		switch {
		case mended != nil && e.proposeOriginal(e.withKubeletsSpelling(original, mended, v), noEvidence):
			return true
		case description != "": // the line was only wrapped, so the caller's description holds
		case mended != nil && mended.isIgnored():
			e.isDamageIgnored = true
			return false
		default:
			x = e.explainDifferences(tree, v)
		}
	}
	if allSumsMatch {
		x.Was = original
	} else { // the file's second copy of the state, for older kubelets, may have the same damage
		x.Was, x.BothHalves = e.repairLegacyHalf(original)
	}
	if x.BothHalves {
		x.halfMended = original
		if jsonfault.Find(e.blob) != nil { // a syntax error cannot be the same damage in both halves
			x.Text += ", and the copy for older kubelets was changed too"
		}
	}
	x.Tried = e.tried
	x.Confidence = e.confidence()
	if evidence != "" {
		x.Evidence = append(x.Evidence, evidence)
	}
	e.found = append(e.found, x)
	return true
}

// proposeOriginal tests whether original is the undamaged file. If its checksum matches, proposeOriginal records an
// explanation that describes how the two files differ, and returns true. evidence tells the user why the explanation
// is credible, and may be empty.
func (e *explainer) proposeOriginal(original []byte, evidence string) bool {
	const derivedDescription = ""
	return e.propose(original, derivedDescription, evidence)
}

// noEvidence is the evidence for an explanation that only the checksum supports.
const noEvidence = ""

// search looks for changed names and values that explain why the checksum v.Sums[sumIndex] does not match. It runs the
// rules in order until one gives a confirmed match, and adds the explanations to e.found. It does nothing if the file
// lacks that checksum.
func (e *explainer) search(v Version, sumIndex int) {
	if sumIndex >= len(v.Sums) || v.Sums[sumIndex].Stored == 0 || e.valueBudget.stopped() {
		return
	}
	s := e.newSearch(v, v.Sums[sumIndex], e.tree(v.Type))
	if s == nil {
		return
	}
	for _, rule := range rules {
		if s.stopped() {
			break
		}
		rule(s)
		if len(s.plausible)+len(s.implausible) > 0 && e.confirmMatches(s, v) {
			break
		}
	}
	e.tried = s.tried
}

// confirmMatches turns the matches of the search s into explanations in e.found, and reports whether there are any. It
// removes the matches from s.
//
// A match is a list of changes that the search has tested only in the text that the checksum covers. confirmMatches undoes
// them in the file itself, and proposeOriginal records the result if its checksum matches too. Only one explanation can be
// true, so the confidence is lowered if there are several. It is also lowered if the search was stopped early.
func (e *explainer) confirmMatches(s *search, v Version) bool {
	matches, tried := takeMatches(s)
	seen := map[string]bool{}
	e.tried = tried
	for _, changes := range matches {
		original := s.undo(v, changes)
		if original == nil || seen[string(original)] {
			continue
		}
		seen[string(original)] = true
		e.proposeOriginal(original, noEvidence)
	}
	stopped := e.isCutShort()
	for i := range e.found {
		x := &e.found[i]
		x.Tried = tried // without the calls of proposeOriginal, which only test the same candidates again
		if len(e.found) > 1 {
			x.Confidence = Possible
		}
		if stopped {
			x.cutShort = true
			if x.Confidence == Certain {
				x.Confidence = Likely
			}
			x.Evidence = append(x.Evidence, "the search was stopped early, so another explanation may also fit")
		}
	}
	return len(e.found) > 0
}

// takeMatches removes all matches from s. It returns the plausible ones, or the implausible ones if there are no others.
// tried is the number of candidates among which they were found.
func takeMatches(s *search) (matches [][]change, tried uint64) {
	plausible, implausible := s.plausible, s.implausible
	s.plausible, s.implausible = nil, nil
	if len(plausible) > 0 {
		return plausible, s.tried
	}
	return implausible, s.tried + s.triedImplausible
}
