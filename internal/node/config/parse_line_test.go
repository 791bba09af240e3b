package config

import (
	"slices"
	"strings"
	"testing"
	"unicode"
)

const twoFlags = "--max-pods=5 --config /c"

// readForms has the forms in which people give each plain line.
var readForms = map[string][]string{
	"": {" \n", "''", "null", "null\n", "[]", "[\n]", "{}", "ARGS=", `ARGS=""`, "ARGS=' '\r\n", "kubelet", "/opt/bin/kubelet",
		`["kubelet"]`, "ExecStart=/usr/bin/kubelet", `Environment="ARGS="`, `"ARGS="`},
	twoFlags: {
		"--max-pods=5\n--config\t/c\r\n", "kubelet \\\n  " + twoFlags,
		"start-kubelet.sh " + twoFlags, "./k3s " + twoFlags, "${SNAP}/kubelet " + twoFlags, "'/my tools/kubelet' " + twoFlags,
		`C:\k\kubelet.exe ` + twoFlags, "ExecStart=/usr/bin/kubelet " + twoFlags, "ExecStart=-/opt/wrapper " + twoFlags,
		"command=/opt/kubelet " + twoFlags, "ExecStart=${BIN} " + twoFlags, "\ufeffARGS=" + twoFlags,
		`["--max-pods=5","--config","/c"]`, "[\n  \"kubelet\",\n  \"--max-pods\\u003d5\",\n  \"--config\",\n  \"/c\"\n]\n",
		"ARGS=" + twoFlags, "ARGS= " + twoFlags, `ARGS="` + twoFlags + `"`, "\nexport args=' " + twoFlags + "'\r\n",
		"ARGS=\"\\\n  --max-pods=5 \\\n  --config /c\"", `ARGS="--max-pods=5 " --config /c`,
	},
	"'--config=/a b' -v 2":                         {`ARGS=--config="/a b" -v 2`, `ARGS="--config=\"/a b\" -v 2"`, `["--config=/a b","-v","2"]`},
	"--node-labels ENV=a --fail-swap-on false":     {"ARGS=--node-labels ENV=a --fail-swap-on false"},
	`["--x=\u2028"]`:                               {"--x=\u2028"},
	"kubelet stray":                                {"wrapper stray"},
	`["--kube-reserved=cpu=1,\n\tpid=9"]`:          {"--kube-reserved='cpu=1,\n\tpid=9'"},
	"'--node-labels=a--config=b, c=d,'":            nil,
	"--provider-id=x://a--v=1":                     nil,
	"--register-with-taints a--config=b:NoExecute": nil,
	"--hostname-override=a--config --x=a,--own":    nil,
}

