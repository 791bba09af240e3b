package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/fileanswer"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
	"github.com/kubeckpt/ckpt/migrate"
)

// migrateSummary is the report of ckpt migrate.
type migrateSummary struct {
	SchemaVersion int             `json:"schemaVersion"`
	DryRun        bool            `json:"dryRun"`
	Files         []*migratedFile `json:"files"`

	undo        string // the command that takes the migration back; "" if there is none
	writeFailed bool   // the files were converted, but could not be written to their destination
	// stepsAfterLoss say how to go on. They are set only if a loss has prevented the migration.
	stepsAfterLoss output.Rows
}

// migratedFile is one file of ckpt migrate: its converted bytes, what the conversion loses, and whether it was written.
type migratedFile struct {
	File        string            `json:"file"` // the path of the source
	Out         string            `json:"out"`  // the path to which the result is written
	Kind        kubelet.Kind      `json:"kind"`
	From        string            `json:"from"`    // the source's format
	To          string            `json:"to"`      // the result's format
	Release     string            `json:"release"` // the kubelet release that would write the result
	Gates       []string          `json:"gates"`   // the feature gates that must be turned on for that release
	Same        bool              `json:"same"`    // the result has the same bytes as the source
	Losses      []migrate.Loss    `json:"losses"`  // data of the source that the target does not get
	Gaps        []migrate.Loss    `json:"gaps"`    // values that the target needs and the source lacks
	Differences []kubelet.Change  `json:"differences"`
	Findings    []kubelet.Finding `json:"findings"`          // the errors and warnings of the source
	Then        []kubelet.Finding `json:"then"`              // the findings that only the result has
	Verdict     kubelet.Outcome   `json:"verdict"`           // what the target does with the result
	Warning     string            `json:"warning,omitempty"` // says that the target will not or may not start with the result
	Written     bool              `json:"written"`
	Backup      string            `json:"backup,omitempty"`
	Restored    bool              `json:"restored,omitempty"` // the write was rolled back
	Unused      string            `json:"unused,omitempty"`   // why the target does not read the file, which is then not written
	Info        string            `json:"info,omitempty"`     // a note for the user
	Error       string            `json:"error,omitempty"`

	source, result kubelet.Verdict
	old, new       []byte   // the source (nil if followRename has chosen a new file), and the result
	code           exitCode // exitGood unless reading or converting the file has failed
	isFaulty       bool     // the migration has failed because of a fault that ckpt verify can explain
	// refusal follows the words "FILE was not migrated", and says why. refusalRows have the cause and the steps.
	refusal     string
	refusalRows output.Rows

	writerGates        map[string]bool // the target's feature gates that differ from its defaults
	betterGates        map[string]bool // further gates with which less would be lost, or nil
	betterGatesKeepAll bool
}

func (f *migratedFile) losesData() bool { return len(f.Losses) > 0 || len(f.Gaps) > 0 }

// needsChecksum reports whether the source has no checksum, and the target refuses it for that.
func (f *migratedFile) needsChecksum() bool {
	return slices.ContainsFunc(f.Gaps, func(gap migrate.Loss) bool { return gap.Path == f.source.Checksums[0].Field })
}

func (f *migratedFile) staysWritten() bool { return f.Written && !f.Restored }

// hasNewError reports whether the converted file has an error that its source did not have.
func (f *migratedFile) hasNewError() bool {
	return finding.FirstOfSeverity(f.Then, finding.Error) != nil
}

