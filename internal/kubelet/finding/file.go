package finding

// Fix is the advice for a file that no kubelet can read.
const Fix = "run ckpt fix on the node, which repairs the file or names the pods that a repair would affect"

// A file that does not decode.
var (
	Directory = Row{"directory", Error, "the path is a directory, not a file: %s",
		"stop the kubelet, move the directory away and run ckpt fix"}
	Empty = Row{"empty-file", Error, "the file is empty",
		"the node possibly lost power or ran out of disk space while the file was written; " + Fix}
	NUL = Row{"nul-bytes", Error, "the file contains NUL bytes (byte %d of %d)",
		"a power cut can leave such unwritten blocks; " + Fix}
	Truncated = Row{"truncated", Error, "the file ends after %d bytes, in the middle of the JSON",
		"the end of the file is lost; " + Fix}
	CPUCount = Row{"cpu-count", Error, "%s",
		"no machine has so many CPUs, and a kubelet would run out of memory reading the file; " + Fix}
	ValueCount = Row{"value-count", Error, "%s",
		"no node has so much state, so ckpt has not decoded the file; " + Fix}
	WrongType = Row{"wrong-type", Error, "the JSON does not have the structure that the kubelet expects: %s",
		"the file was edited, or another program wrote it"}
	ByteOrderMark = Row{"byte-order-mark", Error, "the file begins with a byte order mark, which the kubelet does not skip",
		"an editor likely added the mark; run ckpt fix"}
	NotJSON = Row{"not-json", Error, "the file is not JSON: %s (byte %d of %d)", Fix}
	Comment = NotJSON.Hinting("JSON does not allow comments; run ckpt fix")
	Comma   = NotJSON.Hinting("there is a comma before the closing bracket; run ckpt fix")
	Quotes  = NotJSON.Hinting("JSON strings need plain double quotes; correct a copy of the file, and verify the copy")
	// Pasted is reported in addition to the finding that says where decoding stopped.
	Pasted = Row{"pasted", Error, "the file may have been pasted or saved by an editor: %s",
		"copy the original file again with cp or scp, or run ckpt fix; ckpt explain shows the content"}
	PastedBeyondFix = Pasted.Hinting("an editor or a terminal seems to have changed this copy, so copy the original again with cp or scp; ckpt explain shows its content")
	// Compressed is also reported in addition to that finding. The caller adds a hint, which depends on the file's
	// name.
	Compressed = Row{"compressed", Info, "the file is compressed with %s", ""}
	// Trailing is for a file of which only the first bytes are one JSON object.
	Trailing = Row{"trailing-data", Error, "a complete JSON object is followed by %d more bytes (byte %d of %d)",
		"these bytes were appended, or are the rest of an older, longer file; run ckpt fix"}
)

// A file that is something else.
var (
	OtherProgram   = Row{"not-a-checkpoint", Error, "the file does not have the kubelet's fields; it may be the checkpoint of another program", ""}
	NotACheckpoint = Row{"not-a-checkpoint", Error, "the JSON has none of the fields of a kubelet checkpoint file",
		"if it is meant to be a state file, name its kind with --kind"}
	KubeletConfig = Row{"kubelet-config", Info, "the file is a kubelet configuration", "pass it to ckpt verify with --config"}
	WrongKind     = Row{"wrong-kind", Error, "this is a valid %s file, not the expected %s file",
		"the kubelet does not find the file under this name; give it the name of its own kind"}
	PreRelease = Row{"pre-release-format", Error, "the file is intact, but no released kubelet reads its format: %s",
		"only development builds between two releases write this format; " + Fix}
	NoReader = Row{"no-reader", Error, "the file is intact, but none of the selected kubelets reads its format %s (written by %s)",
		"this is version skew, not corruption; go back to a release that reads the format, or run ckpt fix with --kubelet and your release"}
)

// The checksums.
var (
	Inner      = Row{"inner-document", Error, "the JSON embedded in the file cannot be decoded: %s", Fix}
	InnerOfAll = Row{"inner-document", Error, "the file cannot be decoded: %s", Fix}
	Unsigned   = Row{"checksum-missing", Warning, "no checksum protects this file, and some kubelets accept it without a check",
		"ckpt cannot detect changes to such a file; compare it with the running pods"}
	NoChecksum = Row{"checksum-missing", Error, "the stored checksum is 0 or absent, but the computed checksum is %d", Fix}
	Mismatch   = Row{"checksum-mismatch", Error, "the stored checksum is %d, but the computed checksum is %d",
		"the file was changed after the kubelet wrote it; " + Fix}
	StateCorrupt   = Row{"state-corrupt", Error, "%v", stateAdvice}
	LegacyMismatch = Row{"legacy-checksum-mismatch", Warning, "in the copy for older kubelets, the stored checksum is %d, but the computed checksum is %d",
		legacy}
	LegacyNoChecksum = Row{"legacy-checksum-mismatch", Warning, "the copy for older kubelets has no checksum", legacy}
	HalvesDiffer     = Row{"halves-differ", Warning, "the copy for older kubelets differs from the copy for newer kubelets", legacy}
)

