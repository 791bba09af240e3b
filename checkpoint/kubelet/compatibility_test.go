package kubelet

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// TestCompatibilityDocument keeps the tables of docs/compatibility.md. For each, every
// kubelet writes a file that uses all it knows, and every other judges it.
func TestCompatibilityDocument(t *testing.T) {
	const file = "../../docs/compatibility.md"
	old, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	text, _, _ := strings.Cut(string(old), "\n## ")
	for _, k := range kinds {
		text += "\n" + k.(tested).compatibility(t)
	}
	var versions []string
	for _, r := range release.All() {
		versions = append(versions, r.Patch)
	}
	text += "\n## Releases\n\nckpt models these kubelet releases: " + strings.Join(versions, ", ") + ".\n"
	if *update {
		err = os.WriteFile(file, []byte(text), 0o644)
	} else if d := cmp.Diff(string(old), text); d != "" {
		t.Errorf("%s differs (-update if it should):\n%s", file, d)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (k typed[S]) compatibility(t *testing.T) string {
	type row struct {
		writers []release.Kubelet
		format  string
		cells   []string // one for each kubelet
	}
	kubelets, running := k.kubelets(), map[string]ContainerRef{format.ExampleContainer: {format.ExamplePod, "app"}}
	var rows []row
	var notes, ignored []string
	for _, w := range kubelets {
		blob := k.write(t, k.Example(w), w, running)
		r := row{[]release.Kubelet{w}, k.Name() + "/" + format.WrittenBy(k.Kind, w).Name, nil}
		for i, a := range Judge(blob, Options{Kind: Kind(k.Name()), Containers: running}).Kubelets {
			cell := map[Outcome]string{Accepted: "yes", Refused: "no"}[a.Verdict]
			if a.Verdict == Lossy {
				what := "`" + strings.Join(lastNames(a.Lost), "` and `") + "`"
				if !slices.Contains(ignored, what) {
					ignored = append(ignored, what)
					notes = append(notes, fmt.Sprintf("- **%c**: ignores the data in %s\n", 'a'+len(notes), what))
				}
				cell = string(rune('a' + slices.Index(ignored, what)))
			}
			if r.cells = append(r.cells, cell); kubelets[i] == w && cell != "yes" {
				t.Errorf("kubelet %s does not read its own %s file: %+v", w.Label(), k.Name(), a)
			}
		}
		same := slices.IndexFunc(rows, func(o row) bool { return o.format == r.format && slices.Equal(o.cells, r.cells) })
		if same < 0 {
			rows = append(rows, r)
		} else {
			rows[same].writers = append(rows[same].writers, w)
		}
	}
	var columns [][]release.Kubelet // successive releases that answer alike with the same gates
	var first []int
	latest := map[string]int{} // the last column for each set of gates
	for i, kubelet := range kubelets {
		gates := fmt.Sprint(kubelet.Changed())
		c, ok := latest[gates]
		if !ok || slices.ContainsFunc(rows, func(r row) bool { return r.cells[i] != r.cells[first[c]] }) {
			c, latest[gates] = len(columns), len(columns)
			columns, first = append(columns, nil), append(first, i)
		}
		columns[c] = append(columns[c], kubelet)
	}
	var names, head []string
	for _, f := range k.Files() {
		names = append(names, f.Name)
	}
	for _, c := range columns {
		head = append(head, inRanges(c))
	}
	text := fmt.Sprintf("## %s: %s\n\n| written by | format | %s |\n%s|\n", k.Name(), strings.Join(names, ", "), strings.Join(head, " | "), strings.Repeat("|---", len(head)+2))
	for _, r := range rows {
		text += "| " + inRanges(r.writers) + " | " + r.format
		for _, i := range first {
			text += " | " + r.cells[i]
		}
		text += " |\n"
	}
	if k.Dispensable() {
		notes = append(notes, "- **no**: the kubelet refuses the file, logs the error, and starts without device assignments\n")
	}
	return text + "\n" + strings.Join(notes, "")
}

// lastNames are the last names of paths, each once.
func lastNames(paths []string) (names []string) {
	for _, p := range paths {
		names = append(names, p[strings.LastIndexByte(p, '.')+1:])
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// inRanges joins neighbours with the gates of their release.
func inRanges(kubelets []release.Kubelet) string {
	var parts []string
	for i := 0; i < len(kubelets); {
		end := i
		for end+1 < len(kubelets) && len(kubelets[end].Changed())+len(kubelets[end+1].Changed()) == 0 {
			end++
		}
		text := kubelets[i].Label()
		if end > i {
			text += "–" + kubelets[end].Label()
		}
		parts, i = append(parts, text), end+1
	}
	return strings.Join(parts, ", ")
}
