package format

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// State says whether a file is still as it was written. A file in state OK can still have findings that are
// errors, because intact content can be inconsistent.
type State string

// The states of a file.
const (
	OK       State = "ok"       // decodes, and the checksum that decides matches
	Unsigned State = "unsigned" // some kubelet accepts it although no checksum protects it
	Corrupt  State = "corrupt"  // decodes, but the checksum does not match
	Damaged  State = "damaged"  // cannot be decoded
	Other    State = "other"    // a layout that none of the asked releases reads, or no kubelet checkpoint
)

// IsCorruptOrDamaged reports whether a file in this state is no longer as it was written.
func IsCorruptOrDamaged(s State) bool { return s == Corrupt || s == Damaged }

// Outcome is what one kubelet does with a file.
type Outcome string

// The outcomes.
const (
	Accepted Outcome = "accepted"
	Refused  Outcome = "refused"
	Lossy    Outcome = "lossy" // accepted, but part of the file is not in the restored state
)

// Question selects the kubelets and the node that a file is judged for.
type Question struct {
	Node
	// Releases to answer for; empty: all known ones.
	Releases []release.Minor
	// Gates are the feature gates set in the kubelets' configuration. If it is nil, every setting that changes the
	// answer is tried.
	Gates map[string]bool
	// OtherKind is set if the file is a valid file of another kind, and names that kind.
	OtherKind string
}

// Verdict is the result of judging one file.
type Verdict[S any] struct {
	Version   *Version[S] // nil: it fits none
	State     State
	Damage    *Damage // why it does not decode
	Policy    string  // the policy that the file names
	Checksums []Checksum
	Content   *S // nil: nothing decodes
	Kubelets  []Answer[S]
	Findings  []finding.Finding
}

// Checksum is a checksum stored in a file, together with the computed value.
type Checksum struct {
	Field         string `json:"field"`     // JSON name of the stored sum
	Algorithm     string `json:"algorithm"` // "fnv32a-dump" or "crc32-ieee"
	TypeName      string `json:"typeName"`  // Go type name that the dump begins with; empty for CRC-32
	Stored        uint64 `json:"stored"`
	Computed      uint64 `json:"computed"`
	OK            bool   `json:"ok"`
	Authoritative bool   `json:"authoritative"` // decides for the newest kubelet that reads the version
}

// AllMatch reports whether a file has checksums, and all of them match.
func AllMatch(checksums []Checksum) bool {
	return len(checksums) > 0 && !slices.ContainsFunc(checksums, func(c Checksum) bool { return !c.OK })
}

// LacksChecksum reports whether a file decodes, but its deciding checksum is 0 or absent.
func LacksChecksum(checksums []Checksum) bool {
	return len(checksums) > 0 && checksums[decidingSum].Stored == 0 && !checksums[decidingSum].OK
}

// judging is the state of one call of Judge.
type judging[S any] struct {
	*File[S]
	*Question
	Verdict[S]
	identity[S]
	differing []string // the members in which the file's two copies of the state differ
}

// Judge returns the verdict on the file: its version and state, what each kubelet that q selects does with it, and the
// findings about what is wrong.
func (f *File[S]) Judge(q Question) Verdict[S] {
	j := judging[S]{File: f, Question: &q}
	if !f.AsWritten() {
		j.Damage = f.damage()
	}
	if IsTooLargeToDecode(j.Damage) {
		return j.withoutDecoding()
	}
	if j.Damage == nil {
		j.findVersion()
	}
	// A file is often judged several times, so f keeps the faults of the content that was checked last.
	if needsCheck := j.Content != nil && j.Content != f.checked; needsCheck {
		f.checked, f.faults = j.Content, Faults(j.kind, j.Content)
	}
	j.fillAnswers()
	j.State = j.state()
	if j.State != OK && j.Content != nil {
		// Without a valid checksum, a secret may stand where a name should. Keep only what is safe to show.
		if content, ok := any(j.Content).(careful[S]); ok {
			j.Content = content.Careful()
		}
	}
	j.collectFindings()
	return j.Verdict
}

