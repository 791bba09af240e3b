package laws

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// sample is an intact file that a real kubelet has written.
type sample struct {
	path string
	blob []byte
}

// samplesByFormat returns the small samples of a kind. A large file only makes the search slower.
func samplesByFormat(kind kubelet.Kind) map[string][]sample {
	const maxSize = 3500
	all := map[string][]sample{}
	for _, path := range must(filepath.Glob(testdata + "kubelets/" + string(kind) + "/*/*.json")) {
		blob := must(os.ReadFile(path))
		if len(blob) > maxSize {
			continue
		}
		if v := judge(blob, kind); v.State == kubelet.StateOK && allChecksumsMatch(v) {
			all[v.Format] = append(all[v.Format], sample{path, blob})
		}
	}
	return all
}

// input is a changed state file.
type input struct {
	blob, sample []byte
	// original is the file for which the deciding checksum was computed. It is the sample, unless that checksum was recomputed.
	original []byte
	steps    []string // how the file was made
}

// generate edits a sample, treats its checksums, and may then damage its bytes. Each format has the same chance.
func generate(r *rand.Rand, kind kubelet.Kind, samples map[string][]sample) input {
	from := pick(r, samples[pick(r, sorted.Keys(samples))])
	in := input{blob: from.blob, sample: from.blob, original: from.blob, steps: []string{from.path}}
	edits := pick(r, []int{0, 1, 1, 1, 1, 2, 3})
	for range edits {
		in.edit(r)
	}
	in.treatChecksums(r, kind)
	if edits == 0 || r.IntN(4) == 0 {
		in.resave(r)
	}
	return in
}

// edit changes one value. In a file with two copies of its state, the change often goes into both.
func (in *input) edit(r *rand.Rand) {
	root := parse(in.blob)
	all := slices.DeleteFunc(places(root, ""), func(p place) bool { return strings.HasSuffix(p.path, "hecksum") })
	if len(all) == 0 {
		return
	}
	chosen, seed := pick(r, all), r.Uint64()
	apply := func(p place) {
		what := change(rand.New(rand.NewPCG(seed, 0)), p)
		in.steps = append(in.steps, fmt.Sprintf("%.150s: %.60s", p.path, what))
	}
	apply(chosen)
	all = places(root, "")
	isTwin := func(p place) bool { return p.path == "/data"+chosen.path || "/data"+p.path == chosen.path }
	if i := slices.IndexFunc(all, isTwin); i >= 0 && r.IntN(3) > 0 {
		apply(all[i])
	}
	in.blob = []byte(root.String())
}

// treatChecksums leaves each checksum stale, sets it to zero, or recomputes it. Two checksums are often treated alike.
func (in *input) treatChecksums(r *rand.Rand, kind kubelet.Kind) {
	const stale, zero, recomputed = "stale", "zero", "recomputed"
	treatments := []string{stale, stale, zero, recomputed, recomputed}
	root, how := parse(in.blob), pick(r, treatments)
	for _, sum := range judge(in.blob, kind).Checksums {
		if r.IntN(2) == 0 {
			how = pick(r, treatments)
		}
		in.steps = append(in.steps, sum.Field+" "+how)
		number := map[string]uint64{stale: sum.Stored, zero: 0, recomputed: sum.Computed}[how]
		for _, member := range root.children {
			if how != stale && strings.EqualFold(member.key, sum.Field) {
				*member = value{key: member.key, text: fmt.Sprint(number)}
			}
		}
		in.blob = []byte(root.String())
		if sum.Authoritative && number == sum.Computed {
			in.original = in.blob
		}
	}
}

// resave leaves the file as another program or a faulty disk might.
func (in *input) resave(r *rand.Rand) {
	blob, at := in.blob, r.IntN(len(in.blob))
	how := pick(r, []string{"shuffle keys", "shuffle keys", "indent", "truncate", "lose a byte", "flip a bit", "flip a bit", "add a tail", "paste"})
	switch how {
	case "shuffle keys":
		root := parse(blob)
		for _, p := range places(root, "") {
			if members := p.parent.children; p.index == 0 && p.parent.text == "{" {
				r.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
			}
		}
		in.blob = []byte(root.String())
	case "indent":
		in.blob = must(json.MarshalIndent(json.RawMessage(blob), "", "  "))
	case "truncate":
		in.blob = blob[:at]
	case "lose a byte":
		in.blob = slices.Concat(blob[:at], blob[at+1:])
	case "flip a bit":
		in.blob = slices.Concat(blob[:at], []byte{blob[at] ^ 1<<r.IntN(8)}, blob[at+1:])
	case "add a tail":
		in.blob = slices.Concat(blob, blob[at:])
	case "paste":
		in.blob = fmt.Appendf(nil, "$ cat state\n%s\n", blob)
	}
	in.steps = append(in.steps, how)
}

