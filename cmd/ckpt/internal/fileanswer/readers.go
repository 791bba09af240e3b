package fileanswer

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Readers says which kubelet releases can use a file and which cannot. Unless a field says otherwise, that is with the
// feature gates that the user gave, or else with the default gates.
type Readers struct {
	accept, refuse []string
	// fail has the releases in refuse that stop with an error. The others start, but lose assignments.
	fail []string
	// gated has the releases that accept the file only with other gates, by [gateNames].
	gated map[string][]string
	// ignore has the releases that ignore a part of the file, by the name of that part.
	ignore map[string][]string
	// decode has the releases that decode the file and accept its checksum, with any gates.
	decode []string
	// unread has the releases in refuse that stop at the file's format or checksum, before they look at its content.
	unread []string
	// everyRelease is set if the user has not narrowed the question to some releases.
	everyRelease bool
	// newest is the answer of the newest release.
	newest kubelet.Answer
}

// ReadersOf sorts the kubelets' answers for a file by release. The first answer of a release is for its default gates,
// and those after it set more and more gates.
func ReadersOf(answers []kubelet.Answer) Readers {
	r := Readers{gated: map[string][]string{}, ignore: map[string][]string{}}
	current := startup.Releases()
	r.everyRelease = coversAll(answers, current)
	fewestGates := map[string]int{} // with which a release accepts the file
	for _, a := range answers {
		if a.Read != "" {
			r.decode = collections.AppendUnique(r.decode, a.Release)
		}
		isDefault := a.Release != r.newest.Release
		if isDefault {
			r.newest = a
			r.addIgnored(a)
		}
		fewest, acceptedBefore := fewestGates[a.Release]
		needsNoMoreGates := !acceptedBefore || fewest == len(a.Gates)
		isTooOldToMention := r.everyRelease && !slices.Contains(current, a.Release)
		switch usable := r.canUse(a); {
		case isDefault && usable:
			fewestGates[a.Release] = len(a.Gates)
			r.accept = append(r.accept, a.Release)
		case isDefault && !isTooOldToMention:
			r.refuse = append(r.refuse, a.Release)
			if a.Verdict == kubelet.Refused || a.Stops != "" {
				r.fail = append(r.fail, a.Release)
			}
			if a.Read == "" {
				r.unread = append(r.unread, a.Release)
			}
		case usable && needsNoMoreGates && !slices.Contains(r.accept, a.Release):
			fewestGates[a.Release] = len(a.Gates)
			gates := gateNames(a.Gates)
			r.gated[gates] = append(r.gated[gates], a.Release)
		}
	}
	if r.everyRelease {
		r.accept, r.decode = preferCurrent(r.accept), preferCurrent(r.decode)
	}
	return r
}

// preferCurrent leaves out very old releases if there is a current one to name. "1.13 and 1.29–1.38" looks like a typo.
func preferCurrent(releases []string) []string {
	var current []string
	for _, release := range releases {
		if slices.Contains(startup.Releases(), release) {
			current = append(current, release)
		}
	}
	if len(current) == 0 {
		return releases
	}
	return current
}

// coversAll reports whether there is an answer for each of the releases.
func coversAll(answers []kubelet.Answer, releases []string) bool {
	for _, release := range releases {
		if !slices.ContainsFunc(answers, func(a kubelet.Answer) bool { return a.Release == release }) {
			return false
		}
	}
	return true
}

// canUse reports whether a kubelet starts with the file and keeps its assignments.
func (r *Readers) canUse(a kubelet.Answer) bool {
	if a.Verdict == kubelet.Refused || a.Stops != "" || a.Frees != "" {
		return false
	}
	// A release that the user asked about gets a warning for this. In a list of all releases, it would go unnoticed.
	dropsAllEntries := slices.ContainsFunc(a.Lost, isAllEntries)
	return !r.everyRelease || !dropsAllEntries
}

func (r *Readers) addIgnored(a kubelet.Answer) {
	for _, path := range a.Lost {
		name := ignoredPartName(path)
		r.ignore[name] = collections.AppendUnique(r.ignore[name], a.Release)
	}
}

func (r *Readers) anyAccepts() bool { return len(r.accept) > 0 || len(r.gated) > 0 }

