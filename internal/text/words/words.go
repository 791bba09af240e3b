// Package words has the phrases that answers are built from: lists, counts and sizes.
// [Distance] finds near misses for suggestions.
package words

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// And joins names as a sentence does: "a", "a and b", "a, b and c".
func And(names ...string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// maxInFull is the length up to which Few keeps a list. It is enough for the whole GPUs of any usual machine.
const maxInFull = 16

// IsLong reports whether [Few] shortens a list.
func IsLong(names []string) bool { return len(names) > maxInFull }

// Few returns a short list as it is. Of a long list, it returns the first names and a last item such as "1,997 more".
func Few(names []string) []string {
	const kept = 3
	if !IsLong(names) {
		return names
	}
	return append(names[:kept:kept], Count(len(names)-kept, "more", "more"))
}

// Count returns "1 pod" or "4,890 pods".
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	s := strconv.Itoa(n)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s + " " + many
}

// Size returns bytes in the largest unit that they fill: "13.5 GiB", "4 KiB", "0 B".
func Size(bytes uint64) string {
	unit, units := 0, []string{" B", " KiB", " MiB", " GiB", " TiB", " PiB", " EiB"}
	for unit < len(units)-1 && bytes>>(10*(unit+1)) > 0 {
		unit++
	}
	s := strconv.FormatFloat(float64(bytes)/float64(uint64(1)<<(10*unit)), 'f', 2, 64)
	return strings.TrimSuffix(strings.TrimRight(s, "0"), ".") + units[unit]
}

// Capitalise returns a clause with its first letter in upper case, so that it can start a sentence.
func Capitalise(clause string) string {
	first, size := utf8.DecodeRuneInString(clause)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + clause[size:]
}

// Plural chooses between the singular and the plural for a count.
func Plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// CPUs returns "CPU 1" or "CPUs 1,17" for a list of CPUs as the kubelet writes it.
func CPUs(list string) string { return byCPUCount(list, "CPU ", "CPUs ") + list }

// CPUsAre returns "CPU 1 is" or "CPUs 1,17 are".
func CPUsAre(list string) string { return CPUs(list) + byCPUCount(list, " is", " are") }

func byCPUCount(list, one, many string) string {
	if list == "" || strings.ContainsAny(list, ",-") {
		return many
	}
	return one
}

// kubeletLineBreaks has each place where an error of the kubelet goes on in a second line.
var kubeletLineBreaks = strings.NewReplacer("\n--node-labels in ", "; --node-labels in ", "\nPlease drain ", "; Please drain ")

// InOneLine returns an error of the kubelet for a sentence or a row. Line breaks in the values that it quotes stay, so that
// they are escaped in the output.
func InOneLine(kubeletError string) string { return kubeletLineBreaks.Replace(kubeletError) }