var (
	oddNumbers = strings.Fields(`0 1 -1 2 7 63 64 65 1024 65536 999999999 2147483647 -2147483648 4294967296
		9223372036854775807 -9223372036854775808 18446744073709551615 1.5 1e30`)
	oddStrings = append(strings.Fields(`0 1 -1 00 +1 64 x 3-1 0- 1,1 1,,2 0-7 0-1023 0-999999999 0-999999999,{ 999999999
		9223372036854775807 0-9223372036854775807 1m 1n 1500m -1Gi 8Ei 1e18 1e999999999 1e-999999999 100% 200% NaN%
		static Static none None memory cpu hugepages- hugepages-0 hugepages-1Gi hugepages-1e999999999 a/b a=b %s%d { {} null v1 v2`),
		"", "", "", " ", "a\nb", "\x1b[2J", strings.Repeat("é", 300))
	otherTypes = strings.Fields(`{} [] {} [] [null] [{}] [[]] [""] [0] {"":null} {"0":{}} "" 0 true`)
	digits     = regexp.MustCompile(`[0-9]+`)
)

// change makes one random change at p, and returns its description.
func change(r *rand.Rand, p place) string {
	v, siblings := p.value(), &p.parent.children
	if !v.isContainer() && r.IntN(2) == 0 {
		return v.set(otherLiteral(r, v))
	}
	switch r.IntN(6) {
	case 0:
		*siblings = slices.Delete(*siblings, p.index, p.index+1)
		return "delete"
	case 1:
		return v.set("null")
	case 2:
		twin := parse([]byte(v.String()))
		twin.key = pick(r, []string{v.key, v.key + "1", pick(r, oddStrings)})
		*siblings = slices.Insert(*siblings, p.index+1, twin)
		return "duplicate as " + quote(twin.key)
	case 3:
		if p.parent.text == "{" {
			v.key = pick(r, []string{strings.ToUpper(v.key), v.key + "x", pick(r, oddStrings), pick(r, oddNumbers)})
			return "rename to " + quote(v.key)
		}
	case 4:
		if other := pick(r, *siblings); other != v {
			*v, *other = *other, *v
			v.key, other.key = other.key, v.key
			return "swap with " + quote(other.key)
		}
	}
	return v.set(pick(r, otherTypes))
}

func (v *value) set(text string) (description string) {
	*v = value{key: v.key, text: text}
	return "set " + text
}

// otherLiteral returns the JSON of another value of the same type as v.
func otherLiteral(r *rand.Rand, v *value) string {
	binary, err := base64.StdEncoding.DecodeString(strings.Trim(v.text, `"`))
	switch {
	case (v.key == "AllocResp" || v.key == "podList") && err == nil && len(binary) > 0:
		binary[r.IntN(len(binary))] ^= 1 << r.IntN(8)
		if r.IntN(4) == 0 { // encoding/json also accepts bytes as a list of numbers
			return strings.ReplaceAll(fmt.Sprint(binary), " ", ",")
		}
		return quote(base64.StdEncoding.EncodeToString(binary))
	case digits.MatchString(v.text) && r.IntN(2) == 0:
		return changeDigit(r, v.text)
	case v.text == "true" || v.text == "false":
		return strconv.FormatBool(v.text == "false")
	case strings.HasPrefix(v.text, `"`):
		return quote(pick(r, oddStrings))
	}
	return pick(r, oddNumbers)
}

// changeDigit changes the last digit of one number in s.
func changeDigit(r *rand.Rand, s string) string {
	i := pick(r, digits.FindAllStringIndex(s, -1))[1] - 1
	return s[:i] + strconv.Itoa((int(s[i]-'0')+1+r.IntN(9))%10) + s[i+1:]
}
