package fileanswer

import (
	"fmt"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Format names the file's format and the releases that write it, as in "memory/v3, written by kubelet 1.37+". It is
// empty if the file has no known format.
func Format(v *kubelet.Verdict) string {
	if len(v.Written) == 0 {
		return v.Format
	}
	return v.Format + ", written by kubelet " + words.And(v.Written...)
}

// MatchingChecksums returns "the checksum matches" or "both checksums match". It is empty if the file has no checksum,
// or one that does not match.
func MatchingChecksums(v *kubelet.Verdict) string {
	if !format.AllMatch(v.Checksums) {
		return ""
	}
	return words.Plural(len(v.Checksums), "the checksum matches", "both checksums match")
}

// StoredChecksums describes each checksum in a file: its value, its users if there are two checksums, and the Go type name
// under which it is computed.
func StoredChecksums(v *kubelet.Verdict) (texts []string) {
	for _, c := range v.Checksums {
		text := fmt.Sprint(c.Stored)
		if !c.OK {
			text = checksumValue(c)
		}
		if users := usersOfHalf(v, c); len(v.Checksums) > 1 && users != "" {
			text += " for " + users
		}
		if coversStruct(c) {
			text += ", under the Go type name " + c.TypeName
		}
		texts = append(texts, text)
	}
	return texts
}

// coversStruct reports whether the hashed text of c starts with the name of a struct.
func coversStruct(c kubelet.Checksum) bool { return c.TypeName != "" && c.TypeName != "string" }

const notChecked = "not checked, because the file cannot be decoded"

// addChecksums describes the checksums that do not match. For a detailed question, it describes all of them, and
// says which were computed under an old type name. If the file, or a part of it, cannot be decoded, the answer says
// that the checksum was not checked.
func (b *builder) addChecksums() {
	v := &b.Verdict
	isUndecodable := v.Damage != nil && len(v.Checksums) == 0
	if len(b.Pasted) > 0 {
		b.addEmbeddedChecksums()
	} else if isUndecodable && v.Damage.Reason != kubelet.DamageEmpty { // an empty file has no checksum that could go unchecked
		b.answer.Checksums = []string{notChecked}
	}
	for _, c := range v.Checksums {
		if c.OK && !b.Detailed {
			continue
		}
		if !c.OK && b.mainFaultIsDecoding() { // a checksum computed from only a part of the file would mislead
			b.answer.Checksums = collections.AppendUnique(b.answer.Checksums, notChecked)
			continue
		}
		text := checksumValue(c)
		namesUsers := b.Detailed || len(v.Checksums) > 1 // of two checksums, the reader must know which one is meant
		if users := b.usersOf(c); namesUsers && users != "" {
			text += "; used by " + users
		}
		b.answer.Checksums = append(b.answer.Checksums, text)
		if oldName := b.describeOldTypeName(c); b.Detailed && oldName != "" {
			b.answer.OldTypeNames = append(b.answer.OldTypeNames, oldName)
		}
	}
}

// addEmbeddedChecksums says whether the checksums of the state files within pasted text match.
func (b *builder) addEmbeddedChecksums() {
	const maxListed = 5
	for _, inner := range b.Pasted[:min(len(b.Pasted), maxListed)] {
		text := MatchingChecksums(&inner.Verdict)
		switch {
		case inner.Verdict.Content == nil:
			text = "the JSON cannot be decoded either"
		case inner.Verdict.State == kubelet.StateUnsigned:
			text = "no checksum is stored"
		case text == "":
			text = "the checksum does not match"
		}
		b.answer.Checksums = append(b.answer.Checksums, "in "+inner.Name+", "+text)
	}
}

func checksumValue(c kubelet.Checksum) string {
	switch {
	case c.OK:
		return fmt.Sprintf("%d matches", c.Stored)
	case c.Stored == 0:
		return fmt.Sprintf("none stored, computed %d", c.Computed)
	}
	return fmt.Sprintf("stored %d, computed %d", c.Stored, c.Computed)
}

// usersOf names the kubelets that check the checksum c, as in "kubelets 1.37 and later". It returns "" if they are not
// known, as for a file whose only checksum does not match.
func (b *builder) usersOf(c kubelet.Checksum) string {
	if len(b.Verdict.Checksums) == 1 {
		if !c.OK || len(b.readers.canDecode) == 0 {
			return ""
		}
		return Kubelets(b.readers.canDecode)
	}
	return usersOfHalf(&b.Verdict, c)
}

// usersOfHalf names the kubelets that check c, which is one of a file's two checksums. The release that introduced the format
// checks the authoritative one, as do all later releases. Earlier releases check the other one.
func usersOfHalf(v *kubelet.Verdict, c kubelet.Checksum) string {
	first, before := firstWriter(v)
	switch {
	case first == "":
		return ""
	case c.Authoritative:
		return "kubelets " + first + " and later"
	}
	return "kubelets " + before + " and earlier"
}

// firstWriter returns the first release that writes the file's format, and the release before it. Both are empty if
// there are no such releases.
func firstWriter(v *kubelet.Verdict) (first, before string) {
	if len(v.Written) == 0 {
		return "", ""
	}
	releases := kubelet.Releases()
	for i := 1; i < len(releases); i++ {
		if strings.HasPrefix(v.Written[0], releases[i].Name) { // Written has ranges such as "1.37+", the oldest first
			return releases[i].Name, releases[i-1].Name
		}
	}
	return "", ""
}

// describeOldTypeName gives the old Go type name under which the checksum c is computed, and says what it is for. Newer
// kubelets have renamed some types, and put the old name back before they compute the checksum, so that the file stays
// readable in both directions. The result is "" if c covers no such type.
func (b *builder) describeOldTypeName(c kubelet.Checksum) string {
	isForOlderKubelets := !c.Authoritative
	renamesTypes := b.Verdict.Kind == kubelet.CPU || b.Verdict.Kind == kubelet.Memory // only these managers do
	switch {
	case isForOlderKubelets: // only the CPU and memory managers write such a checksum, and it always covers a renamed struct
		return c.TypeName + " (the old Go type name, kept so that older kubelets get the same checksum after a rollback)"
	case coversStruct(c) && renamesTypes:
		return c.TypeName + " (the old Go type name that this format always uses in its checksum)"
	}
	return ""
}
