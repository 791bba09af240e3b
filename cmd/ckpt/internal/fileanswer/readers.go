package fileanswer

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Readers says which kubelet releases can use a file and which cannot. Unless a field says otherwise, that is with the
// feature gates that the user gave, or else with the default gates.
type Readers struct {
	// accept has the releases that can use the file, as canUse defines it, and refuse has those that cannot. Both start
	// with the oldest. If askedAllReleases is set, releases whose start ckpt does not simulate are normally left out.
	accept, refuse []string
	// notStarting has the releases in refuse that fail with an error. The others start, but lose assignments. The error
	// stops the kubelet, except for the device manager's file: the kubelet then logs it and starts without the file.
	notStarting []string
	// lose has the releases that start with the file, but lose something. They are in refuse if that frees the resources of
	// running pods, and otherwise in accept. loseAll has those of them that lose all entries.
	lose, loseAll []string
	// acceptWithGates has the releases that accept the file only with other gates. The key is a phrase from [judgement.GateNames],
	// such as "the feature gate A".
	acceptWithGates map[string][]string
	// ignore has the releases that ignore a part of the file, by the name of that part.
	ignore map[string][]string
	// canDecode has the releases that decode the file and accept its checksum, with any gates.
	canDecode []string
	// cannotDecode has the releases in refuse that stop at the file's format or checksum, before they look at its content.
	cannotDecode []string
	// askedAllReleases is set if the user has not narrowed the question to some releases.
	askedAllReleases bool
	// newest is the answer of the newest release.
	newest kubelet.Answer
}

// ReadersOf sorts kubelet releases by what they do with a file: they accept it, refuse it, or accept it only with other
// feature gates. answers are ordered by release. The first answer of a release is for its default gates, and those
// after it set more and more gates.
func ReadersOf(answers []kubelet.Answer) Readers {
	r := Readers{acceptWithGates: map[string][]string{}, ignore: map[string][]string{}}
	r.askedAllReleases = coversAll(answers, startup.Releases())
	fewestGates := map[string]int{} // by release, the smallest number of gates that make it accept the file
	for i, a := range answers {
		if wasDecoded := a.Read != ""; wasDecoded {
			r.canDecode = collections.AppendUnique(r.canDecode, a.Release)
		}
		isFirstOfRelease := i == 0 || a.Release != answers[i-1].Release
		if isFirstOfRelease {
			r.addDefaultAnswer(a)
			continue
		}
		worksByDefault := slices.Contains(r.accept, a.Release)
		stopsALoss := slices.Contains(r.lose, a.Release) && a.Verdict == kubelet.Accepted
		if (worksByDefault && !stopsALoss) || !canUse(a) {
			continue
		}
		// Only the smallest sets of gates are worth naming. The first usable answer of a release has such a set.
		if fewest, found := fewestGates[a.Release]; !found || fewest == len(a.Gates) {
			fewestGates[a.Release] = len(a.Gates)
			gates := judgement.GateNames(a.Gates)
			r.acceptWithGates[gates] = append(r.acceptWithGates[gates], a.Release)
		}
	}
	if r.askedAllReleases {
		r.accept, r.canDecode = preferCurrent(r.accept), preferCurrent(r.canDecode)
	}
	return r
}

// addDefaultAnswer records what a release does with the file under its default feature gates. It must be called for the
// oldest release first. A very old release that refuses the file is recorded only if the user has named releases.
func (r *Readers) addDefaultAnswer(a kubelet.Answer) {
	r.newest = a
	r.addIgnored(a)
	isVeryOld := !slices.Contains(startup.Releases(), a.Release) // ckpt does not simulate its start
	if isVeryOld && r.askedAllReleases && (a.Verdict != kubelet.Accepted || !canUse(a)) {
		return
	}
	if a.Verdict == kubelet.Lossy && !failsToStart(a) {
		r.lose = append(r.lose, a.Release)
		if slices.ContainsFunc(a.Lost, isAllEntries) {
			r.loseAll = append(r.loseAll, a.Release)
		}
	}
	if canUse(a) {
		r.accept = append(r.accept, a.Release)
		return
	}
	r.refuse = append(r.refuse, a.Release)
	if failsToStart(a) {
		r.notStarting = append(r.notStarting, a.Release)
	}
	if wasDecoded := a.Read != ""; !wasDecoded {
		r.cannotDecode = append(r.cannotDecode, a.Release)
	}
}

// preferCurrent returns releases without the very old ones, whose start ckpt does not simulate. A list such as "1.13
// and 1.29–1.38" would look like a typo. If all of the releases are very old, they are returned unchanged.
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

// failsToStart reports whether the kubelet of answer a refuses the file, or reads it and then stops for another reason.
func failsToStart(a kubelet.Answer) bool { return a.Verdict == kubelet.Refused || a.Stops != "" }

// canUse reports whether the kubelet of answer a starts with the file, and gives nothing of running pods to other pods.
func canUse(a kubelet.Answer) bool { return !failsToStart(a) && a.Frees == "" }

// addIgnored records the parts of the file that the kubelet of answer a ignores when it reads the file.
func (r *Readers) addIgnored(a kubelet.Answer) {
	for _, path := range a.Lost {
		name := ignoredPartName(path)
		r.ignore[name] = collections.AppendUnique(r.ignore[name], a.Release)
	}
}

// anyAccepts reports whether some release accepts the file, with its default feature gates or with others.
func (r *Readers) anyAccepts() bool { return len(r.accept) > 0 || len(r.acceptWithGates) > 0 }

