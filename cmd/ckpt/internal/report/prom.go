package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// promPrinter writes metrics for node_exporter's textfile collector: no timestamps, no
// duplicate series, and no pod names in labels. A missing file has no
// ckpt_file_valid, so that a node without the feature does not alert.
type promPrinter struct {
	w                               io.Writer
	valid, info, findings, accepted *metricFamily   // the samples of a family must be contiguous
	versions                        *metricFamily   // nil unless a checkpoint.State wrote a file
	seen                            map[string]bool // the names of the files so far, escaped as labels
}

func newPromPrinter(w io.Writer) *promPrinter {
	return &promPrinter{w: w, seen: make(map[string]bool),
		valid:    newGaugeFamily("ckpt_file_valid", "1 if the file has no error; 0 if it has an error or cannot be read."),
		info:     newGaugeFamily("ckpt_file_info", "The kind, format, state and policy of the file; always 1."),
		findings: newGaugeFamily("ckpt_file_findings", "Findings in the file by severity."),
		accepted: newGaugeFamily("ckpt_file_accepted", "Whether the kubelet of a release accepts the file, with feature gates set as named."),
	}
}

// addFile adds the file's samples to the metrics that close writes. A file name that was seen before is skipped.
func (m *promPrinter) addFile(f File) error {
	// Names are compared as labels, because escapeLabel shortens long names. Two files with one label would give duplicate series.
	name := escapeLabel(f.Name)
	if m.seen[name] {
		return nil
	}
	m.seen[name] = true
	v := f.Verdict
	outcome := f.Outcome(false /* strict */)
	isUnusable := f.OnNode == nil && (f.isUnreadable() || f.hasErrors())
	isDecided := outcome != assess.Unknown || isUnusable
	if v.State != kubelet.StateMissing && isDecided { // otherwise the file is neither valid nor invalid
		m.valid.addBool(outcome == assess.Good && !isUnusable, "file", f.Name)
	}
	m.info.addInt(1, "file", f.Name, "kind", string(cmp.Or(v.Kind, kubelet.Unknown)),
		"format", v.Format, "state", string(v.State), "policy", v.Policy)
	for _, s := range severities {
		m.findings.addInt(countBySeverity(f.allFindings(), s), "file", f.Name, "severity", string(s))
	}
	if f.StateFile != nil {
		m.addVersions(f)
	}
	m.addAccepted(f)
	return nil
}

// addAccepted adds a sample for each release and set of feature gates, which says whether that kubelet accepts f. Only
// the first answer for each counts, because Prometheus rejects two samples with the same labels.
func (m *promPrinter) addAccepted(f File) {
	type reader struct{ release, gates string }
	seen := map[reader]bool{}
	for _, answer := range f.Verdict.Kubelets {
		r := reader{release: answer.Release, gates: config.GateList(answer.Gates)}
		if !seen[r] {
			seen[r] = true
			m.accepted.addBool(answer.Verdict != kubelet.Refused, "file", f.Name, "release", r.release, "gates", r.gates)
		}
	}
}

// addVersions adds metrics for f, a file of the library type checkpoint.State, which stores its value in several
// versions. Each version name gets one sample, which says whether the checksum of that version matches.
func (m *promPrinter) addVersions(f File) {
	if m.versions == nil {
		m.versions = newGaugeFamily("ckpt_file_version_valid", "Whether the checksum of a version in the file of a checkpoint.State matches.")
	}
	seen := map[string]bool{}
	for _, v := range f.StateFile.Versions {
		if !seen[v.Name] {
			seen[v.Name] = true
			m.versions.addBool(v.OK, "file", f.Name, "version", v.Name)
		}
	}
}

// close writes all collected metrics.
func (m *promPrinter) close() error {
	return writeFamilies(m.w, m.valid, m.info, m.findings, m.accepted, m.versions)
}

// writeFamilies writes one family after the other, and skips those that are nil.
func writeFamilies(w io.Writer, all ...*metricFamily) error {
	for _, f := range all {
		if f == nil {
			continue
		}
		if _, err := io.WriteString(w, f.out.String()); err != nil {
			return err
		}
	}
	return nil
}

// metricFamily is one family in the text exposition format.
type metricFamily struct {
	out  strings.Builder
	name string
}

func newGaugeFamily(name, help string) *metricFamily {
	m := &metricFamily{name: name}
	m.out.WriteString("# HELP " + name + " " + help + "\n# TYPE " + name + " gauge\n")
	return m
}

// addBool appends a sample of 1 or 0. Labels are names and values in turn.
func (m *metricFamily) addBool(yes bool, labels ...string) {
	n := 0
	if yes {
		n = 1
	}
	m.addInt(n, labels...)
}

// addInt appends a sample with the value n. Labels are names and values in turn.
func (m *metricFamily) addInt(n int, labels ...string) {
	var pairs []string
	for label := range slices.Chunk(labels, 2) {
		pairs = append(pairs, label[0]+`="`+escapeLabel(label[1])+`"`)
	}
	series := m.name
	if pairs != nil {
		series += "{" + strings.Join(pairs, ",") + "}"
	}
	fmt.Fprintln(&m.out, series, n)
}

// escapeLabel makes s safe as the value of a label. Sanitize removes line feeds, so that only
// backslashes and quotes are left to escape.
func escapeLabel(s string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(termtext.Truncate(termtext.Sanitize(s), maxLabel))
}

// maxLabel is the length at which the value of a label is truncated.
const maxLabel = 256
