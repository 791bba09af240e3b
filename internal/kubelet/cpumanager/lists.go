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

// ParseList returns the CPUs of a list, in order.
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

// dumpSet appends to dst the dump of the cpuset.CPUSet that text describes. It returns false if text is not canonical,
// or lists too many CPUs.
func dumpSet(dst, text []byte) ([]byte, bool) {
	dst = append(dst, "{elems:(map[int]struct {})map["...)
	first, room := true, maxCPUs
	ok := cpurange.Each(text, func(from, to int) {
		for n := from; n <= to && room > 0; n++ {
			if !first {
				dst = append(dst, ' ')
			}
			first = false
			dst = strconv.AppendInt(dst, int64(n), 10)
			dst = append(dst, ":{}"...)
			room--
		}
	})
	return append(dst, "]}"...), ok && room > 0
}

// TooLarge returns why decoding the file would need too much memory, or "" if it is safe. It counts the CPUs in every
// string that could be a cpuset, including those in embedded JSON.
func (Kind) TooLarge(blob []byte) string {
	if countCPUsInJSON(blob, true) <= maxCPUs {
		return ""
	}
	return fmt.Sprintf("the CPU sets list more than %d CPUs in total", maxCPUs)
}

// countCPUsInJSON adds up countCPUs for the strings of a JSON text, and stops once the total is above maxCPUs. A
// string that looks like embedded JSON is searched in the same way if descend is set, and is otherwise skipped.
func countCPUsInJSON(blob []byte, descend bool) (total int) {
	for total <= maxCPUs {
		start := bytes.IndexByte(blob, '"')
		if start < 0 {
			return total
		}
		blob = blob[start+1:]
		end, escaped := 0, false
		for end < len(blob) && blob[end] != '"' {
			if blob[end] == '\\' {
				escaped = true
				end++
			}
			end++
		}
		raw := blob[:min(end, len(blob))]
		blob = blob[min(end+1, len(blob)):]
		text := string(raw)
		if escaped && json.Unmarshal([]byte(`"`+text+`"`), &text) != nil {
			continue
		}
		if strings.ContainsAny(text, `"{`) {
			if descend {
				total += countCPUsInJSON([]byte(text), false)
			}
			continue
		}
		total += countCPUs(text)
	}
	return total
}

// countCPUs counts the CPUs of a list such as "0-3,8". An invalid range counts as none, and any other part as one.
// Above maxCPUs, the result is not exact.
func countCPUs(list string) (total int) {
	for r := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(r, "-")
		if !isRange {
			total++
			continue
		}
		a, errA := strconv.Atoi(from)
		b, errB := strconv.Atoi(to)
		if errA != nil || errB != nil || b < a {
			continue
		}
		if b-a >= maxCPUs || b-a < 0 || b == math.MaxInt {
			return maxCPUs + 1 // the parser's loop does not end at MaxInt
		}
		total += b - a + 1
		if total > maxCPUs {
			return total
		}
	}
	return total
}

// estimateCPUs returns a quick upper bound of countCPUs. If in doubt, it returns more than maxCPUs. Most of its
// inputs are UIDs, for which it stops at the first letter.
func estimateCPUs(text []byte) (total int) {
	for {
		total++
		low, i := cpurange.Number(text, 0)
		// A number may start with a plus sign, which the parser accepts but cpurange.Number does not read. That is a
		// case of doubt.
		if i > 0 && i < len(text) && text[i] == '-' {
			high, n := cpurange.Number(text, i+1)
			endsRange := n == len(text) || text[n] == ','
			switch {
			case n < len(text) && text[n] == '+', endsRange && high > maxCPUs:
				return maxCPUs + 1
			case endsRange:
				total += max(high-low, 0)
			}
			i = n
		} else if i < len(text) && text[i] == '+' {
			return maxCPUs + 1
		}
		if i == len(text) || total > maxCPUs {
			return total
		}
		comma := bytes.IndexByte(text[i:], ',')
		if comma < 0 {
			return total
		}
		text = text[i+comma+1:]
	}
}

// parseEarly reads a list as kubelets up to 1.17 do, which pass over ranges that
// run backwards and parts with more than one dash.
func parseEarly(list string) (cpuset.CPUSet, error) {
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
