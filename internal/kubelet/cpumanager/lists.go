package cpumanager

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/text/cpurange"
)

// maxCPUs bounds the CPUs that all sets of one file name together. Linux is
// built for 8,192 CPUs, and a file names each only a few times. The bound is
// there because "0-999999999" is eleven bytes, but a set of a billion CPUs.
const maxCPUs = 1 << 20

// ParseList returns the CPUs of a list such as "0-3,8", in ascending order. It refuses a list that would need too much
// memory.
func ParseList(list string) ([]int, error) {
	if countCPUs(list) > maxCPUs {
		return nil, fmt.Errorf("the CPU set %.40q lists more than %d CPUs", list, maxCPUs)
	}
	set, err := cpuset.Parse(list)
	if err != nil {
		return nil, fmt.Errorf("the CPU set %.40q is not valid: %w", list, err)
	}
	return set.List(), nil
}

// isCanonical reports whether text is a cpuset in exactly the form that the kubelet writes.
func isCanonical[T string | []byte](text T) bool { return cpurange.Each(text, func(_, _ int) {}) }

// dumpSet appends to dst the cpuset that text lists, printed as the kubelet prints a cpuset.CPUSet for its checksum. It
// returns false if a kubelet would write text differently, or if it lists too many CPUs.
func dumpSet(dst, text []byte) ([]byte, bool) {
	dst = append(dst, "{elems:(map[int]struct {})map["...)
	count := 0
	isCanonical := cpurange.Each(text, func(from, to int) {
		for cpu := from; cpu <= to && count < maxCPUs; cpu++ {
			if count > 0 {
				dst = append(dst, ' ')
			}
			dst = strconv.AppendInt(dst, int64(cpu), 10)
			dst = append(dst, ":{}"...)
			count++
		}
	})
	return append(dst, "]}"...), isCanonical && count < maxCPUs
}

// TooLarge returns why decoding the file would need too much memory, or "" if it is safe. A cpuset as short as
// "0-999999999" is decoded into a set of a billion CPUs. So TooLarge counts the CPUs in every string that could be a
// cpuset, including those in embedded JSON.
func (Kind) TooLarge(blob []byte) string {
	const searchEmbedded = true
	if countCPUsInJSON(blob, searchEmbedded) <= maxCPUs {
		return ""
	}
	return fmt.Sprintf("the CPU sets list more than %d CPUs in total", maxCPUs)
}

// DecodedCPUs returns an upper bound for the number of CPUs that decoding the file expands its cpusets into. It returns 0 for
// a file that [Kind.TooLarge] keeps from being decoded.
func DecodedCPUs(blob []byte) int {
	const searchEmbedded = true
	if count := countCPUsInJSON(blob, searchEmbedded); count <= maxCPUs {
		return count
	}
	return 0
}

// countCPUsInJSON counts the CPUs in the string values of a JSON text, as if each were a cpuset. It stops once the total is above
// maxCPUs. If searchEmbedded is set, it also searches the strings that look like embedded JSON.
func countCPUsInJSON(blob []byte, searchEmbedded bool) (total int) {
	for total <= maxCPUs {
		_, afterQuote, found := bytes.Cut(blob, []byte(`"`))
		if !found {
			break
		}
		text, rest, isValid := cutString(afterQuote)
		blob = rest
		isKey := bytes.HasPrefix(bytes.TrimLeft(rest, " \t\r\n"), []byte(":")) // a container may be named 1-20240101
		if !isValid || isKey {
			continue
		}
		count := countCPUs(text)
		if searchEmbedded && strings.ContainsAny(text, `"{`) {
			// The string looks like embedded JSON, but it may also be a damaged cpuset such as "0-999999999,{". cpuset.Parse
			// would expand that range before it fails at the brace. So count the string both ways, and use the larger count.
			const searchDeeper = false // no file embeds JSON twice
			count = max(count, countCPUsInJSON([]byte(text), searchDeeper))
		}
		total += count
	}
	return total
}

