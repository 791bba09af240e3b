// Package report turns answers into text: sentences and tables for people, JSON, a line
// for node-problem-detector, Prometheus metrics. What it says of a node is a view of the
// result of package assess.
//
// It is the last layer before the output and knows nothing but plain data: it opens
// no file, reads no environment and no clock, and decides no exit code. The same
// values and options give the same bytes.
//
// What is promised:
//
//   - Names and values from a file are untrusted: package page cleans them, and JSON
//     escapes them.
//   - Nothing that people copy or search for is cut.
//   - Values that look like secrets are hidden in JSON unless asked for, and text has none.
//   - Field names of JSON, metric names and labels do not change meaning.
//
// Prose is not a contract: scripts read JSON.
package report
