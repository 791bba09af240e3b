package finding

// Fix is what an operator can do about a file that no kubelet reads.
const Fix = "run ckpt fix on the node: it restores or rebuilds the file, or names the pods that would lose something"

// A file that does not decode.
var (
	Directory = Row{"directory", Error, "a directory lies in the place of the file: %s",
		"stop the kubelet, move the directory away and run ckpt fix"}
	Empty = Row{"empty-file", Error, "the file is empty",
		"the node lost power or ran out of disk space while the file was written; " + Fix}
	NUL = Row{"nul-bytes", Error, "the file holds NUL bytes (byte %d of %d)",
		"blocks that were never written, as after a power cut: " + Fix}
	Truncated = Row{"truncated", Error, "the file ends after %d bytes, in the middle of the JSON",
		"the end is lost: " + Fix}
	CPUCount = Row{"cpu-count", Error, "%s",
		"no machine has so many, and a kubelet would use up its memory on this; " + Fix}
	WrongType = Row{"wrong-type", Error, "the JSON has another structure than the kubelet's: %s",
		"the file was edited, or another program wrote it"}
	ByteOrderMark = Row{"byte-order-mark", Error, "the file begins with a byte order mark, which the kubelet does not skip",
		"an editor added it; run ckpt fix"}
	NotJSON = Row{"not-json", Error, "the file is not JSON: %s (byte %d of %d)", Fix}
	Comment = NotJSON.Hinting("JSON has no comments; run ckpt fix")
	Comma   = NotJSON.Hinting("there is a comma before the closing bracket; run ckpt fix")
	Quotes  = NotJSON.Hinting("strings stand in plain double quotes: correct a copy and verify that")
	// Pasted stands beside the finding that says where decoding stopped.
	Pasted = Row{"pasted", Error, "the file was pasted or re-saved: %s",
		"copy it again with cp or scp, or run ckpt fix; ckpt explain shows what is in it"}
	PastedBeyondFix = Pasted.Hinting("copy the one file that you mean with cp or scp; ckpt explain shows what is in this one")
	// Compressed stands beside that finding too. Its hint depends on the file's name, and is added later.
	Compressed = Row{"compressed", Info, "the file is compressed with %s", ""}
	// Trailing is for a file of which only the first bytes are one JSON object.
	Trailing = Row{"trailing-data", Error, "a whole JSON object is followed by %d more bytes (byte %d of %d)",
		"the rest of an older, longer file, or something appended; run ckpt fix"}
)

// A file that is something else.
var (
	OtherProgram   = Row{"not-a-checkpoint", Error, "its fields are not the kubelet's; it may be the checkpoint of another program", ""}
	NotACheckpoint = Row{"not-a-checkpoint", Error, "the JSON has none of the fields of a kubelet checkpoint file",
		"say which kind it is meant to be with --kind"}
	KubeletConfig = Row{"kubelet-config", Info, "the file is a kubelet configuration", "give it to ckpt verify with --config"}
	WrongKind     = Row{"wrong-kind", Error, "this is a good %s file under the name of a %s file",
		"a kubelet does not find it here; move it to the name it belongs to"}
	PreRelease = Row{"pre-release-format", Error, "the file is whole, but no released kubelet reads its format: %s",
		"it was written by a development build between two releases; " + Fix}
	NoReader = Row{"no-reader", Error, "the file is whole, but none of the kubelets asked for reads %s (written by %s)",
		"this is version skew, not corruption: go back to a release that reads it, or run ckpt fix with --kubelet and the release that you have"}
)

