package kubelet

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// State says whether a file is still as it was written. A file in StateOK can still have findings of
// SeverityError, because intact content can be inconsistent.
type State = format.State

// Severity orders findings. Only SeverityError makes a file bad.
//
//	func (Severity) Rank() int // for sorting
type Severity = finding.Severity

// Outcome is what one kubelet does with a file.
type Outcome = format.Outcome

// Finding is one problem or remark about a file.
//
//	Code     string   // stable
//	Severity Severity
//	Path     string   // where in the file: "entries.POD.CONTAINER"
//	Message  string   // for people
//	Hint     string   // for people
type Finding = finding.Finding

// Checksum is a checksum stored in a file, together with the computed value.
//
//	Field         string // JSON name of the stored sum
//	Algorithm     string // "fnv32a-dump" or "crc32-ieee"
//	TypeName      string // the Go type that the dump begins with; empty for CRC-32
//	Stored        uint64
//	Computed      uint64
//	OK            bool
//	Authoritative bool   // decides for the newest kubelet that reads the version
type Checksum = format.Checksum

// Damage says where and how JSON decoding stopped.
//
//	Reason string // DamageEmpty, DamageNUL, …
//	Offset int64  // bytes before the fault
//	Error  string // in the words of encoding/json of Go 1.26
//
//	func (*Damage) Finding(blob []byte) Finding
type Damage = format.Damage

// States of a file.
const (
	StateOK         = format.OK           // decodes, and the checksum that decides matches
	StateUnsigned   = format.Unsigned     // some kubelet accepts it although no checksum protects it
	StateCorrupt    = format.Corrupt      // decodes, but the checksum does not match
	StateDamaged    = format.Damaged      // cannot be decoded
	StateOther      = format.Other        // a layout that none of the asked releases reads, or no kubelet checkpoint
	StateMissing    = State("missing")    // no such file; set by the program that reads files
	StateUnreadable = State("unreadable") // the file could not be read; set by the program that reads files
)

// StateUnverifiable is what [ReadCPU] and its like report in place of StateCorrupt if the checksum
// may cover a field that no known kubelet writes. The file may be intact or not. A [Verdict]
// never has this state: it answers for known kubelets, to which the file is corrupt.
const StateUnverifiable = State("unverifiable")

// Severities of findings.
const (
	SeverityError   = finding.Error
	SeverityWarning = finding.Warning
	SeverityInfo    = finding.Info
)

// Outcomes.
const (
	Accepted = format.Accepted
	Refused  = format.Refused
	Lossy    = format.Lossy // accepted, but part of the file is not in the restored state
)

// A Verdict is the result of judging one file from its bytes alone. It is plain data: the same bytes and options
// give the same Verdict.
type Verdict struct {
	Kind      Kind       `json:"kind"`
	Format    string     `json:"format"` // "cpu/v2"; empty if none fits
	State     State      `json:"state"`
	Policy    string     `json:"policy"` // the policy that the file names
	Checksums []Checksum `json:"checksums"`
	Kubelets  []Answer   `json:"kubelets"`
	Findings  []Finding  `json:"findings"`

	// Damage says why a file does not decode; nil if it does.
	Damage *Damage `json:"damage,omitempty"`
	// Written lists the releases that write exactly this format.
	Written []string `json:"written,omitempty"`
	// Content is what the file says: a *CPUState, *MemoryState, *DeviceState,
	// *DRAState or *AllocatedState; nil if nothing decodes.
	Content any `json:"content,omitempty"`
}

// Answer is what the kubelet of one release, with one setting of its feature
// gates, does with a file.
type Answer struct {
	Release string          `json:"release"` // "1.37"
	Gates   map[string]bool `json:"gates"`   // gates that are asked for and differ from the default
	Verdict Outcome         `json:"verdict"`
	Error   string          `json:"error"` // the text that this kubelet prints
	Lost    []string        `json:"lost"`  // paths into the content that this kubelet ignores

	// Read is the format that this kubelet read the file as.
	Read string `json:"read,omitempty"`
	// Panics is set if the kubelet crashes instead of returning the error.
	Panics bool `json:"panics,omitempty"`
	// Random is set if the kubelet prints one of several errors, depending on the order in which it walks a map.
	Random bool `json:"random,omitempty"`
	// Measured is set if the answers for this release were compared with those of a real kubelet. That is true of
	// all known releases.
	Measured bool `json:"measured"`

	// Stops says why this kubelet does not start although it can read the file. It is judged from the file alone,
	// and is empty if nothing in the file stops the kubelet.
	Stops string `json:"stops,omitempty"`
	// Frees names the resources that the file assigns to pods, but that this kubelet may give to other pods. It is
	// empty if there are none.
	Frees string `json:"frees,omitempty"`

	state       any // the kubelet's state after reading the file
	others      []string
	otherPolicy bool
}

// State returns this kubelet's state after it has restored the file, with the same type as Verdict.Content. It
// returns nil if the kubelet refuses the file.
func (a Answer) State() any { return a.state }

// Others returns the errors that the kubelet may print instead of Error, if Random is set.
func (a Answer) Others() []string { return a.others }

// OtherPolicy reports whether this kubelet refuses the file only because it was written
// under another policy than the configured one.
func (a Answer) OtherPolicy() bool { return a.otherPolicy }

// Reasons of a Damage.
const (
	DamageEmpty     = format.DamageEmpty
	DamageNUL       = format.DamageNUL
	DamageTruncated = format.DamageTruncated
	DamageTrailing  = format.DamageTrailing
	DamageSyntax    = format.DamageSyntax
	DamageType      = format.DamageType
	DamageCPUs      = format.DamageTooManyCPUs
)