// cutString reads a JSON string from blob, which starts after the opening quote. It returns the decoded text and what
// follows the closing quote. A string that is not closed runs to the end. isValid is false if a string with escapes does
// not decode.
func cutString(blob []byte) (text string, rest []byte, isValid bool) {
	end, hasEscapes := 0, false
	for end < len(blob) && blob[end] != '"' {
		if blob[end] == '\\' {
			hasEscapes = true
			end++ // the escaped character may be a quote, so skip it
		}
		end++
	}
	end = min(end, len(blob)) // blob may end with a backslash
	text, rest = string(blob[:end]), bytes.TrimPrefix(blob[end:], []byte(`"`))
	if !hasEscapes {
		return text, rest, true
	}
	err := json.Unmarshal([]byte(`"`+text+`"`), &text)
	return text, rest, err == nil
}

// countCPUs returns the number of CPUs in a list, such as 5 for "0-3,8". A part without a dash counts as one CPU, and an
// invalid range as none. Above maxCPUs, the result is not exact.
func countCPUs(list string) (total int) {
	for part := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			total++
			continue
		}
		first, firstErr := strconv.Atoi(from)
		last, lastErr := strconv.Atoi(to)
		if firstErr != nil || lastErr != nil || last < first {
			continue
		}
		hangsParser := last == math.MaxInt // cpuset.Parse counts up to last, and never gets past the largest int
		if last-first >= maxCPUs || hangsParser {
			return maxCPUs + 1
		}
		total += last - first + 1
		if total > maxCPUs {
			return total
		}
	}
	return total
}

// estimateCPUs returns a quick upper bound for the number of CPUs that text lists, if it is read as a cpuset. If in doubt,
// it returns more than maxCPUs.
func estimateCPUs(text []byte) (total int) {
	for {
		part, rest, hasMore := bytes.Cut(text, []byte(","))
		count, isSure := estimatePart(part)
		if !isSure {
			return maxCPUs + 1
		}
		total += count
		if !hasMore || total > maxCPUs {
			return total
		}
		text = rest
	}
}

// estimatePart returns an upper bound for the number of CPUs in one comma-separated part of a cpuset, such as "4-7".
// Anything but a range counts as one CPU. isSure is false if the part may be a huge range.
func estimatePart(part []byte) (count int, isSure bool) {
	// A plus sign can hide a huge range, because cpuset.Parse accepts it before a number, but cpurange.Number stops at it.
	hasAt := func(i int, c byte) bool { return i < len(part) && part[i] == c }
	first, afterFirst := cpurange.Number(part, 0)
	startsWithNumber := afterFirst > 0
	if !startsWithNumber || !hasAt(afterFirst, '-') {
		return 1, !hasAt(afterFirst, '+') // sure for "7", but not for "+0-999999999"
	}
	last, afterLast := cpurange.Number(part, afterFirst+len("-"))
	if hasTrailingText := afterLast < len(part); hasTrailingText {
		return 1, !hasAt(afterLast, '+') // sure for the invalid "0-3x", but not for "0-+999999999"
	}
	return 1 + max(last-first, 0), last <= maxCPUs
}

// parseBefore118 parses a cpuset as kubelets up to 1.17 do. They silently skip ranges that run backwards, and parts with
// more than one dash.
func parseBefore118(list string) (cpuset.CPUSet, error) {
	if list == "" {
		return cpuset.New(), nil
	}
	var cpus []int
	for part := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		if strings.Contains(to, "-") {
			continue
		}
		first, err := strconv.Atoi(from)
		if err != nil {
			return cpuset.CPUSet{}, err
		}
		last, err := strconv.Atoi(to)
		if err != nil {
			return cpuset.CPUSet{}, err
		}
		for i := range last - first + 1 { // counting to last would overflow at the largest int
			cpus = append(cpus, first+i)
		}
	}
	return cpuset.New(cpus...), nil
}
