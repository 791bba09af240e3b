package diagnosis

import (
	"iter"
	"math/big"
	"math/bits"
	"strconv"

	"github.com/kubeckpt/ckpt/internal/text/cpurange"
)

// maxCPU is more than any machine has: Linux is built for 8,192 CPUs.
const maxCPU = 8192

// parseCPUs converts a list such as "0-3,8" to a set with one bit for each CPU. It returns false if a kubelet would not
// write the list in this way, or if the list names a CPU that no machine has.
func parseCPUs(list string) (*big.Int, bool) {
	set, isSmall := new(big.Int), true
	isCanonical := cpurange.Each(list, func(from, to int) {
		isSmall = to < maxCPU // the ranges ascend, so the last one decides
		if isSmall {
			set.Or(set, cpuRange(from, to))
		}
	})
	return set, isCanonical && isSmall
}

func isCPUSet(list string) bool {
	_, ok := parseCPUs(list)
	return ok
}

// cpuRange returns the CPUs from first to last, both included, as a set with one bit for each CPU.
func cpuRange(first, last int) *big.Int {
	one, count := big.NewInt(1), uint(last-first+1)
	set := new(big.Int).Lsh(one, count)
	set.Sub(set, one) // 2^count - 1 has the lowest count bits set
	return set.Lsh(set, uint(first))
}

// formatCPUs writes a set with one bit for each CPU as a kubelet does, such as "0-3,8".
func formatCPUs(set *big.Int) string {
	var out []byte
	for from, to := range runsOf(set) {
		if out != nil {
			out = append(out, ',')
		}
		out = strconv.AppendInt(out, int64(from), 10)
		if to > from {
			out = strconv.AppendInt(append(out, '-'), int64(to), 10)
		}
	}
	return string(out)
}

func countCPUs(set *big.Int) (count int) {
	for first, last := range runsOf(set) {
		count += last - first + 1
	}
	return count
}

// runsOf yields the first and the last CPU of each run of consecutive CPUs.
func runsOf(set *big.Int) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		first, below := 0, uint(0)
		for i, word := range set.Bits() {
			// An edge is a bit that differs from the bit below it: the first CPU of a run, or the CPU after its last.
			cpus := uint(word)
			for edges := cpus ^ (cpus<<1 | below); edges != 0; edges &= edges - 1 {
				bit := bits.TrailingZeros(edges)
				cpu := i*bits.UintSize + bit
				if cpus>>bit&1 == 1 {
					first = cpu
				} else if !yield(first, cpu-1) {
					return
				}
			}
			below = cpus >> (bits.UintSize - 1)
		}
		if below == 1 { // the last run ends with the last word
			yield(first, set.BitLen()-1)
		}
	}
}

func union(a, b *big.Int) *big.Int        { return new(big.Int).Or(a, b) }
func intersection(a, b *big.Int) *big.Int { return new(big.Int).And(a, b) }
func subtract(a, b *big.Int) *big.Int     { return new(big.Int).AndNot(a, b) }
func isEmpty(a *big.Int) bool             { return a.Sign() == 0 }
