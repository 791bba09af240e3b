package shell

import (
	"strings"
	"testing"
)

func run(script string) *Shell {
	files := map[string]string{"/env": "F='--f 1'\n", "/self": ". /self\n. /self"}
	s := New(map[string]Word{"E": {Text: "e  f"}}, []Word{{Text: "a b"}, {Text: "c"}}, func(path string) (string, bool) {
		text, ok := files[path]
		return text, ok
	})
	s.Run(script, "script")
	return s
}

// The table has the last command. "?" is unknown, and "maybe" is conditional.
func TestRun(t *testing.T) {
	for script, want := range map[string]string{
		"#!/bin/sh\nset -euo pipefail\nexec k \"$@\" # c": "k|a b|c",
		`k $@ "$1" $3`:                      "k|a|b|c|a b",
		`k $E "$E" '$E' \$E x${E}y "" $N`:   "k|e|f|e  f|$E|$E|xe|fy|",
		"k a\\\nb \\\n c >>/log 2>&1":       "k|ab|c",
		`A=$E; A+=" g"; export B=$A; k $B`:  "k|e|f|g",
		`k ${N:-1} "${E:-1}"`:               "k|1|e  f",
		". /env && k $F":                    "maybe k|--f|1",
		"f() {\n g\n}\nk":                   "k",
		"if t; then k; fi":                  "maybe k",
		"t ||\n k":                          "maybe k",
		"t || exit 0\nk":                    "maybe k",
		"if t; then A=1; fi; k $A":          "k|?",
		`: "${A=-n 1}" ${B:=2}; k $A $B $E`: "k|?|?|e|f",
		`: ${A:=${B:=2}}; k $E`:             "maybe k|?|?",
		"A=1 t; k $A":                       "k|?",
		"A=1 t B=2; k $A":                   "k|?",
		"A=1 B=2; k $A $B":                  "k|1|2",
		"k $(cat /x) `y` ${E%f}":            "k|?|?|?",
		". /absent; k $F":                   "maybe k|?|?",
		`shift; k "$@"`:                     "maybe k|?|?",
		`set -- x; k "$@"`:                  "maybe k|?|?",
		`export $(cat /x); k $A`:            "maybe k|?|?",
		"cat <<E\nit's\nE\nk $E":            "k|e|f",
		"k <<-'A' <<B\n\tx\n\tA\ny\nB":      "k",
		"for E in 1; do t; done; k $E $1":   "k|?|a|b",
		`k "$(a "$(b)")" c`:                 "k|?|c",
		"T=$(mktemp); cd /; k $T $E":        "maybe k|/tmp/tmp.?|?|?",
		"T=1; t && T=`mktemp`; k $T":        "k|?",
		"f() { k $N $E; }":                  "maybe k|?|?",
		`f() { k "$@" $1; }`:                "maybe k|?|?",
		"f() { A=1; }; A=2; f; k $A":        "k|?",
		"f() { { t; }; k $E; }":             "maybe k|?",
		"f() { g() { t; }; k $E; }":         "maybe k|?",
		"f() { t; }; { k $E $N; }":          "maybe k|e|f",
		"trap t 0; { k $E; }":               "maybe k|e|f",
		"T=`mktemp`; trap 'k $T' 0":         "maybe k|/tmp/tmp.?",
		"A=1 B=$A; k $A $B":                 "k|1|?",
		"A=1; A=$A$A; k $A":                 "k|11",
		`trap 'k $N' EXIT`:                  "maybe k|?",
		`trap 'exit 1' INT; k`:              "k",
		"cat <<$E\nk":                       "maybe k|?",
		"A=(1 2); k $A":                     "maybe k|?|?",
		". /self; k":                        "",
	} {
		got := ""
		for _, c := range run(script).Commands {
			var words []string
			for _, w := range c.Argv {
				words = append(words, strings.NewReplacer(Doubt, "?", Unknown, "?").Replace(w.Text))
			}
			if got = strings.Join(words, "|"); c.Conditional {
				got = "maybe " + got
			}
		}
		if got != want {
			t.Errorf("%q runs %q, want %q", script, got, want)
		}
	}
}

func FuzzRun(f *testing.F) {
	f.Add("if a; then . /env; fi\nexec \"$@\" ${E:-x} $(y) 2>&1")
	f.Add("f() { local T=$(mktemp); }\ntrap 'rm $T' 0\nfor i in 1; do cat <<E; done\nE")
	f.Add(strings.Repeat("E=$E$E;", 60) + "k $E")
	f.Fuzz(func(t *testing.T, script string) {
		size := 0
		for _, c := range run(script).Commands {
			if len(c.Argv) == 0 {
				t.Fatal("a command is empty")
			}
			for _, w := range c.Argv {
				size += len(w.Text)
			}
		}
		if size > 2<<20 {
			t.Errorf("the commands have %d bytes", size)
		}
	})
}
