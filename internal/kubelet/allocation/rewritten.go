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

// Others yields variants of d in which the quantities are spelled as a pod may have spelled them. "0.5" and "500m"
// are written to the file in the same way, but have different fields in memory, and so different checksums. The
// fields also differ on 32-bit machines.
func (d *v1) Others(yield func(any, string) bool) {
	spellings := map[string][]quantity.Hashed{} // as written → as it may have been
	quantities := 1
	hasNullList := false
	for _, containers := range d.AllocationEntries {
		for _, list := range containers {
			if list == nil {
				hasNullList = true
			}
			for _, q := range list {
				quantities++
				text := q.String()
				if len(text) > longestAmount {
					return // not a realistic quantity, and slow to format many times
				}
				if spellings[text] == nil {
					spellings[text] = otherSpellings(q, text)
				}
			}
		}
	}
	if !d.yieldRespelled(spellings, hasNullList, quantities, yield) {
		return
	}
	for _, all := range spellings {
		for i := range all {
			all[i] = all[i].On32Bits()
		}
	}
	d.yieldRespelled(spellings, hasNullList, quantities, yield)
}

// yieldRespelled yields the combinations of spellings, as many as maxRespelled allows for a document with that many
// quantities. It also yields each with null lists as empty ones if hasNullList is set, and with a nil map of resize
// statuses if d has none. It reports whether yield wants more.
func (d *v1) yieldRespelled(spellings map[string][]quantity.Hashed, hasNullList bool, quantities int, yield func(any, string) bool) bool {
	texts := sorted.Keys(spellings)
	choice := make([]int, len(texts)) // for each text, the index of its spelling
	emptiesToTry := []bool{false}
	if hasNullList {
		emptiesToTry = append(emptiesToTry, true)
	}
	for range max(maxRespelled/quantities, 1) {
		for _, empties := range emptiesToTry {
			c := *d
			c.AllocationEntries = respell(d.AllocationEntries, spellings, texts, choice, empties)
			if !yield(&c, explainSpellings(texts, choice)) {
				return false
			}
			if len(d.ResizeStatusEntries) > 0 {
				continue
			}
			c.ResizeStatusEntries = nil
			if !yield(&c, explainSpellings(texts, choice)) {
				return false
			}
		}
		// Go to the next combination, as an odometer does.
		i := 0
		for ; i < len(texts); i++ {
			choice[i]++
			if choice[i] < len(spellings[texts[i]]) {
				break
			}
			choice[i] = 0
		}
		if i == len(texts) {
			break
		}
	}
	return true
}

// explainSpellings says why the checksum does not match the file. choice[i] is the index of the spelling that the
// checksum covers for the quantity texts[i], where 0 is the file's own spelling. If no quantity is spelled differently,
// the reason is an empty map.
func explainSpellings(texts []string, choice []int) string {
	for i, c := range choice {
		if c > 0 {
			return "the checksum covers a quantity as a pod spelled it (" + spelledAs(texts[i], c) + "), but the file has it as " + texts[i]
		}
	}
	return "the checksum covers an empty map, but the kubelet reads it back as null"
}

// respell returns a copy of entries in which each quantity has another spelling: texts[i] is replaced by
// spellings[texts[i]][choice[i]]. Nil maps of pods and containers become empty ones. Nil resource lists do so only if
// empties is set.
func respell(entries map[string]map[string]hashedList, spellings map[string][]quantity.Hashed, texts []string, choice []int, empties bool) map[string]map[string]hashedList {
	chosen := map[string]quantity.Hashed{}
	for i, text := range texts {
		chosen[text] = spellings[text][choice[i]]
	}
	out := convertLists[hashedList](entries, func(q quantity.Hashed) quantity.Hashed { return chosen[q.String()] })
	if out == nil {
		return map[string]map[string]hashedList{}
	}
	for pod, containers := range out {
		if containers == nil {
			out[pod] = map[string]hashedList{}
		}
		for name, list := range containers {
			if empties && list == nil {
				containers[name] = hashedList{}
			}
		}
	}
	return out
}

// otherSpellings returns q, followed by the same amount as people write it. Element i belongs to spelledAs(text, i),
// so q stands in for a spelling that does not give the same amount.
func otherSpellings(q quantity.Hashed, text string) []quantity.Hashed {
	out := []quantity.Hashed{q}
	for i := 1; ; i++ {
		s := spelledAs(text, i)
		if s == "" {
			return out
		}
		if other, err := quantity.ParseHashed(s); err == nil && other.Quantity().Equal(q.Quantity()) {
			out = append(out, other)
		} else {
			out = append(out, q)
		}
	}
}

// units are the suffixes of quantities, each with the next larger one.
var units = []struct{ small, large string }{
	{"n", "u"}, {"u", "m"}, {"m", ""}, {"", "k"}, {"k", "M"}, {"M", "G"}, {"G", "T"}, {"T", "P"},
	{"Ki", "Mi"}, {"Mi", "Gi"}, {"Gi", "Ti"}, {"Ti", "Pi"},
}

// spelledAs returns the i-th other way to write a canonical quantity: as a fraction of the unit that is i steps
// larger, such as "0.5" for "500m". It returns "" if there is none.
func spelledAs(text string, i int) string {
	number := strings.TrimRight(text, "numkKMGTPEi")
	unit := text[len(number):]
	for _, u := range units {
		if u.small != unit || i < 1 {
			continue
		}
		n, ok := divideByUnit(number, strings.HasSuffix(u.large, "i"))
		switch {
		case !ok:
			return ""
		case i == 1:
			return n + u.large
		}
		return spelledAs(n+u.large, i-1)
	}
	return ""
}
