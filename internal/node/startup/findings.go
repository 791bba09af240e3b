package startup

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

// Because says which values do not go together; "" if that is not known.
func (st Step) Because() string {
	what := st.Path
	written := "the configuration"
	if st.Stage == StageCPUStart || st.Stage == StageMemoryStart || st.Stage == StageDRA || st.Stage == StageAllocated {
		written = "the file"
	}
	switch {
	case st.cause == finding.ReservedCPUs:
		return fmt.Sprintf("%s is %s in the file, and %s reserved", what, cmp.Or(st.File, "empty"), isAre(cpulist.Of(st.Machine)))
	case st.cause == finding.SharedEmpty:
		return fmt.Sprintf("%s is empty in the file, and pods are listed", what)
	case st.cause == finding.CPUsChanged:
		return fmt.Sprintf("all sets of the file together are %s, but %s is expected", st.File, st.Machine)
	case st.File != "" && (strings.HasSuffix(st.Machine, " NUMA nodes") || strings.HasSuffix(st.Machine, " CPUs")):
		return fmt.Sprintf("%s is %s in %s, and the machine has %s", what, st.File, written, inWords(st.Machine))
	case st.File != "" && st.Machine != "":
		return fmt.Sprintf("%s is %s in %s, but %s is expected", what, st.File, written, st.Machine)
	case st.File != "":
		return fmt.Sprintf("%s is %s in %s", what, st.File, written)
	case st.Machine != "":
		return fmt.Sprintf("%s: the machine has %s", what, st.Machine)
	}
	return ""
}

// Ranges joins neighbouring releases: 1.29–1.31, 1.34.
func Ranges(releases []string) (out []string) {
	minor := func(name string) int {
		n, _ := strconv.Atoi(strings.TrimPrefix(name, "1."))
		return n
	}
	for i := 0; i < len(releases); {
		j := i
		for j+1 < len(releases) && minor(releases[j+1]) == minor(releases[j])+1 {
			j++
		}
		if i == j {
			out = append(out, releases[i])
		} else {
			out = append(out, releases[i]+"–"+releases[j])
		}
		i = j + 1
	}
	return out
}

// Releases are those whose start is known, the oldest first.
func Releases() (names []string) {
	for _, r := range kubelet.Releases() {
		if (kubelet.Span{From: oldest}).Has(r.Name) {
			names = append(names, r.Name)
		}
	}
	return names
}
