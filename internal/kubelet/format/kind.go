// Package format judges checkpoint files of any kind. It finds the on-disk version of a file, checks its checksum,
// and works out what each kubelet does with it. [Open] reads a file, and [File.Judge] returns the verdict.
//
// The package knows nothing about any particular kind of file. A [Kind] describes its versions, and the order in which
// each kubelet tries them.
//
// The package uses these terms:
//
//   - The content of a file is its decoded state, in one Go type for all versions.
//   - A dump is the printed form of a Go value. Most checksums are computed over a dump.
//   - For a generation, see [Generation].
//   - A file is exact if it is byte for byte the JSON that a kubelet writes. Exact files take a fast path.
//   - Some versions contain the state twice. The legacy half is for older kubelets. The data half is JSON in a string,
//     for newer ones. Messages call them the copies for older and for newer kubelets.
//   - The deciding checksum is the one that the newest reader of a version checks.
package format

import (
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Kind is one kind of checkpoint file. S is the type of its content. Content is shared between versions and
// answers, so no method may modify it.
type Kind[S any] interface {
	// Name is the first part of a format ID, such as "cpu" in "cpu/v2".
	Name() string
	// Files lists the names under which kubelets keep it.
	Files() []FileName
	// Versions lists the on-disk versions, the likeliest first. If several fit a file equally well, the first one
	// is reported.
	Versions() []*Version[S]
	// Generations lists how kubelets have read the file, the oldest first.
	Generations() []Generation[S]
	// Marks lists sets of JSON member names. A file with all members of one set is likely of this kind. A set with
	// a single name is stronger evidence than a set with several.
	Marks() [][]string
	// Signs lists texts of which every file of this kind contains at least one. They distinguish it from the
	// checkpoints of other programs, which often have the same Marks.
	Signs() []string

	// Restore returns the state of kubelet k after it has read content, or the error with which it refuses it.
	// canonical is true if content is already in the form that a kubelet writes.
	Restore(content *S, canonical bool, k release.Kubelet, node *Node) (*S, error)
	// Refusal returns the text that kubelet k logs when it refuses the file at path because of err.
	Refusal(err error, k release.Kubelet, path string) string
	// Check reports what is wrong with the content of a file.
	Check(content *S, report func(finding.Finding))
	// Example returns content that uses every field that a kubelet knows. Pods and
	// containers are ExamplePod and its "app".
	Example(k release.Kubelet) *S
	// Convert adapts content to another version of the file, even if no kubelet has code for that. It fails if the
	// other version needs information that content lacks.
	Convert(content *S, from, to *Version[S], node *Node) (*S, error)

	// A kind that embeds Common needs the following only where it differs from it.

	// Approximate converts between versions that record different things, which Convert
	// refuses unless the file is empty. It lists what a kubelet will miss in the result.
	// For other versions it returns nil.
	Approximate(content *S, from, to *Version[S]) (*S, []Loss)
	// Gates returns the feature gates that change how a kubelet reads the file.
	Gates() release.Gates
	// Policy returns the policy that content names.
	Policy(content *S) string
	// Canonical returns content in the form that a kubelet writes. If it is already in that form, it returns the
	// same pointer.
	Canonical(content *S) *S
	// Lost returns the paths of the data in full that is missing from held, or different there.
	Lost(full, held *S) []string
	// ToWrite returns the content to write for a kubelet whose state is held after it has restored content.
	ToWrite(content, held *S) *S
	// Strict reports whether an error found by Check keeps the kubelet from starting.
	Strict() bool
	// Without describes the effect on a kubelet that restores only held, a part of full. stops is why it does not
	// start, and frees is what it may give to other pods. Faults that Check finds are not repeated.
	Without(full, held *S) (stops, frees string)
	// Dispensable reports whether a kubelet that refuses the file only logs an error, and starts without the file.
	Dispensable() bool
	// Refused reports further findings for a file that a kubelet refuses. content is nil if the file is damaged.
	Refused(content *S, node *Node, report func(finding.Finding))
	// TooLarge returns why decoding the file would need too much memory, or "" if it is safe to decode.
	TooLarge(blob []byte) string
}

// Common has the default methods of a [Kind]. They suit a kind that has no policy, and only one way to write each
// value.
type Common[S any] struct{}

// Approximate returns nil: by default, all versions of a file record the same things, so no conversion is approximate.
func (Common[S]) Approximate(*S, *Version[S], *Version[S]) (*S, []Loss) { return nil, nil }

// Gates returns the empty set: by default, no feature gate changes how a kubelet reads the file.
func (Common[S]) Gates() release.Gates { return 0 }

// Policy returns "": by default, a file names no policy.
func (Common[S]) Policy(*S) string { return "" }

// Canonical returns content unchanged: by default, there is only one way to write each value.
func (Common[S]) Canonical(content *S) *S { return content }

// Lost returns the paths of the data in full that is missing from held, or different there. It compares all fields.
func (Common[S]) Lost(full, held *S) []string { return Lost(full, held) }

// ToWrite returns the content to write to a new file. By default that is held, the state that the kubelet has after
// reading the old file.
func (Common[S]) ToWrite(_, held *S) *S { return held }

// Strict returns false: by default, an error in the content does not keep the kubelet from starting.
func (Common[S]) Strict() bool { return false }

// Without returns two empty strings. By default, a kubelet that ignores a part of the file still starts, and gives no
// assigned resources to other pods.
func (Common[S]) Without(*S, *S) (stops, frees string) { return "", "" }

// Dispensable returns false: by default, a kubelet that refuses the file does not start.
func (Common[S]) Dispensable() bool { return false }

// Refused reports nothing: by default, a kind has no further findings for a file that a kubelet refuses.
func (Common[S]) Refused(*S, *Node, func(finding.Finding)) {}

// TooLarge returns "": the decoded content is not much larger than the file.
func (Common[S]) TooLarge([]byte) string { return "" }

// Generation is a range of releases that read a kind of file with the same code. It ends where the next generation
// starts. Restore and Refusal are called only for its first release, and the result applies to all.
type Generation[S any] struct {
	Since release.Minor // the first release
	Gate  release.Gates // the feature gate that must be on for this generation to apply, or 0
	// Writes is the version that these kubelets write.
	Writes *Version[S]
	// Attempts are the versions that they try, in order.
	Attempts []Attempt[S]
	// FirstError is set if these kubelets report the error of the first attempt when all attempts fail. Otherwise they report
	// the error of the last.
	FirstError bool
}

// Attempt is one try to read the file as one version.
type Attempt[S any] struct {
	Version *Version[S]
	Type    string   // the release's name for the Go type of the file, which appears in its JSON errors
	Sums    []string // the Go type names with which the kubelet tries the checksum; nil for a checksum over a string
	// ZeroPasses is set if the kubelet skips the check when the stored checksum is 0 or absent.
	ZeroPasses bool
	// Migrate, if not nil, converts the content that was read to the newer version. left is the partly decoded
	// content of the first attempt, which failed.
	Migrate func(read, left *S, node *Node) (*S, error)
}

// names returns the names that our Go types have in the error messages of the kubelet that makes this attempt.
func (a *Attempt[S]) names() checksum.Names {
	return checksum.Merge(a.Version.types.Names, checksum.Names{a.Version.typ: a.Type})
}

// FileName is where some releases keep a file.
type FileName struct {
	Name  string // relative to the kubelet's root directory
	Span  release.Span
	Fixed bool // --root-dir does not move it
}

// Path returns where a kubelet with the given --root-dir keeps the file. An empty rootDir means the default.
func (f FileName) Path(rootDir string) string {
	if rootDir == "" || f.Fixed {
		rootDir = "/var/lib/kubelet"
	}
	return strings.TrimSuffix(rootDir, "/") + "/" + f.Name
}

// Node has the facts about a Kubernetes node that affect how its kubelet reads a file.
type Node struct {
	File       string               // the name under which the file was found
	RootDir    string               // the kubelet's --root-dir, or empty for the default
	Policy     string               // the policy in the kubelet's configuration; if it is empty, the file's policy is assumed
	Containers map[string]Container // by container ID, as the runtime lists them
}

// Container names a container in its pod.
type Container struct{ PodUID, Name string }

// The pod and the container ID in examples.
const (
	ExamplePod       = "922acc1f-d886-5cc8-b44f-9ca08bae216a"
	ExampleContainer = "a172cedcae47474b615c54d510a5d84a8dea3032e958587430b413538be3f333"
)

// expectedPath returns where kubelet k keeps a file of this kind. If k has several such files, it chooses the last one whose
// name occurs in node.File, or else the first.
func expectedPath[S any](kind Kind[S], k release.Kubelet, node *Node) string {
	var found FileName
	for _, f := range kind.Files() {
		if !f.Span.Has(k.Release) {
			continue
		}
		if isFirst := found.Name == ""; isFirst || strings.Contains(node.File, f.Name) {
			found = f
		}
	}
	return found.Path(node.RootDir)
}
