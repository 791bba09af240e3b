// Package cpurange reads a list of CPUs as a kubelet prints it, "0-3,8", without allocating.
package cpurange

// Each calls yield for each range of a list, in ascending order. It stops and returns false if the text is not exactly how a kubelet
// would print that set of CPUs.
func Each[T string | []byte](text T, yield func(from, to int)) bool {
	if len(text) == 0 {
		return true
	}
	next := 0 // the lowest number that can follow
	for i := 0; ; i++ {
		from, end := printedNumber(text, i)
		to := from
		if end > 0 && end < len(text) && text[end] == '-' {
			to, end = printedNumber(text, end+1)
			if to <= from {
				return false
			}
		}
		if end < 0 || from < next {
			return false
		}
		yield(from, to)
		next = to + 2 // a kubelet would have merged adjacent ranges
		i = end
		if i == len(text) {
			return true
		}
		if text[i] != ',' {
			return false
		}
	}
}

// printedNumber is Number, but end is -1 for no digits, too many, or a leading zero.
func printedNumber[T string | []byte](text T, i int) (n, end int) {
	n, end = Number(text, i)
	if end == i || n == huge || (end-i > 1 && text[i] == '0') {
		return 0, -1
	}
	return n, end
}

const huge = 10_000_000

// Number parses the digits that start at index i, and returns their value and the index after them. The value is capped at ten
// million.
func Number[T string | []byte](text T, i int) (n, end int) {
	for ; i < len(text) && text[i]-'0' < 10; i++ {
		n = min(n*10+int(text[i]-'0'), huge)
	}
	return n, i
}