// newestFixable returns the newest of releases if ckpt fix can write a file for it, and otherwise "".
func newestFixable(releases []string) string {
	if n := len(releases); n > 0 && slices.Contains(startup.Releases(), releases[n-1]) {
		return releases[n-1]
	}
	return ""
}

// whoCanRead returns a clause that says which releases read the file, which read it and lose something, and which refuse
// it. An example is "kubelets 1.31–1.38 can read it, but 1.29–1.30 cannot".
func (r *Readers) whoCanRead() string {
	var exceptions []string
	if len(r.notStarting) > 0 {
		exceptions = append(exceptions, ranges(r.notStarting)+" cannot")
	}
	if len(r.lose) > 0 {
		exceptions = append(exceptions, ranges(r.lose)+" would lose "+r.lostPart())
	}
	readAll := r.readAll()
	switch {
	case len(readAll) > 0 && exceptions == nil:
		return Kubelets(readAll) + " can read it"
	case len(readAll) > 0:
		return Kubelets(readAll) + " can read it, but " + strings.Join(exceptions, ", and ")
	case len(r.acceptWithGates) > 0:
		var groups []string
		for gates, releases := range sorted.All(r.acceptWithGates) {
			groups = append(groups, Kubelets(releases)+" with "+gates)
		}
		return "only " + words.And(groups...) + " can read " + r.itOrAllOfIt()
	case len(r.lose) == 0:
		return "no kubelet can read it"
	}
	clause := Kubelets(r.lose) + " would read it but lose " + r.lostPart()
	if len(r.notStarting) > 0 {
		clause += ", and " + ranges(r.notStarting) + " cannot read it"
	}
	return clause
}

// readAll returns the releases that read the file and lose nothing.
func (r *Readers) readAll() []string {
	return slices.DeleteFunc(slices.Clone(r.accept), func(release string) bool { return slices.Contains(r.lose, release) })
}

func (r *Readers) lostPart() string {
	switch len(r.loseAll) {
	case 0:
		return "a part of it"
	case len(r.lose):
		return "all its entries"
	}
	return "some or all of its entries"
}

// itOrAllOfIt returns the object for "can read", which must not suggest that a release with a loss refuses the file.
func (r *Readers) itOrAllOfIt() string {
	if len(r.lose) > 0 {
		return "all of it"
	}
	return "it"
}

// whoCanReadWithoutGates returns the clause of whoCanRead, but leaves out the releases that can read the file only with
// other feature gates. The caller names those releases with notesOnGates.
func (r *Readers) whoCanReadWithoutGates() string {
	others := *r
	others.notStarting = slices.DeleteFunc(slices.Clone(r.notStarting), r.needsGates)
	return others.whoCanRead()
}

// needsGates reports whether a release accepts the file only with other feature gates than its default ones.
func (r *Readers) needsGates(release string) bool {
	for _, releases := range r.acceptWithGates {
		if slices.Contains(releases, release) {
			return true
		}
	}
	return false
}

// notesOnGates returns notes such as "kubelet 1.36 can read it only with the feature gate A". They are for the releases
// that cannot use the file by default, but can with other feature gates.
func (r *Readers) notesOnGates() (notes []string) {
	if len(r.readAll()) == 0 { // whoCanRead then names the gates itself
		return nil
	}
	for gates, releases := range sorted.All(r.acceptWithGates) {
		notes = append(notes, Kubelets(releases)+" can read "+r.itOrAllOfIt()+" only with "+gates)
	}
	return notes
}

// gatesThatHelpAll returns a phrase such as "the feature gate A" if every release that refuses the file would accept it
// with the same feature gates. Otherwise it returns "".
func (r *Readers) gatesThatHelpAll() string {
	for gates, releases := range sorted.All(r.acceptWithGates) {
		if slices.Equal(releases, r.refuse) {
			return gates
		}
	}
	return ""
}

// LoggedError returns the error that the newest kubelet logs when it refuses the file. It is empty if any release
// accepts the file without other feature gates.
func (r *Readers) LoggedError() string {
	if len(r.accept) > 0 {
		return ""
	}
	return r.newest.Error
}

// Losses returns notes on what some kubelets lose when they read the file. If the file is usable only with a feature
// gate, a last note says what stops the newest kubelet without that gate.
func (r *Readers) Losses() (notes []string) {
	for part, releases := range sorted.All(r.ignore) {
		notes = append(notes, Kubelets(releases)+words.Plural(len(releases), " ignores ", " ignore ")+part+" in this file")
	}
	if len(r.accept) == 0 && len(r.acceptWithGates) > 0 && r.newest.Stops != "" {
		notes = append(notes, "without the feature gate, "+r.newest.Stops)
	}
	return notes
}

// Kubelets returns "kubelet 1.37" or "kubelets 1.30–1.33 and 1.37".
func Kubelets(releases []string) string {
	return words.Plural(len(releases), "kubelet ", "kubelets ") + ranges(releases)
}

// ranges lists releases for a sentence, with consecutive ones joined, as in "1.30–1.33 and 1.37".
func ranges(releases []string) string { return words.And(startup.ReleaseRanges(releases)...) }

// isAllEntries reports whether path, the path of a field in a state file, names the map that has the entries of all pods.
func isAllEntries(path string) bool { return path == "entries" || path == "allocationEntries" }

// ignoredPartName names, for a sentence, the part of a file that a kubelet ignores, given the path of the field. If the
// path has a field that newer kubelets added, such as podEntries, it returns that. Otherwise it returns "all entries"
// or "some data".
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
	return "some data"
}
