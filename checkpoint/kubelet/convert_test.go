package kubelet

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// releaseOf is the release of a writer: 1.35 of 1.35.4.
func releaseOf(writer string) string { return writer[:strings.LastIndexByte(writer, '.')] }

// gatesOf returns the gates under which writer wrote a case.
func (g golden) gatesOf(writer, c string) map[string]bool {
	gates := map[string]bool{}
	for _, w := range g.Writers {
		if w.Writer != writer || w.Case != c {
			continue
		}
		for gate := range strings.SplitSeq(w.Gates, ",") {
			if name, value, _ := strings.Cut(gate, "="); name != "" {
				gates[name] = value == "true"
			}
		}
	}
	return gates
}

// unreadable are the cases whose files no kubelet reads back, not even the one
// that wrote them.
func unreadable(kind Kind, writer string, c string) bool {
	release := minor(releaseOf(writer))
	switch kind {
	case Allocated:
		return release < 32 && (strings.Contains(c, "noncanonical") || c == "odd-quantities")
	case DRA:
		return release < 31 && c == "fresh"
	case Memory:
		return release == 36 && c == "static-pod-level-odd+PLRM"
	}
	return false
}

// sayTheSame reports whether files of two releases say the same in the same case.
func sayTheSame(kind Kind, from, to string) bool {
	a, b := minor(releaseOf(from)), minor(releaseOf(to))
	switch kind {
	case DRA:
		return (a < 31) == (b < 31)
	case Allocated: // from 1.38 on also what pods are called: see TestMigrated
		return (a < 32) == (b < 32) && (a < 38) == (b < 38)
	}
	return true
}

// TestConvertGoldens: the file of one kubelet becomes byte for byte that which another
// wrote in the same case, unless that would lose something.
func TestConvertGoldens(t *testing.T) {
	t.Parallel()
	index := goldensByWriter(t)
	type result struct {
		blob []byte
		err  error
	}
	done := map[string]result{} // many releases write the same
	same, lossy := 0, 0
	for _, from := range effort.Sample(goldens(t)) {
		blob := from.read(t)
		for _, w := range from.Writers {
			for _, rel := range Releases() {
				to, ok := index[string(from.Kind)+"/"+rel.Patch+"/"+w.Case+".json"]
				if !ok || strings.HasPrefix(w.Case, "derived-") || !sayTheSame(from.Kind, w.Writer, rel.Patch) ||
					unreadable(from.Kind, rel.Patch, w.Case) || unreadable(from.Kind, w.Writer, w.Case) {
					continue
				}
				gates := to.gatesOf(rel.Patch, w.Case)
				key := fmt.Sprint(from.File, rel.Name, gates)
				got, known := done[key]
				if !known {
					got.blob, got.err = Convert(blob, rel.Name, gates, from.options())
					done[key] = got
				}
				switch want := to.read(t); {
				case got.err != nil && strings.Contains(got.err.Error(), " would lose "):
					lossy++
				case got.err != nil || !bytes.Equal(got.blob, want):
					t.Errorf("%s by %s for %s: %v\n got %.700s\nwant %.700s", from.File, w.Writer, rel.Name, got.err, got.blob, want)
				default:
					same++
				}
			}
		}
	}
	t.Logf("%d pairs the same byte for byte, %d would lose something", same, lossy)
	if same < 4000/effort.Every(5) || lossy > same/20 {
		t.Errorf("only %d pairs compared, %d would lose something", same, lossy)
	}
}

// TestConvertRefuses: what cannot be converted is told apart.
func TestConvertRefuses(t *testing.T) {
	good := string(goldenByFile(t, "cpu/1.29/static-3pods.json").read(t))
	for _, c := range []struct{ name, blob, version, want string }{
		{"an edit", strings.Replace(good, `"app":"2-3"`, `"app":"2-5"`, 1), "1.37", "the file is corrupt"},
		{"torn", good[:100], "1.37", "the file is damaged"},
		{"a field that no kubelet has", strings.Replace(good, `"entries"`, `"pools":{},"entries"`, 1), "1.37", "no known release"},
		{"no release", good, "1.9", `kubelet "1.9" is not known to write a file`},
		{"containers that are not known", string(goldenByFile(t, "cpu/1.13/v1-static-6ctr.json").read(t)), "1.37", "not among the given running containers"},
		{"pod-level CPUs", string(goldenByFile(t, "cpu/1.37/static-pod-level+PLRM.json").read(t)), "1.35", "kubelet 1.35 would lose podEntries"},
	} {
		if blob, err := Convert([]byte(c.blob), c.version, nil, Options{Kind: CPU}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %.100s %v, want %q", c.name, blob, err, c.want)
		}
	}
}