// newestFixable returns the newest of releases if ckpt fix can write a file for it, and otherwise "".
func newestFixable(releases []string) string {
	if n := len(releases); n > 0 && slices.Contains(startup.Releases(), releases[n-1]) {
		return releases[n-1]
	}
	return ""
}

// whoCanRead returns a clause such as "kubelets 1.31–1.38 can read it, but 1.29–1.30 cannot".
func (r *Readers) whoCanRead() string {
	switch {
	case len(r.accept) > 0 && len(r.refuse) > 0:
		return Kubelets(r.accept) + " can read it, but " + ranges(r.refuse) + " cannot"
	case len(r.accept) > 0:
		return Kubelets(r.accept) + " can read it"
	case len(r.gated) == 0:
		return "no kubelet can read it"
	}
	var groups []string
	for gates, releases := range sorted.All(r.gated) {
		groups = append(groups, Kubelets(releases)+" with "+gates)
	}
	return "only " + words.And(groups...) + " can read it"
}

// whoCanReadWithContainers is like whoCanRead, for a file whose entries are keyed by container ID. The kubelets that
// decode such a file accept it only if they find all its containers.
func (r *Readers) whoCanReadWithContainers() string {
	return Kubelets(r.decode) + " can read it only while its containers run, and " + ranges(r.unread) + " cannot read it"
}

// gatedExceptions returns a note for each group of releases that whoCanRead lists as unable to read the file, although
// they can with other feature gates.
func (r *Readers) gatedExceptions() (notes []string) {
	if len(r.accept) == 0 {
		return nil
	}
	for gates, releases := range sorted.All(r.gated) {
		notes = append(notes, Kubelets(releases)+" can read it with "+gates)
	}
	return notes
}

// gatesThatHelpAll names the feature gates with which all refusing releases accept the file. It is empty if there are
// no such gates.
func (r *Readers) gatesThatHelpAll() string {
	for gates, releases := range sorted.All(r.gated) {
		if slices.Equal(releases, r.refuse) {
			return gates
		}
	}
	return ""
}

// LoggedError returns the error that the newest kubelet logs. It is empty if any release accepts the file.
func (r *Readers) LoggedError() string {
	if len(r.accept) > 0 {
		return ""
	}
	return r.newest.Error
}

// Losses returns notes on what some kubelets lose when they read the file.
func (r *Readers) Losses() (notes []string) {
	for part, releases := range sorted.All(r.ignore) {
		notes = append(notes, Kubelets(releases)+words.Plural(len(releases), " ignores ", " ignore ")+part)
	}
	if len(r.accept) == 0 && len(r.gated) > 0 && r.newest.Stops != "" {
		notes = append(notes, "without the feature gate, "+r.newest.Stops)
	}
	return notes
}

// Kubelets returns "kubelet 1.37" or "kubelets 1.30–1.33 and 1.37".
func Kubelets(releases []string) string {
	return words.Plural(len(releases), "kubelet ", "kubelets ") + ranges(releases)
}

func ranges(releases []string) string { return words.And(startup.ReleaseRanges(releases)...) }

// gateNames names feature gates for a sentence. "the feature gates A and B off" means that A is on and B is off.
func gateNames(gates map[string]bool) string {
	var names []string
	for name, on := range sorted.All(gates) {
		if !on {
			name += " off"
		}
		names = append(names, name)
	}
	return words.Plural(len(names), "the feature gate ", "the feature gates ") + words.And(names...)
}

func isAllEntries(path string) bool { return path == "entries" || path == "allocationEntries" }

// ignoredPartName names, for a sentence, the part of a file that a kubelet ignores, given the path of the field. If the
// path has a field that newer kubelets added, such as podEntries, it returns that. Otherwise it returns "all entries"
// or "part of it".
func ignoredPartName(path string) string {
	fields := strings.FieldsFunc(path, func(r rune) bool { return r == '.' || r == '[' })
	for _, field := range fields {
		switch field {
		case "podEntries", "baselines", "ShareID", "skipNodeOperations", "PodLevelResources", "EmptyDirVolumeLimits":
			return field
		}
	}
	if isAllEntries(path) {
		return "all entries"
	}
	return "part of it"
}
