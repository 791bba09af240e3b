package kubelet

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func wrapLines(s string, width int, lineBreak string) string {
	return string(bytes.Join(slices.Collect(slices.Chunk([]byte(s), width)), []byte(lineBreak)))
}

func asUTF16(s string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(s)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestPasted(t *testing.T) {
	for _, name := range append([]string{"allocated/1.38/pod-web.json"}, effort.Some(byteGoldens)...) {
		g := goldenByFile(t, name)
		file := string(g.read(t))
		var indented bytes.Buffer
		if err := json.Indent(&indented, []byte(file), "", "  "); err != nil {
			t.Fatal(err)
		}
		pretty := indented.String()
		for i, c := range []struct{ text, cause string }{
			{"[root@n1 ~]# cat state\n" + file + "[root@n1 ~]# ", "before and after"},
			{"$ cat state\r\n" + file + "\r\n", "comes before the"},
			{file + `root@n1:~# echo "done"`, "comes after"},
			{"```json\n" + pretty + "\n```\n", "Markdown"},
			{wrapLines(file, 1, "\n"), "wrapped"},
			{"    " + wrapLines(file, 7, "\r\n    "), "wrapped"},
			{"> " + wrapLines(file, 72, "\n> "), "prefix"},
			{"n1: " + strings.ReplaceAll(pretty, "\n", "\nn1: "), "prefix"},
			{"$ jq . state\n" + strings.Replace(pretty, "\n", " # it's \"odd\" }\n", 2), "comments"},
			{strings.ReplaceAll(pretty, "  ", "\u00a0 "), "non-breaking"},
			{strings.ReplaceAll(file, `"`, "\u201d"), "quotation"},
			{strings.ReplaceAll(pretty, "\n", "\x1b[0m\n\x1b[1;34m"), "colour"},
			{"\ufeff" + file, "byte order mark"},
			{asUTF16("\ufeffPS> cat state\r\n"+wrapLines(file, 80, "\r\n"), binary.LittleEndian), "UTF-16"},
			{asUTF16("\ufeff"+file, binary.LittleEndian), "UTF-16"},
			{asUTF16("\ufeff"+file, binary.BigEndian), "UTF-16"},
			{file + "\n" + file, "2 times"},
		} {
			v := Judge([]byte(c.text), Options{})
			named := slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Code == "pasted" && strings.Contains(f.Message, c.cause) })
			accepted := slices.ContainsFunc(v.Kubelets, func(a Answer) bool { return a.Verdict != Refused })
			if v.Kind != g.Kind || v.State != StateDamaged || !named || accepted {
				t.Errorf("%s, case %d: %s, %s, accepted %t, %v", name, i, v.Kind, v.State, accepted, v.Findings)
			}
			x := Diagnose(t.Context(), []byte(c.text), DiagnoseOptions{})
			if len(x) != 1 || x[0].Confidence != Certain || string(x[0].Was) != file && string(x[0].Was) != pretty {
				t.Errorf("%s, case %d is not restored: %.300v", name, i, x)
			}
		}
	}
}

func TestPastedIsNotGuessed(t *testing.T) {
	a := string(goldenByFile(t, "cpu/1.37/static-3pods.json").read(t))
	b := string(goldenByFile(t, "cpu/1.29/static-1pod-1ctr.json").read(t))
	edited := strings.Replace(b, "static", "statik", 1)
	for i, text := range []string{a + b, b + "\n" + a, a + "$ cat b\n" + b + "$ ", a + edited, a + b[:40], "$ cat b\n" + edited} {
		x := Diagnose(t.Context(), []byte(text), DiagnoseOptions{})
		if len(x) != 1 || x[0].Was != nil || x[0].Kind == KindUnknown || strings.Contains(x[0].Text, "older") {
			t.Errorf("case %d: %+v", i, x)
		}
	}
}
