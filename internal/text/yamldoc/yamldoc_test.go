package yamldoc

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
)

var documentCases = []struct{ text, want string }{
	{"", ""},
	{"---\n# nothing\n---\na: 1\n...\n---\n2: b\n", `{"a":1}[] {"2":"b"}[]`},
	{"a: 1\r---\rb: 2\r", `{"a":1}[] {"b":2}[]`},
	{"\xff\xfea\x00:\x00 \x001\x00\n\x00-\x00-\x00-\x00\n\x00b\x00:\x00", `{"a":1}[] {"b":null}[]`},
	{"\ufeff" + `{"a":"\ud83d\ude80\/"} {"b":[{"c":1,"c":2}]}`, `{"a":"🚀/"}[] {"b":[{"c":2}]}[b[0].c]`},
	{"{a: 1}", `{"a":1}[]`},
	{"a: [{b: 1, b: 2}]", `{"a":[{"b":2}]}[a[0].b]`},
	{"a: &a {b: 1}\nc: {<<: *a, b: 2}", `{"a":{"b":1},"c":{"b":2}}[]`},
	{" a: 1\nb: 2", "yaml: line 1: did not find expected <document start>"},
	{strings.Repeat("[", 200) + strings.Repeat("]", 200), errTooDeep.Error()},
}

func TestReadAll(t *testing.T) {
	for _, c := range documentCases {
		documents, err := ReadAll([]byte(c.text))
		var got []string
		for _, d := range documents {
			text, _ := json.Marshal(d.Value)
			got = append(got, fmt.Sprintf("%s%v", text, d.Duplicates))
		}
		if err != nil {
			got = append(got, err.Error())
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q: got %s, want %s", c.text, got, c.want)
		}
	}
}

func TestAliasesAreBounded(t *testing.T) {
	long := strings.Repeat("xxxx", 10_000)
	for name, c := range map[string]struct {
		anchor, use string
		count       int
		want        error
	}{
		"a few":      {long, "*a", 10, nil},
		"values":     {long, "*a", 1000, ErrTooLarge},
		"binary":     {"!!binary " + long, "*a", 1000, ErrTooLarge},
		"keys":       {long, "{*a : 1}", 1000, ErrTooLarge},
		"merges":     {"{k: " + long + "}", "{<<: *a}", 1000, ErrTooLarge},
		"own anchor": {"[*a]", "*a", 1000, ErrTooLarge},
	} {
		text := []byte("a: &a " + c.anchor + "\nb: [" + strings.Repeat(c.use+",", c.count) + "]")
		_, first := ToJSON(text)
		_, all := ReadAll(text)
		if !errors.Is(first, c.want) || !errors.Is(all, c.want) {
			t.Errorf("%s: ToJSON gives %v and ReadAll %v, want %v", name, first, all, c.want)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range documentCases {
		f.Add(c.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		padded := []byte(text + "\n#&*") // so that it is measured
		ReadAll(padded)
		const escaping = 6 // JSON spells a byte with at most so many
		if converted, _ := ToJSON(padded); len(converted) > escaping*max(MaxExpanded, len(padded)) {
			t.Errorf("%d bytes became %d, want at most the limit", len(text), len(converted))
		}
	})
}
