// Package report prints the command's answers. It prints sentences and tables for people, and JSON,
// TSV, Prometheus metrics or a line for node-problem-detector. The answer for a node comes from package assess.
//
// It opens no file, and reads no environment and no clock: the same values and options
// give the same bytes. Package assess decides the outcome for a node.
//
// What is promised:
//
//   - Names and values from a file are untrusted: package page cleans them, and JSON
//     escapes them.
//   - Text for people and JSON truncate no path, command or error. Metric labels and TSV
//     have size limits, and node-problem-detector gets a one-line summary.
//   - Values that may be secret are masked, unless Options.ShowSecrets is set.
//   - Field names of JSON, metric names and labels do not change meaning.
//
// The wording of text may change. Scripts should read JSON.
package report
