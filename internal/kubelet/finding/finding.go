// Package finding is the table of findings about files, kubelet starts and running
// containers: one row for each, with its code, severity, message and hint.
package finding

import (
	"fmt"
	"slices"
)

// Severity says how serious a finding is. Only Error makes a file bad.
type Severity string

// The severities.
const (
	Error   Severity = "error"
	Warning Severity = "warning"
	Info    Severity = "info"
)

// Rank returns a number for sorting. The most serious severity has rank 0.
func (s Severity) Rank() int {
	switch s {
	case Error:
		return 0
	case Warning:
		return 1
	}
	return 2
}

// Finding is one problem or remark about a file. Code is stable. Message and Hint are for people, and may be
// reworded.
type Finding struct {
	Code     string   `json:"code"`
	Severity Severity `json:"severity"`
	Path     string   `json:"path"` // where in the file, "entries.POD.CONTAINER"
	Message  string   `json:"message"`
	Hint     string   `json:"hint"`
}

// WorstFirst compares findings so that the most serious one sorts first.
func WorstFirst(a, b Finding) int { return a.Severity.Rank() - b.Severity.Rank() }

// Row is the template of a finding. Several rows can have the same code, if one finding needs different words in
// different cases. docs/findings.md explains each code.
type Row struct {
	Code     string
	Severity Severity
	Message  string // a format for fmt.Sprintf, which At fills in
	Hint     string
}

// At returns the finding for a path in the file. The arguments fill in the row's message.
func (r Row) At(path string, args ...any) Finding {
	return Finding{r.Code, r.Severity, path, fmt.Sprintf(r.Message, args...), r.Hint}
}

// Hinting returns the row with another hint.
func (r Row) Hinting(hint string) Row {
	r.Hint = hint
	return r
}

// As returns the row with another severity.
func (r Row) As(s Severity) Row {
	r.Severity = s
	return r
}

// First returns the first of the findings that has the code of one of the rows, or nil.
func First(findings []Finding, rows ...Row) *Finding {
	for i, f := range findings {
		if slices.ContainsFunc(rows, func(r Row) bool { return r.Code == f.Code }) {
			return &findings[i]
		}
	}
	return nil
}

// FirstOfSeverity returns the first of the findings that has this severity, or nil.
func FirstOfSeverity(findings []Finding, severity Severity) *Finding {
	for i, f := range findings {
		if f.Severity == severity {
			return &findings[i]
		}
	}
	return nil
}
