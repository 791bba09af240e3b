package launch

import (
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

var versionText = lazyregexp.New(`^v1\.\d+\.\d+[-+.0-9A-Za-z]*$`)

// ownText lists the words that ckpt itself writes into Omitted and Deletion.By, apart from paths. Sanitise masks other words
// in those fields, so a new phrase must be added here.
const ownText = "a drop-in of the kubelet's container, kubelet.service, the init script, Talos, ExecCondition ExecStart ExecStartPre ExecStop ExecStopPost"

// Sanitise makes r safe to use although it was read from an archive, which may come from anybody. It replaces stored
// advice by ckpt's own wording, and checks or masks the names and paths that advice may quote.
func (r *Result) Sanitise() {
	if r.Service != "" && !IsPlainUnitName(r.Service) {
		r.Service = kubeletService
	}
	if !versionText().MatchString(r.Version) {
		r.Version = ""
	}
	if r.ManualStop != "" {
		r.ManualStop = manualStop
	}
	r.maskPaths()
	// These two fields are short phrases. Only the words that ckpt itself writes into them stay readable.
	for i, deletion := range r.Deleted {
		r.Deleted[i].By = secret.WordsOf(ownText).Mask(deletion.By)
	}
	for i, omitted := range r.Omitted {
		if path.IsAbs(omitted) {
			r.Omitted[i] = secret.Path(omitted)
		} else {
			r.Omitted[i] = secret.WordsOf(ownText, r.Service).Mask(omitted)
		}
	}
	for i, unused := range r.Unused {
		// A misspelling of kubelet-arg is safe to quote. Any other key should be kubelet-arg itself, and is set to that.
		if !misspellsKubeletArg(unused.Key) {
			r.Unused[i].Key = rancherFlagList
		}
	}
	for i, g := range r.Gaps {
		r.Gaps[i] = sanitiseGap(g)
	}
	r.restoreDistributionTexts()
	if r.FlagList == "" { // only k3s and RKE2 have kubelet-arg lists that can go unused
		r.Unused = nil
	}
}

// maskPaths hides the parts of the file paths in r that do not look like a path, since they may be a secret.
func (r *Result) maskPaths() {
	r.Mask = secret.Path(r.Mask) // the file that masks the systemd unit
	r.Binary = secret.Path(r.Binary)
	for i, arg := range r.Args {
		r.Args[i].File = secret.Path(arg.File)
	}
	for i, deletion := range r.Deleted {
		r.Deleted[i].File = secret.Path(deletion.File)
	}
	for i, unused := range r.Unused {
		r.Unused[i].File = secret.Path(unused.File)
		r.Unused[i].ReplacedBy = secret.Path(unused.ReplacedBy)
	}
}

// sanitiseGap makes a gap that was read from an archive safe to print: it masks the path, and replaces the advice by ckpt's
// own. This package creates only gaps of the kinds Config and Release. Any other kind must come from another version of
// ckpt, and becomes gap.Model, which rules out an answer.
func sanitiseGap(g gap.Gap) gap.Gap {
	g.Path = secret.Path(g.Path)
	if g.Next != "" {
		g.Next = giveFlags
	}
	if g.Part != gap.Config && g.Part != gap.Release {
		g.Part, g.Next = gap.Model, "use the version of ckpt that collected this node, or a newer one"
	}
	return g
}

// restoreDistributionTexts rebuilds r.GeneratedFrom and r.FlagList, two texts that tell an operator where to change a
// setting. r comes from an archive, whose texts cannot be trusted, so they are derived again from the name of the
// distribution. For k3s and RKE2 the text contains a path, which is taken from the archive and masked.
func (r *Result) restoreDistributionTexts() {
	if r.Distribution == "k3s" || r.Distribution == "RKE2" {
		r.GeneratedFrom, r.FlagList = rebuiltRancherAdvice(r), rancherFlagList
	} else {
		r.GeneratedFrom, r.FlagList = r.EditRoute().Source, ""
	}
}

// rebuiltRancherAdvice returns ckpt's own wording of the text that an archive has stored in r.GeneratedFrom for k3s or RKE2.
// The stored text is "kubelet-arg in FILE" if k3s or RKE2 uses no drop-ins. Otherwise it names the directory of drop-ins.
// The result is "" if r has neither such a file nor such a directory.
func rebuiltRancherAdvice(r *Result) string {
	if file, namesFile := strings.CutPrefix(r.GeneratedFrom, flagListAdvicePrefix); namesFile {
		return flagListAdvice(secret.Path(file))
	}
	if r.GatedDropIns != nil {
		return dropInAdvice(secret.Path(r.GatedDropIns.Dir))
	}
	return ""
}
