//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
)

// tally has the results of all trials.
type tally []judged

type judged struct {
	question        question
	alone, withPods verdict
	breach          string
}

// add judges a trial and prints its line.
func (t *tally) add(w io.Writer, r *recording, said answers) {
	j := judged{question: r.Question}
	j.alone, j.withPods = r.verdicts(said)
	if r.Unsettled == "" {
		j.breach = breachOfLaw(said.alone, said.withPods)
	}
	*t = append(*t, j)
	fmt.Fprintf(w, "%-15s  %s  %s\n", j.alone.class, r.Name, r.Question)
	if j.alone.why != "" {
		fmt.Fprintf(w, "    %s\n", j.alone.why)
	}
	if j.withPods != j.alone {
		fmt.Fprintf(w, "    with --pods: %s %s\n", j.withPods.class, j.withPods.why)
	}
	if j.breach != "" {
		fmt.Fprintf(w, "    law broken: %s\n", j.breach)
	}
}

func (q question) String() string {
	words := slices.Concat([]string{q.Release, string(q.Kind)}, q.flags(), q.Files)
	if q.Damage != "" {
		words = append(words, string(q.Damage))
	}
	if q.Plugin != "" {
		words = append(words, "(plugin "+string(q.Plugin)+")")
	}
	return strings.Join(words, " ")
}

// print prints the tables. It fails if an answer was wrong, or none was judged.
func (t tally) print(w io.Writer) error {
	t.printTable(w, "without --pods", func(j judged) class { return j.alone.class })
	t.printTable(w, "with --pods", func(j judged) class { return j.withPods.class })
	var tested, wrong, breaches int
	for _, j := range t {
		if j.alone.class != unsettled && j.alone.class != otherPlan {
			tested++
		}
		if j.alone.class.wrong() || j.withPods.class.wrong() {
			wrong++
		}
		if j.breach != "" {
			breaches++
		}
	}
	fmt.Fprintf(w, "\n%d trials judged, %d with a wrong answer; %d break the law of --pods\n", tested, wrong, breaches)
	if tested == 0 || wrong > 0 || breaches > 0 {
		return errors.New("not all went well")
	}
	return nil
}

func (t tally) printTable(w io.Writer, title string, classOf func(judged) class) {
	rows := map[string]map[class]int{}
	for _, j := range t {
		for _, row := range []string{j.question.Release, string(j.question.Kind), "total"} {
			if rows[row] == nil {
				rows[row] = map[class]int{}
			}
			rows[row][classOf(j)]++
		}
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "\n", title)
	for _, c := range classes {
		fmt.Fprint(table, "\t", c)
	}
	// Releases sort before kinds, and the total is put last.
	order := func(row string) string { return strings.Replace(row, "total", "~", 1) }
	for _, row := range slices.SortedFunc(maps.Keys(rows), func(a, b string) int { return cmp.Compare(order(a), order(b)) }) {
		fmt.Fprint(table, "\n", row)
		for _, c := range classes {
			fmt.Fprint(table, "\t", rows[row][c])
		}
	}
	fmt.Fprintln(table)
	table.Flush()
	restarts := rows[string(restartTrial)]
	settled := -restarts[unsettled]
	for _, count := range restarts {
		settled += count
	}
	if settled > 0 {
		percent := 100 * float64(restarts[uncertain]) / float64(settled)
		fmt.Fprintf(w, "may/unknown among plain restarts: %d of %d (%.1f %%)\n", restarts[uncertain], settled, percent)
	}
}
