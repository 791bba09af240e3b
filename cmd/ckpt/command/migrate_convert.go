package command

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/fileanswer"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// convertFile reads the file at path, and converts it for the target release or format. It writes nothing. After a failure,
// the result has the error and its exit code.
func (o *migrateOptions) convertFile(path string) *migratedFile {
	f := &migratedFile{File: path, Out: o.out}
	if o.replacesSources() {
		f.Out = path
	}

	// Read the source, and judge it as ckpt verify does.
	content, err := o.source.reader.ReadFile(path, nil)
	if err != nil {
		f.Error, f.code = err.Error(), exitUndecided
		return f
	}
	blob := content.Bytes
	opts := optionsFor(path, blob, o.opts)
	judged := judgeOptions{question: judgement.Question{Options: opts}}.judgeContent(path, blob, nil /* onNode */, nil /* search */)
	f.old, f.source = orEmpty(blob), judged.Verdict
	mayBeDamagedStateFile := f.source.State == kubelet.StateDamaged && judged.Log == nil
	if f.source.Kind == kubelet.Unknown && !mayBeDamagedStateFile {
		f.recordForeign(judged)
		return f
	}

	// Convert it.
	m, err := kubelet.Migrate(blob, o.targetFor(f.source.Kind), opts)
	if err != nil {
		o.recordFailure(f, err)
		return f
	}
	f.Kind, f.From, f.To, f.Release = m.Kind, m.From, m.To, m.Release
	f.new, f.Same, f.writerGates = m.Bytes, m.Same, m.Gates
	for gate, isOn := range sorted.All(m.Gates) {
		if isOn {
			f.Gates = append(f.Gates, gate)
		}
	}

	// Judge the result.
	f.result = kubelet.Judge(f.new, kubelet.Options{Kind: f.Kind, Releases: []string{f.Release}})
	f.Findings = slices.DeleteFunc(m.Source.Findings, func(x kubelet.Finding) bool { return x.Severity == kubelet.SeverityInfo })
	f.Then, f.Verdict = m.Findings, m.Answer.Verdict
	f.Warning = f.warningOnStart(m.Answer)

	// Find out what is lost, and whether feature gates would keep it.
	f.Losses, f.Gaps, f.Differences = m.Losses, m.Gaps, m.Changes()
	if len(f.Losses) > 0 {
		o.findBetterGates(f, opts)
	}
	return f
}

// targetFor returns the target for a file of this kind. A format such as "v3" becomes "memory/v3".
func (o *migrateOptions) targetFor(kind kubelet.Kind) kubelet.Target {
	to := o.to
	if isVersion(to.Format) {
		to.Format = string(kind) + "/" + strings.ToLower(to.Format)
	}
	return to
}

// warningOnStart says that the target will not or may not start with the result of f. It returns "" if the file shows no
// such risk.
func (f *migratedFile) warningOnStart(target kubelet.Answer) string {
	if target.Stops != "" {
		starts := func(a kubelet.Answer) bool { return a.Verdict != kubelet.Refused && a.Stops == "" }
		if !slices.ContainsFunc(kubelet.Judge(f.new, kubelet.Options{Kind: f.Kind}).Kubelets, starts) {
			return "no kubelet will start with the result"
		}
		return "kubelet " + f.Release + " will not start with the result"
	}
	// Only the node shows whether CPUs that are in no cpuset are offline or reserved.
	if finding.First(slices.Concat(f.Findings, f.Then), finding.CPUsUnassigned) != nil {
		return "kubelet " + f.Release + " may not start with the result"
	}
	return ""
}

// findBetterGates tries the migration of f with each setting of the target's feature gates, and records the first that
// loses least. opts are the options for reading the source.
func (o *migrateOptions) findBetterGates(f *migratedFile, opts kubelet.Options) {
	fewest := len(f.Losses)
	for _, setting := range f.result.Kubelets { // the settings with fewer gates come first
		to := kubelet.Target{Release: f.Release, Format: o.targetFor(f.Kind).Format, Gates: map[string]bool{}}
		maps.Copy(to.Gates, o.to.Gates)
		maps.Copy(to.Gates, setting.Gates)
		if m, err := kubelet.Migrate(f.old, to, opts); err == nil && len(m.Losses) < fewest {
			fewest = len(m.Losses)
			f.betterGates, f.betterGatesKeepAll = setting.Gates, fewest == 0 && len(m.Gaps) == 0
		}
	}
}

// recordForeign records that the source is not a state file of the kubelet, and says what it is instead.
func (f *migratedFile) recordForeign(judged report.File) {
	f.Error, f.code = "it is not a state file of the kubelet", exitUndecided
	fault := finding.FirstOfSeverity(judged.Verdict.Findings, finding.Error)
	switch {
	case judged.Log != nil:
		f.Error = "it is " + fileanswer.LogInsteadOfFile
		if !pipename.Is(f.File) {
			f.refusalRows.Add("next", "ckpt explain "+termtext.ShellPath(f.File))
		}
	case judged.Driver != nil, judged.StateFile != nil:
		f.Error = "it is the checkpoint of another program, not of the kubelet"
	case fault != nil:
		f.refusalRows.Add("cause", fault.Message)
	}
}

// recordFailure records in f the error err from kubelet.Migrate, and the exit code for it. The code is 1 if the file is
// broken or does not suit the target, and 3 for any other error.
//
// One case is not a failure: the target release does not have this kind of state file at all. In a migration in place,
// such a file is left as it is, and its content counts as lost.
func (o *migrateOptions) recordFailure(f *migratedFile, err error) {
	_, targetHasNoFormat := errors.AsType[*kubelet.TargetError](err)
	_, sourceIsBroken := errors.AsType[*kubelet.BrokenError](err)
	_, isRefused := errors.AsType[*kubelet.RefusedError](err)
	_, needsContainers := errors.AsType[*kubelet.ContainersError](err)
	_, hasUnknownLayout := errors.AsType[*kubelet.LayoutError](err)
	f.isFaulty = f.source.Kind != kubelet.Unknown && (sourceIsBroken || isRefused || hasUnknownLayout)
	_, isStateFile := stateFileAt(f.File)
	targetIsRelease := o.to.Format == ""
	releaseHasNoSuchFile := targetHasNoFormat && targetIsRelease && isStateFile
	switch {
	case releaseHasNoSuchFile && o.replacesSources():
		f.Kind = f.source.Kind
		f.markUnusedAndLost(err.Error())
	case targetHasNoFormat, sourceIsBroken, isRefused:
		f.Error, f.code = err.Error(), exitBad
	case needsContainers && o.containers == "":
		f.Error, f.code = "the conversion needs a list of the node's containers (--containers)", exitUndecided
		f.refusalRows.Add("cause", "cpu/v1 identifies a container by its ID, but later formats use its pod and name")
		f.refusalRows.Add("next", "on the node, run: sudo crictl ps -a -o json > containers.json")
		f.refusalRows.Add("then", "migrate the file again with --containers containers.json")
	default:
		f.Error, f.code = err.Error(), exitUndecided
	}
}