// The checksums.
var (
	Inner            = Row{"inner-document", Error, "the document within the string does not decode: %s", Fix}
	InnerOfAll       = Row{"inner-document", Error, "the file does not decode: %s", Fix}
	Unsigned         = Row{"checksum-missing", Warning, "no checksum protects this file: some kubelets accept it unseen", "nobody can say whether it is as it was written; compare it with the pods that run"}
	NoChecksum       = Row{"checksum-missing", Error, "the checksum is 0 or absent; the content gives %d", Fix}
	Mismatch         = Row{"checksum-mismatch", Error, "the stored checksum is %d, but the content gives %d", "the file was changed after the kubelet wrote it; " + Fix}
	StateCorrupt     = Row{"state-corrupt", Error, "%v", "its program can go on with an intact version; without one, drain the node and move the file away"}
	LegacyMismatch   = Row{"legacy-checksum-mismatch", Warning, "the checksum of the legacy half is %d, but that half gives %d", legacy}
	LegacyNoChecksum = Row{"legacy-checksum-mismatch", Warning, "the legacy half has no checksum", legacy}
	HalvesDiffer     = Row{"halves-differ", Warning, "the legacy half and the data half say different things", legacy}
)

// A checksum that does not match, in a file with a field that no known kubelet writes.
var (
	MismatchWithNewField = Mismatch.Hinting("a newer or patched kubelet may have written the file: use that kubelet, or a newer ckpt; otherwise " + Fix)
	Unverifiable         = Row{"checksum-unverifiable", Warning, "the checksum cannot be verified, as it may cover this unknown field",
		"the file may be intact, but known kubelets take it for corrupted"}
)

// KubeletsFault is the row for a file that the kubelets of some releases write and do not read.
func KubeletsFault(releases string) Row {
	return Row{"written-unreadable", Error, "the file is just as the kubelet wrote it, and yet no kubelet reads it: %s",
		"a fault of kubelet " + releases + ", not damage: nothing in the file is wrong; run ckpt fix"}
}

const legacy = "the newest kubelet does not look at this half, but a rollback to an older release reads only it; before a rollback, run ckpt fix with --kubelet and that release"

// What kubelets do with the file.
var (
	Ignores = Row{"forgets", Warning, "kubelet %s reads the file, but ignores %s",
		"its next write to the file drops this for good: keep a copy before you start it"}
	IgnoresAndStops = Row{"forgets", Error, "%s does not start: it ignores %s, and %s", fixFirst}
	IgnoresAndFrees = Row{"forgets", Error, "%s gives %s of running pods to others: it ignores %s", fixFirst}
	Refused         = Row{"refused", Error, "kubelet %s refuses the file: %s",
		"the file is as it was written; see which release reads it, or change what the message names"}
	Crash           = Row{"kubelet-crash", Error, Refused.Message, Fix}
	NeedsContainers = Row{"needs-containers", Info, "the entries are keyed by container ID: kubelets 1.18 to 1.36 accept the file only while those containers run",
		"give the running containers with --containers to have that judged"}
	StartsEmpty = Row{"kubelet-starts-empty", Warning, "a kubelet that refuses this file logs the error and starts without it",
		"running containers keep their devices, but the kubelet does not know and may hand them out again: run ckpt fix first, and drain the node if that cannot restore the file"}
)

const fixFirst = "before you start this kubelet, run ckpt fix with --kubelet, and drain the node if that cannot keep the assignments"

// NeedsNode is about flags that could not be applied to a file without its node. It makes a good file's outcome unknown.
var NeedsNode = Row{"needs-node", Info, "%s cannot be checked with this file alone",
	"run sudo ckpt verify on the node, with the same flags and without the file"}

// What encoding/json reads without a word.
var (
	UnknownField = Row{"unknown-field", Warning, "no kubelet that reads this format knows the field %q", "the kubelet ignores it and will not write it again"}
	KeyCase      = Row{"key-case", Warning, "the field %q is spelled %q", "no kubelet writes it so: the file was edited"}
	DuplicateKey = Row{"duplicate-key", Warning, "%q occurs more than once; the kubelet merges objects and takes the last of other values",
		"no kubelet writes it so: the file was edited or two files were joined"}
	InvalidUTF8 = Row{"invalid-utf8", Warning, "a string holds bytes that are not UTF-8",
		"the kubelet reads them as U+FFFD; look for damage on the disk or an edit in another encoding"}
)

// More stands for findings that are not listed.
var (
	MoreOddities = Row{"more-findings", Info, "%d more oddities of the JSON are not listed", ""}
	More         = Row{"more-findings", Info, "%d more findings %s are not listed", ""}
)
