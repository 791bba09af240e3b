package laws

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/oracle"
)

// label names a kubelet as the recordings do, such as 1.37[PX].
func label(release string, gates map[string]bool) string {
	letters := ""
	if gates[kubelet.GatePodLevelResourceManagers] {
		letters += "P"
	}
	if gates["InPlacePodVerticalScalingExclusiveCPUs"] {
		letters += "X"
	}
	return strings.TrimSuffix(release+"["+letters+"]", "[]")
}

// writtenFile is an entry of testdata/kubelets/index.json.
type writtenFile struct {
	File, Kind, Policy string
	Writers            []struct{ Writer, Case, Gates string }
}

func readJSON[T any](name string) (v T) {
	err := json.Unmarshal(must(os.ReadFile(testdata+name)), &v)
	return must(v, err)
}

// writers returns, for each format, the labels of the real kubelets that have written it.
var writers = sync.OnceValue(func() map[string][]string {
	all := map[string][]string{}
	for _, f := range readJSON[[]writtenFile]("kubelets/index.json") {
		blob := must(os.ReadFile(testdata + "kubelets/" + f.File))
		v := judge(blob, kubelet.Kind(f.Kind))
		const minSize = 250 // a file without entries can fit several formats
		if !allChecksumsMatch(v) || len(blob) < minSize {
			continue
		}
		for _, w := range f.Writers {
			release, _ := kubelet.ParseRelease(w.Writer)
			gates := map[string]bool{}
			for setting := range strings.SplitSeq(w.Gates, ",") {
				name, isOn := strings.CutSuffix(setting, "=true")
				gates[name] = isOn
			}
			all[v.Format] = append(all[v.Format], label(release.Name, gates))
		}
	}
	return all
})

// decides reports whether the kubelet with this label must accept a good file of this format.
func (c *trial) decides(label, format string) bool {
	if c.release != "" {
		return label == c.release
	}
	return slices.Contains(writers()[format], label)
}

// recordings returns the changed and the intact files for which the answers of real kubelets are known.
func recordings() (all []oracle.Row) {
	for _, path := range must(filepath.Glob(testdata + "mutations/*.jsonl.gz")) {
		all = append(all, must(oracle.ReadRows(path))...)
	}
	type matrix struct {
		Rows []struct {
			Kind, Writer string
			Cases        []string
			Answers      map[string]string
		}
	}
	answers := map[[3]string]map[string]string{}
	for _, row := range readJSON[matrix]("kubelets/matrix.json").Rows {
		for _, name := range row.Cases {
			answers[[3]string{row.Kind, row.Writer, name}] = row.Answers
		}
	}
	for _, f := range readJSON[[]writtenFile]("kubelets/index.json") {
		row := oracle.Row{Name: f.File, Kind: f.Kind, Policy: f.Policy, Kubelets: map[string]oracle.RowAnswer{}}
		row.SetBlob(must(os.ReadFile(testdata + "kubelets/" + f.File)))
		for _, w := range f.Writers {
			for label, result := range answers[[3]string{f.Kind, w.Writer, w.Case}] {
				row.Kubelets[label] = oracle.RowAnswer{Accepted: slices.Contains([]string{"ok", "ok+", "LOSSY"}, result)}
			}
		}
		all = append(all, row)
	}
	return all
}

// Law 2, with real kubelets: ckpt verify never exits 0 for a file that a deciding kubelet has refused. The reverse does not
// hold, because the recordings show only that a kubelet has read the file, and not that it has started.
func TestRecordedAnswers(t *testing.T) {
	files, good, refusals := 0, 0, 0
	for _, row := range effort.Few(8, effort.Sample(recordings())) {
		files++
		t.Run(row.Base+" "+row.Name, func(t *testing.T) {
			c := newTrial(t, kubelet.Kind(row.Kind), input{blob: row.Blob()})
			v := judge(c.blob, c.kind)
			var policy []string // the recorded kubelets were configured with a policy
			if slices.Contains([]string{"none", "static", "besteffort"}, strings.ToLower(row.Policy)) {
				policy = []string{"--policy", row.Policy}
			}
			isGood := c.isGood(policy...)
			if isGood {
				good++
			}
			for label, real := range row.Kubelets {
				if real.Accepted {
					continue
				}
				refusals++
				c.require(!isGood || !c.decides(label, v.Format), 2, "its writers accept a good file", label, real.Error)
				c.require(!c.isGood(append(flagsFor(label), policy...)...), 2, "the named release accepts a good file", label, real.Error)
			}
		})
	}
	if good == 0 || refusals == 0 {
		t.Error("the recordings must include good files and refusals")
	}
	t.Logf("%d files, %d of them good; %d refusals", files, good, refusals)
}

// flagsFor returns the flags that select the kubelet with a label such as 1.37[PX].
func flagsFor(label string) []string {
	release, letters, _ := strings.Cut(label, "[")
	flags := []string{"--kubelet", release}
	if strings.Contains(letters, "P") {
		flags = append(flags, "--gates", kubelet.GatePodLevelResourceManagers+"=true")
	}
	if strings.Contains(letters, "X") {
		flags = append(flags, "--gates", "InPlacePodVerticalScalingExclusiveCPUs=true")
	}
	return flags
}

// isGood reports whether ckpt verify exits 0. It leaves no time for the search for damage, which cannot change the exit code.
func (c *trial) isGood(flags ...string) bool {
	var stderr strings.Builder
	code := command.Run(command.Env{Stdout: io.Discard, Stderr: &stderr, Patience: time.Nanosecond}, append([]string{"verify", c.file}, flags...))
	c.require(code != 2, 2, "the flags are valid", flags, stderr.String())
	return code == 0
}
