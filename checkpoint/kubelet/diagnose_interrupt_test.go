package kubelet

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// Whenever the context ends, what is said tells that the search was stopped.
func TestDiagnoseInterrupted(t *testing.T) {
	for _, name := range []string{"cpu/1.36/static-pod-level+PLRM.json", "memory/1.29/static-2numa-hugepages.json"} {
		g := goldenByFile(t, name)
		blob := otherSum(t, g, 3141592653)
		for _, left := range []int{0, 1, 10, 100, 1000} {
			list := Diagnose(&countedContext{Context: t.Context(), left: left}, blob, DiagnoseOptions{Options: Options{Kind: g.Kind}})
			if last := list[len(list)-1]; last.Kind != KindUnknown || !strings.Contains(last.Text, "stopped early") {
				t.Errorf("%s: asked %d times: %+v", name, left, last)
			}
		}
	}
}

// countedContext ends after it was asked a number of times, and counts how often
// it is asked after that.
type countedContext struct {
	context.Context
	left, after int
}

var errCounted = errors.New("asked often enough")

func (c *countedContext) Err() error {
	if c.left > 0 {
		c.left--
		return nil
	}
	c.after++
	return errCounted
}

// Deep nesting does not add candidates to the search, each of which would copy the whole file. The search asks its
// context once for each candidate.
func TestDiagnoseDeepNesting(t *testing.T) {
	const mostQuestions = 1000
	for _, level := range []string{`{"a":`, `[`, `{"a":[`} {
		for _, depth := range effort.Few(1, []int{90, 20_000}) {
			blob := []byte(strings.Repeat(level, depth) + "?}")
			ctx := &countedContext{Context: t.Context(), left: mostQuestions}
			Diagnose(ctx, blob, DiagnoseOptions{Options: Options{Kind: CPU}})
			if ctx.after > 0 {
				t.Errorf("%d times %s: the search asked its context more than %d times", depth, level, mostQuestions)
			}
		}
	}
}

// longValues are files with one value, or name, of n bytes that no kubelet writes.
func longValues(t *testing.T, n int) map[string][]byte {
	all := map[string][]byte{}
	for name, at := range map[string][3]string{
		"name":       {"cpu/1.29/static-3pods.json", `"app"`, strings.Repeat("A", n)},
		"pod":        {"cpu/1.29/static-3pods.json", "922acc1f", strings.Repeat("A", n)},
		"policy":     {"cpu/1.29/static-3pods.json", `"static"`, strings.Repeat("A", n)},
		"dual":       {"cpu/1.37/static-3pods.json", `"app"`, strings.Repeat("A", n)},
		"escapes":    {"cpu/1.29/static-3pods.json", `"app"`, strings.Repeat("\\u0041", n/6)},
		"resource":   {"memory/1.29/static-2numa-hugepages.json", `"hugepages-1Gi"`, strings.Repeat("A", n)},
		"set":        {"cpu/1.29/static-3pods.json", `"2-3"`, strings.Repeat("2,", n/2) + "2"},
		"device":     {"device/1.29/2resources-numa.json", `"ContainerName":"`, `"ContainerName":"` + strings.Repeat("A", n)},
		"in a claim": {"dra/1.35/2claims.json", "ClaimName", "ClaimName" + strings.Repeat("A", n)},
		"of a CRC":   {"dra/1.35/2claims.json", `\"gpu.example.com\"`, strings.Repeat("A", n)},
	} {
		old, text := at[1], at[2]
		switch {
		case strings.HasPrefix(old, `\"`):
			text = `\"` + text + `\"`
		case strings.HasSuffix(old, `"`) && strings.HasPrefix(old, `"`) && !strings.Contains(old, ":"):
			text = `"` + text + `"`
		}
		blob := goldenByFile(t, at[0]).read(t)
		edited := bytes.Replace(blob, []byte(old), []byte(text), 1)
		if bytes.Equal(blob, edited) {
			t.Fatalf("%s: %q is not in %s", name, old, at[0])
		}
		all[name] = edited
	}
	return all
}

// A long value does not hold up the end: wherever the context ends, it is asked
// but a few times more.
func TestDiagnoseLongValues(t *testing.T) {
	n := effort.Times(30_000)
	for name, blob := range longValues(t, n) {
		for _, left := range []int{600, 30_000} {
			ctx := &countedContext{Context: context.Background(), left: left}
			list := Diagnose(ctx, blob, DiagnoseOptions{})
			if ctx.after > 200 {
				t.Errorf("%s of %d bytes: asked %d times after the end", name, n, ctx.after)
			}
			for _, e := range list {
				if ctx.after > 0 && e.Confidence == Certain && e.Kind != KindTruncated {
					t.Errorf("%s of %d bytes: stopped, and certain: %+v", name, n, e)
				}
			}
		}
	}
}

// What was found before a search was stopped may not be all there is.
func TestStoppedIsNotCertain(t *testing.T) {
	blob := bytes.Replace(goldenByFile(t, "cpu/1.29/static-3pods.json").read(t), []byte(`"app":"2-3"`), []byte(`"app":"2-4"`), 1)
	for left := range 1 << 20 {
		ctx := &countedContext{Context: context.Background(), left: left}
		list := Diagnose(ctx, blob, DiagnoseOptions{})
		e := list[0]
		switch {
		case ctx.after == 0 && left > 0:
			if e.Confidence != Certain || len(e.Evidence) > 0 {
				t.Errorf("not stopped: %+v", e)
			}
			return
		case ctx.after > 0 && e.Confidence == Certain:
			t.Errorf("stopped, and certain: %+v", e)
		case e.Kind == KindValue && e.Old == "2-3" && !strings.Contains(strings.Join(e.Evidence, ""), "stopped early"):
			t.Errorf("stopped, and not said: %+v", e)
		}
	}
	t.Error("never ends")
}