// stateAdvice starts with a condition, because only the program that owns a State can tell whether its value is still complete.
const stateAdvice = "if the program that owns the file fails to load it, restore an up-to-date backup; " +
	"a copy named FILE.old-NUMBER is not one, because it lacks all later changes; " +
	"without a backup, run the program's previous release if its version is intact, which loses what the newest version added; " +
	"otherwise drain the node, stop the remaining pods that use something in the file, and move the file away"

// A checksum that does not match, in a file with a field that no known kubelet writes.
var (
	MismatchWithNewField = Mismatch.Hinting("a newer or patched kubelet may have written the file, so use that kubelet or a newer ckpt; otherwise, " + Fix)
	Unverifiable         = Row{"checksum-unverifiable", Warning, "the checksum cannot be verified, because it may cover this unknown field",
		"the file may be intact, but known kubelets treat it as corrupt"}
)

// KubeletsFault returns the row for a file that the given releases write, but cannot read back because of a bug.
func KubeletsFault(releases string) Row {
	return Row{"written-unreadable", Error, "the file is exactly as the kubelet wrote it, but no kubelet can read it: %s",
		"this is a bug in kubelet " + releases + ", and the file is not damaged; run ckpt fix"}
}

// EditIsIgnored is for a file in which only the copy for older kubelets was changed.
const EditIsIgnored = `kubelets 1.37 and later read only the field "data", so they ignore an edit of the other fields`

const legacy = "the newest kubelet ignores the copy for older kubelets, but an older release reads only that copy; " +
	"before a rollback, run ckpt fix with --kubelet and that release"

// What kubelets do with the file.
var (
	Ignores = Row{"forgets", Warning, "kubelet %s reads the file, but ignores %s",
		"that data is lost when the kubelet next writes the file, so keep a copy before you start the kubelet"}
	IgnoresAndStops = Row{"forgets", Error, "%s does not start: it ignores %s, and %s", fixFirst}
	IgnoresAndFrees = Row{"forgets", Error, "%s gives %s of running pods to other pods, because it ignores %s", fixFirst}
	Refused         = Row{"refused", Error, "kubelet %s refuses the file: %s",
		"the file is intact; use a release that reads it, or change the setting that the kubelet's error names"}
	Crash           = Row{"kubelet-crash", Error, Refused.Message, Fix}
	NeedsContainers = Row{"needs-containers", Info, "kubelets 1.18–1.36 can read the file only if all the containers that it lists still exist",
		"to check the file against the node's containers, save the output of crictl ps -a -o json, and pass that file to --containers"}
	StartsEmpty = Row{"kubelet-starts-empty", Warning, "a kubelet that refuses this file logs the error and starts without it",
		"running containers keep their devices, but the kubelet may assign the same devices to other pods; " +
			"run ckpt fix first, and drain the node if that cannot restore the file"}
)

const fixFirst = "before you start this kubelet, run ckpt fix with --kubelet, and drain the node if that cannot keep the assignments"

// NeedsNode is about flags that could not be applied to a file without its node. It makes a good file's outcome unknown.
var NeedsNode = Row{"needs-node", Info, "%s cannot be checked with this file alone",
	"run sudo ckpt verify on the node with the same flags, but name no file"}

// Irregularities that encoding/json accepts without an error.
var (
	UnknownField = Row{"unknown-field", Warning, "no kubelet that reads this format knows the field %q", "the kubelet ignores the field, and drops it when it next writes the file"}
	KeyCase      = Row{"key-case", Warning, "the field %q is spelled %q", "no kubelet uses this spelling, so the file was likely edited"}
	DuplicateKey = Row{"duplicate-key", Warning, "%q occurs more than once; the kubelet uses the last value, or merges the values if they are objects",
		"no kubelet writes a key twice, so the file was likely edited, or two files were joined"}
	InvalidUTF8 = Row{"invalid-utf8", Warning, "a string contains bytes that are not valid UTF-8",
		"the kubelet reads these bytes as U+FFFD; look for damage on the disk or an edit in another encoding"}
)

// Counts of the findings that were left out because there are too many.
var (
	MoreOddities = Row{"more-findings", Info, "%d more findings about the JSON are not listed", ""}
	More         = Row{"more-findings", Info, "%d more findings with the code %s are not listed", ""}
)
