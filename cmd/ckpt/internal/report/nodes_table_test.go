package report

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/assess"
)

func TestTableOfNodesFits(t *testing.T) {
	const (
		command  = "kubectl drain node-2 --ignore-daemonsets --delete-emptydir-data"
		longPath = "/home/operator/tickets/2031/evidence/second-attempt.tar.gz/twin"
	)
	longProblem := strings.TrimSpace(strings.Repeat("the machine has changed ", 15))
	shortened := regexp.MustCompile(`  the machine has changed( the| machine| has| changed)* … +see below`)
	for _, terminal := range []int{0, 80, 100} {
		var out strings.Builder
		nodes := NewNodes(&out, Text, Options{Width: terminal})
		add := func(name, path, problem string, fix ...string) {
			told := releaseAnswer{Outcome: assess.Bad, Stops: true, Release: "1.36", Problems: []string{problem}, Fix: fix}
			if err := nodes.Add(NodeAnswer{Name: name, Told: []releaseAnswer{told}, main: told}, path); err != nil {
				t.Fatal(err)
			}
		}
		add("node-1", "node-1", "cpu_manager_state is corrupt", "sudo ckpt fix")
		add("node-2", "node-2", longProblem, command, "sudo ckpt fix")
		add("node-3", "node-3", longProblem, command, "sudo ckpt fix")
		add("twin", longPath, "cpu_manager_state is empty", "sudo ckpt fix")
		add("twin", "twin", "cpu_manager_state is empty", "sudo ckpt fix")
		if err := nodes.Close(nil); err != nil {
			t.Fatal(err)
		}
		table, details, _ := strings.Cut(out.String(), "\n\n")
		width := terminal
		if terminal == 0 {
			width = widthWithoutTerminal
		}
		for line := range strings.SplitSeq(table, "\n") {
			if printedWidth(line) > width {
				t.Errorf("terminal of %d columns: the line is too long: %s", terminal, line)
			}
		}
		if len(shortened.FindAllString(table, -1)) != 2 {
			t.Errorf("terminal of %d columns: want the first words of each long problem:\n%s", terminal, table)
		}
		for _, want := range []string{"node-2, node-3:\n", " " + command + "\n", " " + longPath + "\n"} {
			if strings.Count(details, want) != 1 {
				t.Errorf("terminal of %d columns: want %q once below the table:\n%s", terminal, want, &out)
			}
		}
		if !strings.Contains(strings.Join(strings.Fields(details), " "), longProblem) || strings.Contains(details, "node-1") {
			t.Errorf("terminal of %d columns: want the long problem below the table, and no short one:\n%s", terminal, &out)
		}
	}
}

func TestTableOfNodesShowsNoFixWithoutItsImpact(t *testing.T) {
	var out strings.Builder
	nodes := NewNodes(&out, Text, Options{})
	told := releaseAnswer{Outcome: assess.Bad, Stops: true, Release: "1.36", Problems: []string{"CPUs 4-7 are gone"},
		Fix: []string{"sudo ckpt fix"}, impact: []string{"3 pods may be rejected"}}
	if err := nodes.Add(NodeAnswer{Name: "node-1", Told: []releaseAnswer{told}, main: told}, "node-1"); err != nil {
		t.Fatal(err)
	}
	if err := nodes.Close(nil); err != nil {
		t.Fatal(err)
	}
	table, details, _ := strings.Cut(out.String(), "\n\n")
	if strings.Contains(table, "ckpt fix") || !strings.Contains(details, "impact   3 pods may be rejected\n  fix      sudo ckpt fix\n") {
		t.Errorf("want the fix only below the table, after its impact:\n%s", &out)
	}
}

func TestTableOfNodesSumsUpALongFix(t *testing.T) {
	edit, repair, drain := assess.Action{Kind: assess.SetConfig}, assess.Action{Kind: assess.RunFix}, assess.Action{Kind: assess.Drain}
	drainInstead := assess.Action{Kind: assess.Drain, Instead: true}
	for want, fix := range map[string]struct {
		actions []assess.Action
		impact  []string
	}{
		"drain the node (see below)":      {actions: []assess.Action{drain, edit, repair}},
		"edit settings (see below)":       {actions: []assess.Action{edit, repair, drainInstead}},
		"repair files (risky, see below)": {actions: []assess.Action{repair}, impact: []string{"3 pods may be rejected"}},
		"see below":                       {actions: []assess.Action{{Kind: assess.Manual}}},
	} {
		var out strings.Builder
		nodes := NewNodes(&out, Text, Options{})
		var answer assess.Answer
		answer.Outcome, answer.Stops, answer.Clauses = assess.Bad, true, []string{"CPUs 4-7 are gone"}
		answer.Actions, answer.Costs, answer.Fix = fix.actions, fix.impact, []string{"one step", "another step"}
		if err := nodes.Add(NodeAnswer{Name: "node-1", Told: []releaseAnswer{toldOf(&answer)}, main: toldOf(&answer)}, "node-1"); err != nil {
			t.Fatal(err)
		}
		if err := nodes.Close(nil); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), "are gone  "+want+"\n") {
			t.Errorf("want %q in the column FIX:\n%s", want, &out)
		}
	}
}
