package main

import (
	"os"
	"slices"
	"strings"
)

// table is one of ckpt's, with a row for each name. The second word of a row is its class, which a person chooses.
type table struct {
	what, file string
	facts      func(*code) map[string]string
	// changed and added are what a row gets for the new release and what the name is there,
	// and gone for the old release and the new one.
	changed, added, gone func(a, b string) string
}

var tables = []table{
	{"gate", "feature_gates.txt", (*code).gates,
		func(new, is string) string { return new + "=" + is },
		func(new, is string) string { return new + "=" + is },
		func(_, new string) string { return new + "=gone" }},
	{"flag", "flags.txt", (*code).flags, nil, newRow, lastIn},
	{"field", "fields.txt", (*code).fields, nil, newRow, lastIn},
	{"rejection", "rejections.txt", (*code).rejections, nil, newRow, lastIn},
}

func newRow(new, is string) string { return strings.TrimSpace(is + " " + new + "-") }
func lastIn(old, _ string) string  { return "-" + old }

// changes are the words that rows get, by name.
func (t *table) changes(was, is map[string]string, old, new string) map[string]string {
	changes := map[string]string{}
	for name, state := range is {
		before, known := was[name]
		switch {
		case !known:
			changes[name] = t.added(new, state)
		case before != state && t.changed != nil:
			changes[name] = t.changed(new, state)
		}
	}
	for name := range was {
		if _, still := is[name]; !still {
			changes[name] = t.gone(old, new)
		}
	}
	return changes
}

// rows reads the table: what stands above it, and its rows.
func (t *table) rows() (head string, rows []string, err error) {
	text, err := os.ReadFile(tableDir + t.file)
	head, body, _ := strings.Cut(string(text), "\n\n")
	return head, strings.Split(strings.TrimSpace(body), "\n"), err
}

const tableDir = "../internal/node/config/"

// unclassified is the class of a new row. The tests of the tables fail until a person has replaced it.
const unclassified = "?"

// write adds the changes to the table.
func (t *table) write(changes map[string]string, release string) error {
	head, rows, err := t.rows()
	if err != nil {
		return err
	}
	rows = withChanges(rows, changes, release)
	return os.WriteFile(tableDir+t.file, []byte(head+"\n\n"+strings.Join(rows, "\n")+"\n"), 0o644)
}

// withChanges returns the rows, sorted, with the changes of a release in place of what was announced of it.
func withChanges(rows []string, changes map[string]string, release string) []string {
	for i := range rows {
		rows[i], _, _ = strings.Cut(rows[i], " "+release+"=")
	}
	for name, words := range changes {
		i := slices.IndexFunc(rows, func(row string) bool { return strings.HasPrefix(row+" ", name+" ") })
		switch {
		case i < 0 && !strings.HasSuffix(words, "gone"):
			rows = append(rows, name+" "+unclassified+" "+words)
		case i < 0 || strings.HasSuffix(rows[i], words): // or it is there from a run before
		case strings.HasSuffix(rows[i], "-"): // from a release on, and now to one
			rows[i] += strings.TrimPrefix(words, "-")
		default:
			rows[i] += " " + words
		}
	}
	slices.SortFunc(rows, func(a, b string) int {
		a, _, _ = strings.Cut(a, " ")
		b, _, _ = strings.Cut(b, " ")
		return strings.Compare(a, b)
	})
	return rows
}