// refusedForms has the values that are refused with each cause.
var refusedForms = map[string][]string{
	"lacks its dashes":      {"max-pods=5", "max_pods: 5", "config=", `["max-pods=5"]`},
	"names a file":          {"/etc/default/kubelet", "/etc/sysconfig/kubelet --v=2", "config.yaml --v=2", "/var/snap/k8s/common/args/kubelet --v=2"},
	"names a variable":      {"$ARGS", "${ARGS} --v=2", "KUBELET_ARGS --v=2"},
	"a semicolon":           {`A="--v=2";`},
	"a single word":         {"static", "/var/lib/kubelet", `["flags"]`},
	"neither a flag":        {"- --v=2", "–config /c", `{"max-pods":"5"}`, "<no value>", "812 kubelet --v=2"},
	"an assignment":         {"cpuManagerPolicy=static --v=2", "ARGS=$OTHER", "ROOT_DIR=/data/kubelet --v=2", "–root-dir=/data/kubelet --v=2"},
	"flags inside it":       {"/usr/bin/kubelet--max-pods=5--cert-dir=/bin/kubelet", "kubelet,--fail-swap-on --v=2", `Environment="ARGS=--max-pods=5"`},
	"not a JSON list":       {"[--max-pods=5]", `["--max-pods",5]`, `["--v=2",null]`, `["--v=2"] --max-pods=5`, `["--v=2"`},
	"starts with a comment": {"#ARGS=--v=2", "# don't edit\nARGS=--v=2"},
	"another variable":      {"A=\nstatic --v=2", "A=--v=2\nB=--max-pods=5", "A=\nB='--v=2'", "a=-v=2\nb='--max-pods 5'", `A="--v=2" # --max-pods=5`},
	"split this variable differently": {`A="--max-pods=5" --config /c`, `A='--v=2' '--max-pods=5'`, `A="--node-labels="a=b" --max-pods=5"`,
		"A=--v=2\n--max-pods=5", `A=--config=/a\ b`},
	"quote is not closed": {`A="--v=2`, `A="--config='/c"`},
	"--max-pods is inside": {"--x=a,--max-pods=5", "'--x=a --max-pods 5'", "--x=a\u00a0--max-pods=5", "--x=a\u200b--max-pods 5",
		"--x a,--own,--max-pods=5", `["--x=a\n--max-pods=5"]`, "ARGS=--x=a,--max-pods=5", "--x=a--max-pods=5", `--x=a\x0a--max-pods=5`,
		"--node-labels=a=b--max-pods=5", "--node-labels=a=b,--max-pods=5", "--v=2 ARGS=--max-pods=5", "sh -c 'kubelet --max-pods=5'"},
	"--max_pods is inside": {"--x=a,--max_pods=5"},
	"-v is inside":         {"--x=a,-v=2"},
}

func TestFlagsAreReadWhole(t *testing.T) {
	for want, forms := range readForms {
		for _, form := range append(forms, want) {
			if line, err := ParseLine(form); err != nil || line.String() != want {
				t.Errorf("%q is read as %q (%v), want %q", form, line, err, want)
			}
		}
	}
}

func TestUnreadableFlagsAreRefused(t *testing.T) {
	for cause, forms := range refusedForms {
		for _, form := range forms {
			if line, err := ParseLine(form); err == nil || !strings.Contains(err.Error(), cause) {
				t.Errorf("%q is read as %q (%v), want an error with %q", form, line, err, cause)
			}
		}
	}
}

func TestPrintedLineIsReadBack(t *testing.T) {
	needQuotes := []string{"--config=/a b", `--c="it's"`, `--d=\`, "--e=$(f);`g`"}
	for _, args := range [][]string{nil, {"stray", "-v"}, {"-"}, {"--config", ""}, needQuotes, append(needQuotes, "--h=\n"), {"--h=\r\n"}} {
		requireReadBack(t, NewLine(args))
	}
}

func requireReadBack(t *testing.T, line Line) {
	t.Helper()
	printed := line.String()
	if again, err := ParseLine(printed); err != nil || !slices.Equal(again.words, line.words) {
		t.Errorf("%q is read as %q (%v), want %q", printed, again.words, err, line.words)
	}
	if strings.ContainsAny(printed, "\t\r\n") {
		t.Errorf("%q cannot be printed on one line", printed)
	}
}

// FuzzParseLine checks that an accepted value has lost no flag, and can be printed and read again.
func FuzzParseLine(f *testing.F) {
	for _, table := range []map[string][]string{readForms, refusedForms} {
		for _, forms := range table {
			for _, form := range forms {
				f.Add(form)
			}
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		line, err := ParseLine(text)
		if err != nil {
			if strings.ContainsFunc(err.Error(), unicode.IsControl) {
				t.Errorf("the error quotes the value: %q", err)
			}
			return
		}
		const flag = "--max-pods="
		if strings.Count(line.String(), flag) < strings.Count(text, flag) {
			t.Errorf("%q is read as %q, which lacks a flag", text, line)
		}
		if len(line.String()) <= maxLine {
			requireReadBack(t, line)
		}
	})
}
