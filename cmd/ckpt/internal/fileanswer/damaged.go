package fileanswer

import (
	"fmt"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// describeDamaged answers for a state file that cannot be decoded. The sentence names the kind of damage. The cause comes
// from the diagnosis if that has found one. A compressed file only gets the advice to unpack it.
func (b *builder) describeDamaged() {
	if compressed := b.finding(finding.Compressed); compressed != nil {
		b.say("is compressed" + b.consequence())
		b.addCause(compressed.Message)
		b.adviseManual(compressed.Hint)
		b.adviseManual("check the unpacked file with ckpt verify, and use it in place of the compressed one")
		return
	}
	condition, cause := damageInWords(b.Verdict.Damage, whyUndecodable(b.File))
	if b.IsUTF16 { // its zeros do not come from a power cut
		cause = whyUndecodable(b.File)
	}
	if b.isCopyOfIntactFiles() { // the reader of a ticket must not take the paste for the cause of an outage
		files := words.Plural(len(b.Pasted), "an intact state file", "intact state files")
		b.say("contains " + files + " as pasted or re-saved text; a kubelet would refuse this copy")
	} else {
		b.say(condition + b.consequence())
	}
	if d := b.Verdict.Damage; pipename.Is(b.Name) && d != nil && d.Reason == kubelet.DamageEmpty {
		cause = "either the file is empty, or the command that should print it has failed"
	}
	if !b.addDiagnosis() {
		b.addCause(cause)
	}
	b.addExcerpt()
	b.adviseRepair(b.Release)
}

// isCopyOfIntactFiles reports whether the file is text with state files in it, all of whose checksums match. A file that a
// kubelet uses is not a copy.
func (b *builder) isCopyOfIntactFiles() bool {
	for _, inner := range b.Pasted {
		if !format.AllMatch(inner.Verdict.Checksums) {
			return false
		}
	}
	return len(b.Pasted) > 0 && !b.OnNode && !b.isInKubeletDir()
}

// whyUndecodable says why the damaged file f cannot be decoded, in the words of its first error if it has one.
func whyUndecodable(f *File) string {
	if fault := f.firstFinding(kubelet.SeverityError); fault != nil {
		return fault.Message
	}
	return "the file cannot be decoded"
}

// damageInWords returns the condition of a file with the damage d, such as "is truncated", and its cause. d may be nil.
// The cause is decoderError, unless the kind of damage allows a more helpful one.
func damageInWords(d *kubelet.Damage, decoderError string) (condition, cause string) {
	const invalidJSON = "is damaged: it is not valid JSON"
	if d == nil {
		return invalidJSON, decoderError
	}
	switch d.Reason {
	case kubelet.DamageEmpty:
		return "is empty", "possibly a power cut or a full disk while the file was written"
	case kubelet.DamageTruncated:
		return "is truncated", decoderError
	case kubelet.DamageNUL:
		return "is damaged: it contains zero (NUL) bytes",
			fmt.Sprintf("the zeros start at byte %d; a power cut can leave blocks of a file unwritten", d.Offset)
	case kubelet.DamageTrailing:
		return "is damaged: other data follows the JSON", decoderError
	case kubelet.DamageType:
		if field := parseTypeError(d.Error); field != nil {
			return "is damaged: " + field.summary(), field.cause()
		}
		return "is damaged: a value has the wrong type", decoderError
	case format.DamageTooLarge:
		return "is damaged: it has more entries than any node", decoderError
	case kubelet.DamageCPUs:
		return "is damaged: it lists more CPUs than any machine has", decoderError
	}
	return invalidJSON, decoderError
}
