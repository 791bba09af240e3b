package judgement

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/sniff"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// relabelForeignFile corrects the verdict v if blob is not a damaged state file, but another type of file, such as an
// archive that the user meant to unpack. The findings that say "not JSON" or "NUL bytes" then name that type instead.
//
// If nothing, not even its name, says that blob should be a state file, it also no longer counts as damaged.
func relabelForeignFile(v *kubelet.Verdict, blob []byte) {
	if v.Damage == nil { // Damage is set only for a file that cannot be decoded
		return
	}
	fileType := sniff.Guess(blob)
	switch fileType {
	case sniff.Empty, sniff.NULs, sniff.LeadingNULs, sniff.JSON, sniff.BOM:
		return // a damaged state file can look like this, and the verdict already describes it well
	}
	for i, f := range v.Findings {
		if f.Code != finding.NotJSON.Code && f.Code != finding.NUL.Code {
			continue
		}
		f.Message = "the file " + fileType.String() // the string is the rest of a sentence
		if v.Kind == kubelet.Unknown {
			f.Code, f.Hint = finding.NotACheckpoint.Code, ""
		}
		v.Findings[i] = f
	}
	if v.Kind == kubelet.Unknown {
		v.State, v.Damage = kubelet.StateOther, nil
	}
}

func isPlainText(blob []byte) bool {
	const headSize = 8 << 10
	head := charset.Decode(blob[:min(len(blob), headSize)])
	fileType, isOneLine := sniff.Guess(head), !bytes.Contains(bytes.TrimSpace(head), []byte("\n"))
	return fileType == sniff.Text || (fileType == sniff.YAML && isOneLine) // a message such as "error: no memory" looks like YAML
}

// unpackers are the programs that unpack a compressed file. All of them take the flags -dc.
var unpackers = map[sniff.Kind]string{sniff.Gzip: "gzip", sniff.XZ: "xz", sniff.Zstd: "zstd", sniff.Bzip2: "bzip2"}

// recogniseMistake adds a finding if the named file is one that users often give in place of a state file: a
// compressed copy, or the kubelet's configuration.
func recogniseMistake(v *kubelet.Verdict, name string, blob []byte) {
	if decodesAsStateFile := v.Damage == nil && v.Kind != kubelet.Unknown; decodesAsStateFile {
		return
	}
	if program := unpackers[sniff.Guess(blob)]; program != "" {
		hint := "unpack the file with " + program + " -dc, and check the result"
		if archiveName().MatchString(name) { // it was named together with a state file
			hint = "check the archive on its own: ckpt verify " + termtext.ShellPath(name)
		} else if !pipename.Is(name) {
			hint = "to unpack it into a new directory, run: " + unpackCommand(program, name)
		}
		v.Findings = append(v.Findings, finding.Compressed.Hinting(hint).At("" /* path */, program))
		return
	}
	const headSize = 64 << 10
	head := blob[:min(len(blob), headSize)]
	if v.Kind == kubelet.Unknown && configKind().Match(head) { // it says "kind: KubeletConfiguration"
		v.Findings = append(v.Findings, finding.KubeletConfig.At("" /* path */))
	}
}

// unpackCommand returns a shell command that unpacks the named file into a new directory, with a program such as gzip.
// The command overwrites nothing, because mkdir fails if the directory exists. The unpacked file keeps its name without
// the extension, because ckpt recognises the kind of a state file by its name.
func unpackCommand(program, name string) string {
	base := path.Base(name)
	switch ext := path.Ext(base); ext {
	case ".gz", ".xz", ".zst", ".bz2":
		base = strings.TrimSuffix(base, ext)
	}
	return "mkdir unpacked && " + program + " -dc < " + termtext.ShellPath(name) + " > " + termtext.ShellPath("unpacked/"+base)
}

var (
	archiveName = lazyregexp.New(`\.(tar\.\w+|tgz|txz|tzst|tbz2?)$`)
	// configKind matches the field "kind" of a kubelet configuration, in YAML or JSON.
	configKind = lazyregexp.New(`(?m)(^kind|"kind")\s*:\s*["']?KubeletConfiguration\b`)
)

// recogniseOtherPrograms checks whether blob is the checkpoint of a DRA driver, or was written with the library type
// checkpoint.State. A file can be both. If it is either, the findings from reading it as a kubelet's file are dropped.
func (f *File) recogniseOtherPrograms(blob []byte, q Question) {
	v := &f.Verdict
	if driver := dradriver.DriverAt(q.Name); driver != "" {
		f.readInDriverDir(blob, driver)
	} else if v.Kind == kubelet.Unknown {
		f.Driver = dradriver.Read(blob)
	}
	if f.Driver != nil {
		v.Findings = nil
		if !q.ShowSecrets {
			*f.Driver = f.Driver.Masked()
		}
	}
	// A State can have the same JSON fields as a kubelet's file, and then looks like a broken one.
	mayBeMistaken := q.Kind == "" && kubelet.KindOfName(q.Name) == "" && len(v.Findings) > 0
	if v.Kind != kubelet.Unknown && !mayBeMistaken {
		return
	}
	state := statefile.Parse(blob)
	if state.Format == statefile.Foreign {
		return
	}
	if v.Kind != kubelet.Unknown {
		*v = kubelet.Verdict{Kind: kubelet.Unknown, State: kubelet.StateOther}
	}
	f.IsProgramState, v.Findings = true, nil
	if err := state.Check(); err != nil {
		v.Findings = []kubelet.Finding{finding.StateCorrupt.At("", err)}
	}
}

// readInDriverDir reads a file whose path is that of a DRA driver's checkpoint. No kubelet reads a file there, so the path
// outweighs --kind, and any likeness of a truncated file to one of the kubelet's.
func (f *File) readInDriverDir(blob []byte, driver string) {
	verdict := kubelet.Verdict{Kind: kubelet.Unknown, State: kubelet.StateOther}
	if json.Valid(blob) {
		f.Driver = dradriver.Read(blob)
	} else {
		f.Driver = dradriver.ReadInDriverDir(blob)
		verdict.Damage = cmp.Or(f.Verdict.Damage, &kubelet.Damage{Reason: kubelet.DamageSyntax})
	}
	if f.Driver != nil {
		f.Driver.Driver, f.Verdict = driver, verdict
	}
}

// findEmbedded looks for state files within blob, which does not decode. Users often copy a file from a terminal or a
// ticket, together with a prompt or lines of a log, and sometimes without its end.
func (f *File) findEmbedded(blob []byte, q Question) {
	if finding.First(f.Verdict.Findings, finding.Pasted) == nil {
		if part := paste.Readable(blob); part != nil {
			if v := kubelet.Judge(part, kubelet.Options{}); v.Content != nil {
				f.Readable = &v
			}
		}
		return
	}
	found := paste.Find(bytes.Clone(blob)) // the finding guarantees at least one file
	files := found.Files
	if !found.Ambiguous() {
		files = files[:1]
	}
	q.Name = stdin // an embedded file has no name that shows its kind
	for i, file := range files {
		inner := File{Name: "the embedded state file", Verdict: q.verdictOn(file)}
		if len(files) > 1 {
			inner.Name = fmt.Sprintf("embedded state file %d of %d", i+1, len(files))
		}
		const maxSearched = 5 // each search may take seconds
		if q.Search != nil && i < maxSearched {
			inner.Explanations = q.Search(file, q.KubeletOptions(inner.Verdict.Kind))
		}
		f.Pasted = append(f.Pasted, inner)
	}
}
