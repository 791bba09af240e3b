package allocation

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// maxRespelled limits the work of v1.Others. It is the total number of quantities in all documents that are tried.
const maxRespelled = 20_000

// longestAmount is a length that no realistic quantity exceeds.
const longestAmount = 64

// Others yields other Go values from which a kubelet may have computed the checksum, each with a description of the
// difference. For example, a pod asks for "0.5" CPUs. The kubelet computes the checksum from the quantity as it was
// parsed from "0.5", but writes "500m" to the file. Parsing "500m" gives other fields in memory, and so another checksum.
// Others therefore tries the ways in which a pod may have spelled each quantity.
func (d *v1) Others(yield func(any, string) bool) {
	r, ok := d.possibleSpellings()
	if !ok {
		return
	}
	if wantsMore := d.yieldRespelled(r, yield); !wantsMore {
		return
	}
	// A 32-bit machine stores a quantity differently, so try all spellings again as they would be stored there.
	for _, spellings := range r.spellings {
		for i := range spellings {
			spellings[i] = spellings[i].On32Bits()
		}
	}
	d.yieldRespelled(r, yield)
}

// respellings are the ways in which the kubelet may have held the resource lists of a document in memory.
type respellings struct {
	spellings   map[string][]quantity.Hashed // for each quantity as the file has it; the first is the file's own
	quantities  int                          // how many quantities the document has
	hasNullList bool                         // a container's list is null, and may have been empty
}

// possibleSpellings collects how a pod may have spelled each quantity in d. It returns false if the quantities are
// unrealistically many or long, because formatting them many times would be slow.
func (d *v1) possibleSpellings() (r respellings, ok bool) {
	r.spellings = map[string][]quantity.Hashed{}
	for _, containers := range d.AllocationEntries {
		for _, list := range containers {
			if list == nil {
				r.hasNullList = true
			}
			for _, q := range list {
				r.quantities++
				text := q.String()
				if r.quantities >= maxRespelled || len(text) > longestAmount {
					return r, false
				}
				if r.spellings[text] == nil {
					r.spellings[text] = spellingsByUnit(q, text)
				}
			}
		}
	}
	return r, true
}

// yieldRespelled yields Go values that are written as the same JSON as d, but have other checksums. Each value uses one
// combination of the quantity spellings in r, and comes with a description of how it differs from d. The number of
// combinations is limited. The result is false if yield has asked to stop.
func (d *v1) yieldRespelled(r respellings, yield func(any, string) bool) (wantsMore bool) {
	texts := sorted.Keys(r.spellings)
	choice := make([]int, len(texts)) // for each text, the index of its spelling
	// maxRespelled limits the quantities in all combinations together, and each combination has r.quantities of them.
	maxCombinations := maxRespelled / (r.quantities + 1)
	for range maxCombinations {
		difference := explainSpellings(texts, choice)
		for _, variant := range d.variantsWith(r.pick(texts, choice), r.hasNullList) {
			if !yield(&variant, difference) {
				return false
			}
		}
		if !r.advance(texts, choice) {
			break
		}
	}
	return true
}

// variantsWith returns up to four copies of d, in which each quantity has the spelling that chosen gives for it. The copies
// differ in whether certain maps are nil or empty, which changes the checksum:
//   - the map of resize statuses, if it has no entries;
//   - the containers' resource lists that are null in the file. hasNullList says that there is such a list.
func (d *v1) variantsWith(chosen map[string]quantity.Hashed, hasNullList bool) (variants []v1) {
	addVariants := func(entries map[string]map[string]hashedList) {
		variant := *d
		variant.AllocationEntries = entries
		variants = append(variants, variant)
		if len(d.ResizeStatusEntries) == 0 { // the file omits this map, and decoding leaves it empty, so try nil too
			variant.ResizeStatusEntries = nil
			variants = append(variants, variant)
		}
	}
	const keepNullLists, fillNullLists = false, true
	addVariants(respell(d.AllocationEntries, chosen, keepNullLists))
	if hasNullList {
		addVariants(respell(d.AllocationEntries, chosen, fillNullLists))
	}
	return variants
}