// withoutDecoding returns the verdict on a file that is too large to decode. If the file is spelled as a kubelet writes
// it, the scan has computed its checksums all the same. The deciding checksum is then wrong, because Judge applies
// no limit to an intact file.
func (j *judging[S]) withoutDecoding() Verdict[S] {
	j.State = Damaged
	if scanned := j.exact; scanned != nil && scanned.storedSum != 0 && j.Damage.Reason == DamageTooLarge {
		j.State, j.Version = Corrupt, scanned.version
		j.Checksums = j.checksums(scanned, scanned.identityWithoutChecksum().typeName)
		c := j.Checksums[decidingSum]
		j.report(finding.Mismatch.At(c.Field, c.Stored, c.Computed))
	}
	j.collectFindings()
	return j.Verdict
}

// careful is implemented by content that is unsafe to show or keep in full if its checksum does not match. Careful
// returns the safe part.
type careful[S any] interface{ Careful() *S }

// findVersion identifies the file's version, and fills in the version, content, policy and checksums of the verdict. If
// no version fits, it sets j.Damage instead.
func (j *judging[S]) findVersion() {
	j.identity = *j.identify()
	if j.identified == nil { // report why the file does not decode as the likeliest version
		j.Damage = j.asVersion(j.kind.Versions()[0]).typeDamage()
		return
	}
	j.Version = j.identified.version
	if j.identified.err == nil {
		// If the embedded JSON does not decode, j.Content stays nil. restoreAttempt later reports that as a kubelet's error.
		j.Content, _ = j.identified.decodedContent()
		if j.Content != nil {
			j.Policy = j.kind.Policy(j.Content)
		}
		if j.Version.storesStateTwice() {
			j.differing = j.differingMembers()
		}
	}
	j.Checksums = j.checksums(j.identified, j.typeName)
}

// state classifies the file. Whether a checksum matters depends on the selected kubelets, so j.Kubelets must be filled
// in.
//
// A file that does not decode is Damaged. A file of another kind, or in a version that no selected kubelet tries to read,
// is Other. Any other file is OK if its checksum matches, Unsigned if a kubelet accepts it without a checksum, and
// otherwise Corrupt. A file that contains the state twice is also Corrupt if the kubelets try only its older copy (the
// legacy half), and all of them fail.
func (j *judging[S]) state() State {
	if j.Damage != nil {
		return Damaged
	}
	if j.OtherKind != "" { // the file is a valid file of another kind
		return Other
	}
	var (
		triesVersion = len(j.Kubelets) == 0 // a selected kubelet tries the file's version, or none is selected
		triesLegacy  bool                   // a selected kubelet tries the version of the file's legacy half
		isRead       bool                   // a selected kubelet reads the file
		unsigned     bool                   // a selected kubelet reads the file without checking a checksum
	)
	generations := j.kind.Generations()
	for _, a := range j.Kubelets {
		for _, try := range generationOf(generations, a.Kubelet).Attempts {
			// Compare the names, because the variants of a version in different releases are separate values with one name.
			triesVersion = triesVersion || try.Version.Name == j.Version.Name
			triesLegacy = triesLegacy || try.Version == j.Version.legacyVersion
		}
		isRead = isRead || a.Read != nil
		unsigned = unsigned || (a.Read != nil && a.unsigned)
	}
	// A kubelet that does not try the file's version may still read the file as another version.
	isUnderstood := triesVersion || isRead
	switch {
	case !isUnderstood && triesLegacy: // the kubelets try only the older copy, and all of them fail
		return Corrupt
	case !isUnderstood:
		return Other
	case j.sumMatches:
		return OK
	case j.Version.storesStateTwice() && (triesVersion || j.identified.storedSum != 0):
		return Corrupt // a kubelet that skips the older copy's checksum does not excuse the newer copy
	case unsigned:
		return Unsigned
	}
	return Corrupt
}
