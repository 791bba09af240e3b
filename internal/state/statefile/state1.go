package statefile

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// EnvelopeMember is the JSON member that contains everything in a State1 file except the legacy part.
const EnvelopeMember = "ckpt"

type envelope struct {
	Name, Boot string
	Versions   []struct {
		Version    string
		Generation uint64 // the same for all versions of one write
		Payload    json.RawMessage
		SHA256     string
		FNV32a     checksum.Checksum
	}
	Legacy *struct {
		Members []string
		SHA256  string
	}
	Seal string
}

// envelopeSigns recognizes a damaged envelope, so that the legacy part beside it is not taken
// for the whole state.
var envelopeSigns = regexp.MustCompile(`"ckpt":\s*\{\s*"name":\s*"[^"]*",\s*"(boot|versions)"|"sha256":\s*"[0-9a-f]{64}",\s*"fnv32a":`)

// hasEnvelope reports whether a file has the member in which the State1 format keeps its versions and their seal.
func hasEnvelope(members object) bool {
	e := membersOf(members[EnvelopeMember])
	return e["seal"] != nil && e["versions"] != nil
}

// parseState1 reads the members of a State1 file, and removes those that it recognizes from the map. If the envelope's seal
// does not match, nothing in the envelope can be trusted, and the result has no versions.
func parseState1(members object) File {
	var e envelope
	if json.Unmarshal(compact(members[EnvelopeMember]), &e) != nil || e.seal() != e.Seal {
		return File{Format: State1, Damaged: true, Fault: errors.New("the seal does not match")}
	}
	f := File{Format: State1}
	var last uint64
	for _, v := range e.Versions {
		last = max(last, v.Generation)
	}
	for _, v := range e.Versions {
		intact := digest(v.Payload) == v.SHA256 && checksum.OfString(string(v.Payload)) == v.FNV32a
		version := Version{Name: versionName(v.Version), JSON: v.Payload, Intact: intact}
		if v.Generation < last {
			f.Stale = append(f.Stale, version)
			continue
		}
		f.Versions = append(f.Versions, version)
		if !intact {
			f.Damaged = true
		}
	}
	known := []string{EnvelopeMember}
	if e.Legacy != nil {
		if legacy := members.only(e.Legacy.Members); digest(legacy) == e.Legacy.SHA256 {
			known = append(known, e.Legacy.Members...)
		} else {
			f.Legacy = legacy
		}
	}
	for _, name := range known {
		delete(members, name)
	}
	f.Others = sorted.Keys(members)
	return f
}

// seal computes the digest that Seal should contain. It covers the payloads and the legacy part through their own digests.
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

// only returns the text of an object with the named members, each once, in that order.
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

// versionName converts the ID of a version in a State1 file to a name such as "v2". An ID that ends in such a name, as in
// "example.com/v2", keeps it. Otherwise the number at its end counts, and 0 becomes "v1alpha1", which comes before "v1".
func versionName(id string) string {
	if name := path.Base(id); chain.IsName(name) {
		return name
	}
	if number := id[len(strings.TrimRight(id, "0123456789")):]; number != "0" {
		return "v" + number
	}
	return "v1alpha1"
}
