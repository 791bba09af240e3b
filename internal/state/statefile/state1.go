package statefile

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// EnvelopeMember is the JSON member that contains everything in a State1 file except the legacy part.
const EnvelopeMember = "ckpt"

// An envelope is the value of the member EnvelopeMember in a State1 file.
type envelope struct {
	Name, Boot string // used only to compute the seal
	Versions   []struct {
		Version    string
		Generation uint64 // the same for all versions of one write
		Payload    json.RawMessage
		SHA256     string
		FNV32a     checksum.Checksum
	}
	Legacy *legacyPart // nil if there are no members beside the envelope
	Seal   string      // the SHA-256 of the envelope; see the method seal
}

// A legacyPart names the members beside the envelope that are for the old program, and has their digest.
type legacyPart struct {
	Members []string
	SHA256  string
}

// envelopeSigns recognizes a damaged envelope, so that the legacy part beside it is not taken
// for the whole state.
var envelopeSigns = regexp.MustCompile(`"ckpt":\s*\{\s*"name":\s*"[^"]*",\s*"(boot|versions)"|"sha256":\s*"[0-9a-f]{64}",\s*"fnv32a":`)

// hasEnvelope reports whether a file has the member in which the State1 format keeps its versions and their seal.
func hasEnvelope(members object) bool {
	e := membersOf(members[EnvelopeMember])
	return e["seal"] != nil && e["versions"] != nil
}

// parseState1 reads a file in the State1 format from its JSON members, and deletes those that it recognizes from the map. In that
// format, one member (the envelope) holds all versions, and a digest (the seal) that covers them. If the seal does not match,
// nothing in the envelope can be trusted, and the result has no versions.
func parseState1(members object) File {
	var env envelope
	// The checksums cover compact JSON, so compacting the envelope keeps them valid in a file that was only reformatted.
	err := json.Unmarshal(compact(members[EnvelopeMember]), &env)
	if err != nil || env.seal() != env.Seal {
		return File{Format: State1, Damaged: true, Fault: errors.New("the seal does not match")}
	}
	file := File{Format: State1}
	file.Versions, file.Stale = env.versions()
	file.Damaged = slices.ContainsFunc(file.Versions, func(v Version) bool { return !v.Intact })

	if env.Legacy != nil { // beside the envelope, there are members for a program that uses the kubelet's package
		legacy := members.only(env.Legacy.Members)
		if digest(legacy) == env.Legacy.SHA256 {
			for _, name := range env.Legacy.Members {
				delete(members, name)
			}
		} else {
			file.Legacy, file.legacyPart = legacy, env.Legacy // they have changed since the State wrote them
		}
	}
	delete(members, EnvelopeMember)
	file.Others = sorted.Keys(members)
	return file
}

// LegacyHad reports whether f.Legacy, with doc in the place of its member of that name, is what the State wrote. f.Legacy must not be
// nil.
func (f File) LegacyHad(doc chain.Document) bool {
	members := object{}
	maps.Copy(members, membersOf(f.Legacy))
	members[doc.Version] = doc.JSON
	return digest(members.only(f.legacyPart.Members)) == f.legacyPart.SHA256
}

// versions returns the versions in the envelope, each checked against its checksums. latest are those of the last write, and stale
// those that earlier writes have left.
func (e envelope) versions() (latest, stale []Version) {
	// The versions with the highest generation are those of the last write.
	var lastGeneration uint64
	for _, v := range e.Versions {
		lastGeneration = max(lastGeneration, v.Generation)
	}
	for _, v := range e.Versions {
		intact := digest(v.Payload) == v.SHA256 && checksum.OfString(string(v.Payload)) == v.FNV32a
		version := Version{Name: versionName(v.Version), JSON: v.Payload, Intact: intact, sha256: v.SHA256}
		if v.Generation == lastGeneration {
			latest = append(latest, version)
		} else {
			stale = append(stale, version)
		}
	}
	return latest, stale
}

// seal computes the SHA-256 that e.Seal must equal if the envelope of a State1 file is undamaged. It covers the envelope's own
// fields. For the data of each version, and for the members of the old program (Legacy), it covers only their stored digests.
func (e envelope) seal() string {
	text := fmt.Appendf(nil, "ckpt/1\n%s\n%s\n", e.Name, e.Boot)
	for _, v := range e.Versions {
		text = fmt.Appendf(text, "%s %d %s\n", v.Version, v.Generation, v.SHA256)
	}
	if e.Legacy != nil {
		text = fmt.Appendf(text, "%q %s\n", e.Legacy.Members, e.Legacy.SHA256)
	}
	return digest(text)
}

func digest(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(b)) }

// only returns the text of a JSON object with just the named members of o, in the order of names. Repeated and missing names are skipped.
func (o object) only(names []string) []byte {
	left := maps.Clone(o)
	var members []string
	for _, name := range names {
		if value, ok := left[name]; ok {
			members = append(members, fmt.Sprintf("%q:%s", name, compact(value)))
			delete(left, name)
		}
	}
	return []byte("{" + strings.Join(members, ",") + "}")
}

// versionName converts the ID of a version in a State1 file to a name such as "v2". An ID such as "example.com/v2" already ends in
// a name. For any other ID, the name is "v" followed by the number at its end.
func versionName(id string) string {
	if name := path.Base(id); chain.IsName(name) {
		return name
	}
	prefix := strings.TrimRight(id, "0123456789")
	number := strings.TrimPrefix(id, prefix)
	if number == "0" {
		return "v1alpha1" // "v0" is not a valid name, and this one also comes before "v1"
	}
	return "v" + number
}
