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
	// A healthy change is an everyday one that was made as asked, and at most restarted pods.
	healthyChange             bool
	quietAlone, quietWithPods bool
}

// add judges a trial and prints its line.
func (t *tally) add(w io.Writer, r *recording, said answers) {
	j := judged{question: r.Question}
	j.alone, j.withPods = r.verdicts(said)
	if r.Unsettled == "" {
		j.breach = breachOfLaw(said.alone, said.withPods)
	}
	wentAhead := r.Unsettled == "" && r.Steps == nil && r.Outcome.Started
	j.healthyChange = r.Question.isEverydayChange() && wentAhead && r.Outcome.onlyRestarts()
	restarted := r.Outcome.restarted()
	j.quietAlone, j.quietWithPods = said.alone.isQuiet(restarted), said.withPods.isQuiet(restarted)
	*t = append(*t, j)
	fmt.Fprintf(w, "%-15s  %s  %s\n", j.alone.class, r.Name, r.Question)
	if j.alone.why != "" {
		fmt.Fprintf(w, "    %s\n", j.alone.why)
	}
	if r.RestartedPlugin {
		fmt.Fprintln(w, "    first advice: restart the device plugin")
	}
	if r.Steps != nil {
		fmt.Fprintf(w, "    advice: %s\n", describe(r.Steps))
	}
	if j.healthyChange && !j.quietAlone {
		fmt.Fprintf(w, "    a healthy change, but: %s\n", strings.Join(strings.Fields(said.alone.text), " "))
	}
	if j.withPods != j.alone {
		fmt.Fprintf(w, "    with --pods: %s %s\n", j.withPods.class, j.withPods.why)
	}
	if j.breach != "" {
		fmt.Fprintf(w, "    law broken: %s\n", j.breach)
	}
}

func (t tally) count(is func(judged) bool) (n int) {
	for _, j := range t {
		if is(j) {
			n++
		}
	}
	return n
}

// maxUnsettledPercent allows for the few trials that a busy machine spoils. They say nothing about ckpt.
const maxUnsettledPercent = 5

// print prints the tables. It fails if an answer was wrong, many trials did not settle, or most answers were of no use.
func (t tally) print(w io.Writer) error {
	t.printTable(w, "without --pods", func(j judged) class { return j.alone.class })
	t.printTable(w, "with --pods", func(j judged) class { return j.withPods.class })
	t.printQuiet(w)
	ofClass := func(c class) int { return t.count(func(j judged) bool { return j.withPods.class == c }) }
	tested := len(t) - ofClass(unsettled) - ofClass(otherPlan)
	wrong := t.count(func(j judged) bool { return j.alone.class.wrong() || j.withPods.class.wrong() })
	breaches := t.count(func(j judged) bool { return j.breach != "" })
	fmt.Fprintf(w, "%d trials judged, %d with a wrong answer; %d break the law of --pods; %d more did not settle\n",
		tested, wrong, breaches, ofClass(unsettled))
	switch {
	case wrong > 0, breaches > 0:
		return errors.New("not all answers were true")
	case ofClass(unsettled)*100 > len(t)*maxUnsettledPercent:
		return fmt.Errorf("more than %d %% of the trials did not settle", maxUnsettledPercent)
	case ofClass(right)*3 <= tested:
		return errors.New("even with --pods, at most a third of the answers were certain and right")
	}
	return nil
}

// printQuiet prints how many healthy changes got a quiet answer.
func (t tally) printQuiet(w io.Writer) {
	healthy := t.count(func(j judged) bool { return j.healthyChange })
	alone := t.count(func(j judged) bool { return j.healthyChange && j.quietAlone })
	withPods := t.count(func(j judged) bool { return j.healthyChange && j.quietWithPods })
	percent := func(quiet int) int { return 100 * quiet / max(healthy, 1) }
	fmt.Fprintf(w, "\nof %d healthy changes, %d (%d %%) get a quiet answer without --pods, and %d (%d %%) with it\n",
		healthy, alone, percent(alone), withPods, percent(withPods))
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
}
