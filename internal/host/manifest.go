package host

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

const (
	// manifestFile marks the root of a collected node.
	manifestFile = "/ckpt-collect.json"
	// collectFormat must change when a field changes its meaning. A new field is refused by
	// older readers as it is.
	collectFormat = 1
	// maxManifestValues bounds memory: an empty object of three bytes decodes into hundreds.
	maxManifestValues = 400_000
	// maxManifestCPUs does so for cpusets, where a range of six bytes stands for thousands.
	maxManifestCPUs = 4_000_000
)

type manifest struct {
	Format int         `json:"format"`
	Masked []string    `json:"masked"`
	Facts  facts       `json:"facts"`
	Index  input.Index `json:"index"`
}

// facts are collected in place of their sources, which have secrets, are large, or are no files.
type facts struct {
	Launch    launchFacts                     `json:"launch"`
	Listening bool                            `json:"listening"`
	KernelSys bool                            `json:"kernelSys"`
	Booted    time.Time                       `json:"booted"`
	Pods      running.Observation             `json:"pods"`
	Drivers   map[string]dradriver.Checkpoint `json:"drivers"`
	Accepted  map[string][]preflight.Holder   `json:"accepted"`
}

// fact returns what read finds out, and keeps that in one of r.facts. The files that read uses
// are not collected, and for a collected node it is not called.
func fact[T any](r *reader, kept *T, read func() T) T {
	if !r.Collected {
		tap := r.files.Tap
		r.files.Tap = nil
		*kept = read()
		r.files.Tap = tap
	}
	return *kept
}

// launchFacts is a launch.Result that has a form in JSON.
type launchFacts struct{ launch.Result }

type launchJSON struct {
	launch.Result
	Gaps []gapJSON
}

type gapJSON struct {
	Part               gap.Part
	Path, Reason, Next string
}

func (l launchFacts) MarshalJSON() ([]byte, error) {
	stored := launchJSON{Result: l.Result}
	for _, g := range l.Gaps {
		stored.Gaps = append(stored.Gaps, gapJSON{g.Part, g.Path, g.Err.Error(), g.Next})
	}
	return json.Marshal(stored)
}

func (l *launchFacts) UnmarshalJSON(text []byte) error {
	var stored launchJSON
	err := strictDecoder(text).Decode(&stored)
	l.Result = stored.Result
	for _, g := range stored.Gaps {
		l.Gaps = append(l.Gaps, gap.Gap{Part: g.Part, Path: g.Path, Err: errors.New(g.Reason), Next: g.Next})
	}
	return err
}

// strictDecoder refuses unknown fields: a fact that is ignored could change the answer.
func strictDecoder(text []byte) *json.Decoder {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d
}

// readManifest has r replay a collected node, if it is one.
func (r *reader) readManifest() error {
	if r.Root == "" || !exists(r.files, manifestFile) || isDir(r.files, "/proc/1") { // never in place of a running system
		return nil
	}
	c, err := r.files.ReadFile(manifestFile, nil)
	if err != nil {
		return err
	}
	m, err := parseManifest(c.Bytes)
	if err != nil {
		return fmt.Errorf("%s %w", manifestFile[1:], err)
	}
	r.Collected, r.facts, r.files.Tap, r.files.Halfway = true, m.Facts, &m.Index, nil
	for _, name := range m.Masked {
		r.note("ckpt collect has masked possible secrets in %s", name)
	}
	return nil
}

func parseManifest(text []byte) (m manifest, err error) {
	var head struct{ Format int }
	switch err := json.Unmarshal(text, &head); {
	case err != nil:
		return m, fmt.Errorf("is damaged: %w", err)
	case head.Format != collectFormat:
		return m, fmt.Errorf("has format %d, and this ckpt reads format %d: use the ckpt that collected it, or a newer one", head.Format, collectFormat)
	case bytes.Count(text, []byte(",")) > maxManifestValues:
		return m, fmt.Errorf("is too large: the limit is %d values", maxManifestValues)
	case cpusIn(text) > maxManifestCPUs:
		return m, fmt.Errorf("is too large: the limit is %d CPUs in all cpusets together", maxManifestCPUs)
	}
	if err := strictDecoder(text).Decode(&m); err != nil {
		return m, fmt.Errorf("is damaged, or needs a newer ckpt: %w", err)
	}
	return m, nil
}

// cpusIn adds up the sizes of all strings in a document that are cpusets, until that is too much.
func cpusIn(doc []byte) (cpus int) {
	d := json.NewDecoder(bytes.NewReader(doc))
	d.UseNumber()
	for cpus <= maxManifestCPUs {
		token, err := d.Token()
		if err != nil {
			break
		}
		if text, ok := token.(string); ok {
			set, _ := running.ParseSet(text)
			cpus += set.Size()
		}
	}
	return cpus
}
