package report

// Format is a way to write the verdicts of ckpt verify.
type Format string

const (
	Text  Format = "text"  // for people
	JSON  Format = "json"  // one array
	JSONL Format = "jsonl" // one object a line
	NPD   Format = "npd"   // one line for node-problem-detector
	Prom  Format = "prom"  // for the textfile collector of Prometheus' node_exporter
	TSV   Format = "tsv"   // short lines for shell scripts, such as the kubectl plugin
)

// Formats returns all formats, in the order in which help lists them.
func Formats() []Format { return []Format{Text, JSON, JSONL, NPD, Prom, TSV} }
