package command

import (
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/sniff"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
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
		if name != input.Stdin {
			hint = "to unpack it into a new directory, run: " + unpackCommand(program, name)
		}
		v.Findings = append(v.Findings, finding.Compressed.Hinting(hint).At("" /* path */, program))
		return
	}
	head := blob[:min(len(blob), input.HeadSize)]
	if v.Kind == kubelet.Unknown && configKind().Match(head) { // it says "kind: KubeletConfiguration"
		v.Findings = append(v.Findings, finding.KubeletConfig.At("" /* path */))
	}
}

// unpackCommand returns a shell command that unpacks the named file into a new directory, with a program such as gzip.
// The command overwrites nothing, because mkdir fails if the directory exists. The unpacked file keeps its name without
// the extension, because ckpt recognises the kind of a state file by its name.
func unpackCommand(program, name string) string {
	base := filepath.Base(name)
	switch ext := filepath.Ext(base); ext {
	case ".gz", ".xz", ".zst", ".bz2":
		base = strings.TrimSuffix(base, ext)
	}
	return "mkdir unpacked && " + program + " -dc < " + termtext.ShellPath(name) + " > " + termtext.ShellPath("unpacked/"+base)
}

// configKind matches the field "kind" of a kubelet configuration, in YAML or JSON.
var configKind = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?m)(^kind|"kind")\s*:\s*["']?KubeletConfiguration\b`)
})
