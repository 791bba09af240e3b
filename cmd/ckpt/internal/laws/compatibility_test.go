package laws

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
	"github.com/kubeckpt/ckpt/internal/kubelet/allocation"
	"github.com/kubeckpt/ckpt/internal/kubelet/cpumanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/devicemanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/dra"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/memorymanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

var update = flag.Bool("update", false, "rewrite the tables of docs/compatibility.md")

// TestCompatibilityDocument generates the tables of docs/compatibility.md from the answers of ckpt verify.
func TestCompatibilityDocument(t *testing.T) {
	effort.Long(t) // each cell is the worst result of all files
	const file = "../../../../docs/compatibility.md"
	old, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	text, _, _ := strings.Cut(string(old), "\n## cpu")
	text += section(t, cpumanager.Kind{}) + section(t, memorymanager.Kind{}) + section(t, devicemanager.Kind{})
	text += "\n¹ From 1.34, a kubelet drops an entry in the rare case that the device plugin's response in it has\ninvalid UTF-8.\n"
	text += section(t, dra.Kind{}) + section(t, allocation.Kind{})
	var versions []string
	for _, r := range release.All() {
		versions = append(versions, r.Patch)
	}
	text += "\n## Releases\n\nckpt models these kubelet releases:\n" + strings.Join(versions, ", ") + ".\n"
	if *update {
		err = os.WriteFile(file, []byte(text), 0o644)
	} else if d := cmp.Diff(string(old), text); d != "" {
		t.Errorf("%s differs (-update if it should):\n%s", file, d)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// exampleFile is a file that uses every field that its writer knows.
type exampleFile struct {
	Writer release.Kubelet
	Format string
	Blob   []byte
}

// section returns the heading and the table for a kind of file.
func section[S any](t *testing.T, k format.Kind[S]) string {
	running := map[string]format.Container{format.ExampleContainer: {PodUID: format.ExamplePod, Name: "app"}}
	var examples []exampleFile
	for _, writer := range format.Kubelets(k, &format.Question{}) {
		full, version := k.Example(writer), format.WrittenBy(k, writer)
		restored := format.Restore(k, full, writer, &format.Node{Policy: k.Policy(full), Containers: running})
		if restored.Held == nil {
			t.Fatal(restored.Error)
		}
		blob := must(version.Encode(k.ToWrite(full, restored.Held)))
		examples = append(examples, exampleFile{writer, k.Name() + "/" + version.Name, blob})
	}
	kind := kubelet.Kind(k.Name())
	readers, rows := compatibilityRows(t, kind, examples)
	return "\n" + compatibilityTable(kind, readers, rows)
}

// reading is what ckpt verify says that one kubelet does with one file.
type reading struct {
	format  string
	refuses bool
	lost    []string
	good    bool // the exit code is 0
}

// verifyFor runs ckpt verify --kubelet on a file. containers is the file for --containers.
func verifyFor(t *testing.T, reader release.Kubelet, kind kubelet.Kind, file, containers string) reading {
	args := []string{"verify", file, "-o", "json", "--kind", string(kind), "--containers", containers, "--kubelet", reader.Release.String()}
	for gate, on := range reader.Changed() {
		args = append(args, "--gates", fmt.Sprintf("%s=%t", gate, on))
	}
	var out, errs bytes.Buffer
	code := command.Run(command.Env{Stdout: &out, Stderr: &errs, Getenv: func(string) string { return "" }}, args)
	var files []struct {
		Format   string
		Kubelets []kubelet.Answer
	}
	if err := json.Unmarshal(out.Bytes(), &files); err != nil || len(files) != 1 {
		t.Fatalf("ckpt %v: %v\n%s%s", args, err, &out, &errs)
	}
	for _, a := range files[0].Kubelets {
		if fmt.Sprint(a.Gates) == fmt.Sprint(reader.Changed()) {
			return reading{format: files[0].Format, refuses: a.Verdict == kubelet.Refused || a.Stops != "", lost: a.Lost, good: code == 0}
		}
	}
	t.Fatalf("ckpt %v has no answer for kubelet %s:\n%s", args, reader.Label(), &out)
	return reading{}
}

type compatibilityRow struct {
	writers []release.Kubelet
	format  string
	cells   []string // one for each reader
}

// compatibilityRows finds the worst result for each writer and reader. One example is not enough, because the result
// depends on the content: ignoring a pod's memory stops a kubelet only if the containers do not use all of it. So a
// writer also gets every recorded file in its format that it reads completely.
func compatibilityRows(t *testing.T, kind kubelet.Kind, examples []exampleFile) (readers []release.Kubelet, rows []compatibilityRow) {
	dir := t.TempDir()
	save := func(name string, blob []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, blob, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	containers := save("containers.json", fmt.Appendf(nil,
		`{"containers": [{"id": %q, "metadata": {"name": "app"}, "labels": {"io.kubernetes.pod.uid": %q, "io.kubernetes.container.name": "app"}}]}`,
		format.ExampleContainer, format.ExamplePod))
	for _, example := range examples {
		readers = append(readers, example.Writer)
	}
	askAll := func(file string) (readings []reading) {
		for _, reader := range readers {
			readings = append(readings, verifyFor(t, reader, kind, file, containers))
		}
		return readings
	}

	paths, err := filepath.Glob(testdata + "kubelets/" + string(kind) + "/*/*.json")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no recorded %s files: %v", kind, err)
	}
	var recorded [][]reading
	for _, path := range paths {
		// No kubelet wrote the derived files. The large files are slow, and use no further feature.
		if !strings.Contains(path, "derived-") && !strings.Contains(path, "110") {
			recorded = append(recorded, askAll(path))
		}
	}

	for writer, example := range examples {
		files := [][]reading{askAll(save("example.json", example.Blob))}
		for _, readings := range recorded {
			if own := readings[writer]; own.format == example.Format && own.good && len(own.lost) == 0 {
				files = append(files, readings)
			}
		}
		row := compatibilityRow{writers: []release.Kubelet{example.Writer}, format: example.Format}
		for reader := range readers {
			row.cells = append(row.cells, worstResult(files, reader))
		}
		if row.cells[writer] != "reads" {
			t.Errorf("kubelet %s and its own %s file: %s", example.Writer.Label(), kind, row.cells[writer])
		}
		same := slices.IndexFunc(rows, func(r compatibilityRow) bool { return r.format == row.format && slices.Equal(r.cells, row.cells) })
		if same < 0 {
			rows = append(rows, row)
		} else {
			rows[same].writers = append(rows[same].writers, example.Writer)
		}
	}
	return readers, rows
}

// worstResult returns the cell for one reader. It is "reads" only if ckpt verify exits 0 for every file.
func worstResult(files [][]reading, reader int) string {
	var lost []string
	for _, readings := range files {
		r := readings[reader]
		if r.refuses || !r.good && len(r.lost) == 0 {
			return "refuses"
		}
		lost = append(lost, r.lost...)
	}
	if slices.Equal(lastNames(lost), []string{"PodDeviceEntries[0]"}) { // the recorded entry with invalid UTF-8
		return "reads¹"
	}
	if len(lost) > 0 {
		return "loses `" + strings.Join(lastNames(lost), "`, `") + "`"
	}
	return "reads"
}

func compatibilityTable(kind kubelet.Kind, readers []release.Kubelet, rows []compatibilityRow) string {
	var columns [][]release.Kubelet // successive releases that answer alike with the same gates
	var first []int                 // the first reader of each column
	latest := map[string]int{}      // the last column for each set of gates
	for i, reader := range readers {
		gates := fmt.Sprint(reader.Changed())
		c, ok := latest[gates]
		if !ok || slices.ContainsFunc(rows, func(r compatibilityRow) bool { return r.cells[i] != r.cells[first[c]] }) {
			c, latest[gates] = len(columns), len(columns)
			columns, first = append(columns, nil), append(first, i)
		}
		columns[c] = append(columns[c], reader)
	}
	var names, head []string
	for _, f := range kubelet.Files() {
		if f.Kind == kind {
			names = append(names, f.Name)
		}
	}
	for _, c := range columns {
		head = append(head, inRanges(c))
	}
	text := fmt.Sprintf("## %s: %s\n\n| written by | format | %s |\n%s|\n",
		kind, strings.Join(names, ", "), strings.Join(head, " | "), strings.Repeat("|---", len(head)+2))
	for _, r := range rows {
		text += "| " + inRanges(r.writers) + " | " + r.format
		for _, i := range first {
			text += " | " + r.cells[i]
		}
		text += " |\n"
	}
	return text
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