// pick returns a map from each of texts, the quantities as the file has them, to one of its spellings. choice[i] is the index
// of the spelling to pick for texts[i].
func (r respellings) pick(texts []string, choice []int) map[string]quantity.Hashed {
	spellingOf := map[string]quantity.Hashed{}
	for i, text := range texts {
		spellingOf[text] = r.spellings[text][choice[i]]
	}
	return spellingOf
}

// advance changes choice to the next combination of spellings, counting as an odometer does. choice[i] is the index of the
// spelling for the quantity texts[i]. It returns false after the last combination.
func (r respellings) advance(texts []string, choice []int) bool {
	for i, text := range texts {
		choice[i]++
		if choice[i] < len(r.spellings[text]) {
			return true
		}
		choice[i] = 0
	}
	return false
}

// explainSpellings returns the sentence that tells the user why the checksum does not match the file. choice[i] is the
// index of the spelling that the checksum covers for the quantity texts[i], where 0 is the file's own spelling. If all
// quantities have the file's spelling, the only difference left is between a nil map and an empty one.
func explainSpellings(texts []string, choice []int) string {
	for i, c := range choice {
		if c > 0 {
			return "the checksum covers a quantity as a pod spelled it (" + spelledAs(texts[i], c) + "), but the file has it as " + texts[i]
		}
	}
	return "the checksum covers an empty map, but the kubelet reads it back as null"
}

// respell returns a copy of entries, the resource lists by pod and container, with each quantity replaced by another
// spelling of it. chosen maps the text in the file, such as "500m", to that spelling, such as the parsed form of "0.5".
// In the copy, nil maps of pods and containers are empty instead. If fillNullLists is set, so are nil resource lists.
func respell(
	entries map[string]map[string]hashedList, chosen map[string]quantity.Hashed, fillNullLists bool,
) map[string]map[string]hashedList {
	out := convertLists[hashedList](entries, func(q quantity.Hashed) quantity.Hashed { return chosen[q.String()] })
	if out == nil {
		return map[string]map[string]hashedList{}
	}
	for pod, containers := range out {
		if containers == nil {
			out[pod] = map[string]hashedList{}
		}
		for name, list := range containers {
			if fillNullLists && list == nil {
				containers[name] = hashedList{}
			}
		}
	}
	return out
}

// spellingsByUnit returns q, whose canonical form is text, followed by the same amount in ever larger units, such as "500m",
// "0.5" and "0.0005k". Element i is in the unit that is i steps larger.
func spellingsByUnit(q quantity.Hashed, text string) []quantity.Hashed {
	spellings := []quantity.Hashed{q}
	for steps := 1; ; steps++ {
		respelled := spelledAs(text, steps)
		if respelled == "" {
			return spellings
		}
		other, err := quantity.ParseHashed(respelled)
		if err == nil && other.Quantity().Equal(q.Quantity()) {
			spellings = append(spellings, other)
		} else {
			// This spelling is unusable. q takes its place, so that the later spellings keep their indexes.
			spellings = append(spellings, q)
		}
	}
}

// nextLargerUnit maps the suffix of a quantity to the suffix of the next larger unit.
var nextLargerUnit = map[string]string{
	"n": "u", "u": "m", "m": "", "": "k", "k": "M", "M": "G", "G": "T", "T": "P",
	"Ki": "Mi", "Mi": "Gi", "Gi": "Ti", "Ti": "Pi",
}

// spelledAs writes the quantity text in the unit that is the given number of steps larger. For example, "500m" becomes
// "0.5" after one step. It returns "" if there is no such unit, or if steps is less than 1.
func spelledAs(text string, steps int) string {
	if steps < 1 {
		return ""
	}
	number := strings.TrimRight(text, "numkKMGTPEi")
	suffix := text[len(number):]
	largerSuffix, ok := nextLargerUnit[suffix]
	if !ok {
		return ""
	}
	isBinary := strings.HasSuffix(largerSuffix, "i")
	fraction, ok := divideByUnit(number, isBinary)
	if !ok {
		return ""
	}
	if steps == 1 {
		return fraction + largerSuffix
	}
	return spelledAs(fraction+largerSuffix, steps-1)
}
