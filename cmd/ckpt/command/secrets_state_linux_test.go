package command

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// inString are the ways in which a secret, written as @, gets into a key or value, written as $.
var inString = []string{"@", "$@", "@$", "$ TOKEN=@", "$,@", "$-@", "https://ops:@@host/$", "$ " + strings.Repeat("x", 45) + "@"}

// jsonString matches the keys and values of a state file, and of the document in its field data.
var jsonString = regexp.MustCompile(`[{\[,:]\\?"([^"\\{]+)\\?"`)

// plantInStrings puts the marker into one key or value of a state file, into all that have the same text, or into every
// one that is no field's name. The messages in base64 have their own markers. A file that will be signed keeps its lists,
// since a valid checksum vouches for the IDs of devices.
func plantInStrings(random *rand.Rand, blob []byte, toBeSigned bool) []byte {
	all := slices.DeleteFunc(jsonString.FindAllSubmatchIndex(blob, -1), func(at []int) bool {
		isItem := blob[at[0]] != ':' && blob[at[1]] != ':'
		return at[3]-at[2] > 64 || (isItem && toBeSigned)
	})
	if len(all) == 0 {
		return blob
	}
	text := func(at []int) string { return string(blob[at[2]:at[3]]) }
	one, carrier := oneOf(random, all), oneOf(random, inString)
	isChosen := oneOf(random, []func([]int) bool{
		func(at []int) bool { return at[2] == one[2] },
		func(at []int) bool { return text(at) == text(one) },
		func(at []int) bool { return blob[at[1]] != ':' || strings.ContainsAny(text(at), "-./") },
	})
	planted := bytes.Clone(blob)
	for _, at := range slices.Backward(all) {
		if isChosen(at) {
			with := strings.NewReplacer("@@", marker+"@", "@", marker, "$", text(at)).Replace(carrier)
			planted = slices.Replace(planted, at[2], at[3], []byte(with)...)
		}
	}
	return planted
}

// withOtherChecksums returns a state file with valid checksums, or with none.
func withOtherChecksums(name string, blob []byte, valid bool) []byte {
	for _, c := range kubelet.Judge(blob, kubelet.Options{FileName: name}).Checksums {
		if !valid {
			c.Computed = 0
		}
		blob = bytes.ReplaceAll(blob, fmt.Appendf(nil, `hecksum":%d`, c.Stored), fmt.Appendf(nil, `hecksum":%d`, c.Computed))
	}
	return blob
}

// spoilState plants the marker in a state file, which then stays corrupt, gets other checksums, or is damaged further.
func spoilState(random *rand.Rand, name string, blob []byte) []byte {
	how := random.IntN(8)
	signed := how < 2
	blob = plantInStrings(random, blob, signed)
	at := bytes.LastIndex(blob, []byte(marker))
	switch {
	case at < 0:
	case signed, how == 2:
		return withOtherChecksums(name, blob, signed)
	case how == 3:
		return []byte(breakSyntax(random, string(blob), at))
	case how == 4:
		return slices.Concat([]byte("$ cat file\n"), blob, []byte("\n$ "))
	}
	return blob
}

// No key and no value of a state file brings a secret into an archive, and masking them changes no outcome.
func TestSecretsStayInStateFiles(t *testing.T) {
	forEachRound(t, effort.Sample(fakenode.Situations), func(t *testing.T, s fakenode.Situation, random *rand.Rand) {
		n, dir := newFakeNode(t), t.TempDir()
		s.Make(n)
		if len(n.Files) == 0 {
			return
		}
		name := oneOf(random, slices.Sorted(maps.Keys(n.Files)))
		n.Files[name] = spoilState(random, name, n.Files[name])
		n.Write(dir)
		checkArchive(t, dir, string(n.Files[name]))
		want, said, _ := run(0, nil, "verify", "--root", dir)
		if code, out, _ := run(0, nil, "verify", collected(t, dir)); code != want {
			t.Errorf("with %s\nthe archive gives exit code %d:\n%sbut the node %d:\n%s", n.Files[name], code, out, want, said)
		}
	})
}

// The same for each version of each kind of file, as kubelets have written it.
func TestSecretsStayInRecordedFiles(t *testing.T) {
	files, _ := filepath.Glob("../../../testdata/kubelets/*/*/*.json")
	if len(files) == 0 {
		t.Fatal("no recorded files")
	}
	for _, clean := range effort.Sample(files) {
		blob, err := os.ReadFile(clean)
		if err != nil {
			t.Fatal(err)
		}
		if len(blob) > 1<<12 { // the search for damage takes long
			continue
		}
		t.Run(strings.TrimPrefix(clean, "../../../testdata/"), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE(blob)), uint64(effort.Times(1))))
			spoilt := spoilState(random, "", blob)
			if masked := string(secret.StateFile(t.Context(), "", spoilt, new(secret.Addresses))); showsMarker(masked) {
				t.Errorf("with %s\nthe masked file has the marker: %s", spoilt, lineWithMarker(masked))
			}
		})
	}
}