// writeText says for each file whether and how it was converted.
func (s *migrateSummary) writeText(p *page.Page) {
	for _, f := range s.Files {
		if s.writeFailed && !f.Written { // the command's error says why, once for all files
			continue
		}
		if f.refusal != "" {
			notMigrated := " was not migrated"
			if s.DryRun {
				notMigrated = " cannot be migrated"
			}
			rows := f.refusalRows
			if len(s.Files) == 1 {
				rows = append(rows, s.stepsAfterLoss...)
			}
			p.Answer(page.Strong, report.DisplayName(f.File)+notMigrated+strings.TrimSuffix(f.refusal, ".")+".", rows...)
			continue
		}
		writer := "as kubelet " + f.Release + " writes it"
		if len(f.writerGates) > 0 {
			writer += " with " + judgement.GateNames(f.writerGates)
		}
		var sentence string
		var rows output.Rows
		switch {
		case f.Unused != "":
			sentence = " is left as it is: " + f.Unused
		case f.Same:
			sentence = fmt.Sprintf(" is already %s, %s", f.To, writer)
			rows.Add("checksum", fileanswer.StoredChecksums(&f.result)...)
		case !f.Written && !s.DryRun:
			sentence = fmt.Sprintf(" was not migrated from %s to %s, because another file cannot be migrated", f.From, f.To)
		default:
			sentence = fmt.Sprintf(": %s → %s, %s", f.From, f.To, writer)
			rows.Add("old checksum", fileanswer.StoredChecksums(&f.source)...)
			rows.Add("new checksum", fileanswer.StoredChecksums(&f.result)...)
		}
		rows.Add("warning", f.faultsOfSource()...)
		rows.Add("lost", describeLosses(f.Losses)...)
		rows.Add("unknown", describeLosses(f.Gaps)...)
		if len(f.Losses) == 0 { // otherwise the differences repeat the losses
			rows.Add("change", words.Few(collections.MapSlice(f.Differences, edits.File{Kind: f.Kind}.Change))...)
		}
		for _, x := range f.Then {
			rows.Add("warning", "in the result, "+x.Message)
		}
		if f.Warning != "" {
			rows.Add("warning", f.Warning+"; to prepare a node, run there: sudo ckpt fix --kubelet "+f.Release)
		}
		rows.Add("note", f.Info, f.noteOnGate())
		if f.Restored {
			rows.Add("note", "this migration was undone, because another file could not be written")
		} else if f.Written && f.Out != stdoutPath {
			rows.Add("written", f.Out)
		}
		rows.Add("backup", f.Backup)
		p.Answer(page.Strong, report.DisplayName(f.File)+sentence+".", rows...)
	}
	if len(s.Files) > 1 && s.stepsAfterLoss != nil {
		p.Answer(page.Strong, "Either all files are migrated or none.", s.stepsAfterLoss...)
	}
	if s.undo != "" {
		p.Line(page.Span{Text: "To undo this migration, run: " + s.undo})
	}
}

// faultsOfSource returns the source's errors and warnings, without those that say what other releases do with it.
func (f *migratedFile) faultsOfSource() (messages []string) {
	for _, x := range f.Findings {
		isShownAsGap := x.Code == finding.Unsigned.Code && f.needsChecksum()
		if !fileanswer.IsAboutReaders(x) && !isShownAsGap {
			messages = append(messages, x.Message)
		}
	}
	return messages
}

// noteOnGate names the feature gate without which the target does not read this kind of file. It returns "" if that gate is
// on by default.
func (f *migratedFile) noteOnGate() string {
	gate := map[kubelet.Kind]string{kubelet.DRA: startup.GateDRA, kubelet.Allocated: startup.GateInPlaceResize}[f.Kind]
	isRead := f.new != nil && f.Unused == ""
	if gate == "" || !isRead || !slices.Contains(startup.Releases(), f.Release) || config.GateOn(f.Release, gate, nil /* configured */) {
		return ""
	}
	return "kubelet " + f.Release + " reads this file only with the feature gate " + gate + ", which is off by default"
}

// undoCommand returns the command that takes the migration back. It returns "" if nothing was written, or if the result
// went to an --output that is not a state file, because ckpt-fix.log does not record such a write.
func (o *migrateOptions) undoCommand(files []*migratedFile) string {
	path, isLogged := o.source.path, o.inPlace
	if o.out != "" {
		path = o.out
		_, isLogged = rewrite.KubeletDir("" /* root */, o.out)
	}
	if !isLogged || !slices.ContainsFunc(files, (*migratedFile).staysWritten) {
		return ""
	}
	command := "ckpt fix --undo " + termtext.ShellPath(path)
	if o.env.runsUnderSudo() {
		return "sudo " + command
	}
	return command
}

// describeLosses returns a line for each reason, with the first few fields that it applies to.
func describeLosses(losses []migrate.Loss) (lines []string) {
	paths := map[string][]string{}
	for _, loss := range losses {
		paths[loss.Reason] = append(paths[loss.Reason], loss.Path)
	}
	for reason, all := range sorted.All(paths) {
		const maxNamed = 2 // a path often contains a UID
		if len(all) > maxNamed {
			all = append(all[:maxNamed], words.Count(len(all)-maxNamed, "more field", "more fields"))
		}
		lines = append(lines, words.And(all...)+": "+reason)
	}
	return words.Few(lines)
}

// noteOnNode advises ckpt verify if one of the files was written where a kubelet may read it. Otherwise it returns "".
func (o *migrateOptions) noteOnNode(files []*migratedFile) string {
	for _, f := range files {
		// A kubelet's directory can be anywhere, so the name of the file decides.
		if _, isStateFile := rewrite.KubeletDir("" /* root */, f.Out); !isStateFile || !f.staysWritten() {
			continue
		}
		verify := "ckpt verify"
		if release := judgement.FixRelease(o.releases); release != "" {
			verify += " --kubelet " + release
		}
		const note = "the node was not checked; before you start the kubelet, run"
		if at, _, hasRoot := host.NodeOfFile(host.Options{}, f.Out); hasRoot && at.Root != "" {
			return note + ": " + verify + " --root " + termtext.ShellPath(at.Root)
		}
		return note + " on the node: sudo " + verify
	}
	return ""
}
