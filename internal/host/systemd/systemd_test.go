package systemd

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// tree has files by path. The content "-> TARGET" is a dangling link, "!" is unreadable.
type tree map[string]string

func (t tree) Read(path string) ([]byte, error) {
	text, ok := t[path]
	switch {
	case !ok || t.Link(path) != "":
		return nil, ErrMissing
	case text == "!":
		return nil, os.ErrPermission
	}
	return []byte(text), nil
}

func (t tree) Link(path string) string {
	if target, ok := strings.CutPrefix(t[path], "-> "); ok {
		return target
	}
	return ""
}

func (t tree) Names(dir string) (names []string, _ error) {
	for path := range t {
		if rest, ok := strings.CutPrefix(path, dir+"/"); ok {
			names = append(names, strings.Split(rest, "/")[0])
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func args(s *Service) (all []string) {
	for _, c := range s.Start {
		for _, w := range c.Args {
			all = append(all, w.Text)
		}
	}
	return all
}

const etc, lib = "/etc/systemd/system/", "/usr/lib/systemd/system/"

func loadLine(exec, env string) *Service {
	return Index(tree{etc + "a.service": "[Service]\nEnvironmentFile=/env\nExecStart=/bin/true " + exec + "\n", "/env": env}, "").Load("a.service")
}

// The answers are systemd's own: see testdata/record.py.
func TestRecorded(t *testing.T) {
	blob, err := os.ReadFile("testdata/systemd-252.jsonl")
	if err != nil || len(blob) == 0 {
		t.Fatal("no recorded answers:", err)
	}
	for line := range bytes.Lines(blob) {
		var c struct {
			Env, Exec string
			Vars      map[string]string
			Args      []string // nil: systemd refuses the unit
		}
		if err := json.Unmarshal(line, &c); err != nil {
			t.Fatal(err)
		}
		if got, err := parseEnvFile(c.Env, true); err != nil || !maps.Equal(got, c.Vars) {
			t.Errorf("%q sets %q, %v; want %q", c.Env, got, err, c.Vars)
		}
		s := loadLine(c.Exec, c.Env)
		if len(s.Errors) > 0 && errors.Is(s.Errors[0], errContinuedComment) {
			continue
		}
		if (len(s.Errors) > 0) != (c.Args == nil) || !slices.Equal(args(s), c.Args) {
			t.Errorf("%q with %q gives %q, %v; want %q", c.Exec, c.Vars, args(s), s.Errors, c.Args)
		}
	}
}

func TestLoad(t *testing.T) {
	const unit, dropIn, head = "a-b.service", etc + "a-b.service.d/20.conf", "[Service]\n"
	const start = head + "ExecStart=\nExecStart="
	for name, tt := range map[string]struct {
		files     tree
		want, err string
	}{
		"unit alone":                  {nil, "unit", ""},
		"/etc hides /usr":             {tree{etc + unit: head + "ExecStart=/k etc"}, "etc", ""},
		"file beats Environment":      {tree{"/env": "X=file", dropIn: head + "Environment=X=late"}, "file", ""},
		"export":                      {tree{"/env": "export X=file"}, "unit", ""},
		"Environment reset":           {tree{dropIn: head + "Environment="}, "", ""},
		"EnvironmentFile reset":       {tree{"/env": "X=file", dropIn: head + "EnvironmentFile="}, "unit", ""},
		"UnsetEnvironment":            {tree{"/env": "X=file", dropIn: head + "UnsetEnvironment=X"}, "", ""},
		"unquoted Environment":        {tree{dropIn: head + "Environment=X=--a --b=c"}, "--a", ""},
		"wildcards":                   {tree{dropIn: head + "EnvironmentFile=/d/*/*.env", "/d/e/1.env": "X=1", "/d/e/2.env": "X=2", "/d/e/3": "X=3"}, "2", ""},
		"no section":                  {tree{dropIn: "Environment=X=1\n[Unit]\nEnvironment=X=2"}, "unit", ""},
		"byte order mark":             {tree{dropIn: "\ufeff" + head + "Environment=X=1"}, "1", ""},
		"drop-ins go by name":         {tree{dropIn: head + "Environment=X=1", lib + unit + ".d/30.conf": head + "Environment=X=2"}, "2", ""},
		"masked drop-in":              {tree{dropIn: "-> /dev/null", lib + unit + ".d/20.conf": head + "Environment=X=2"}, "unit", ""},
		"not a drop-in":               {tree{dropIn + ".bak": head + "Environment=X=1"}, "unit", ""},
		"drop-in of a prefix":         {tree{etc + "a-.service.d/1.conf": head + "Environment=X=1"}, "1", ""},
		"drop-in of all services":     {tree{etc + "service.d/1.conf": head + "Environment=X=1"}, "1", ""},
		"prefixes":                    {tree{dropIn: start + "-@:/k name $X"}, "$X", ""},
		"specifiers":                  {tree{dropIn: start + "k %H %l %N 5%"}, "n.example|n|a-b|5%", ""},
		"unknown specifier":           {tree{dropIn: head + "Environment=X=%m"}, "", "line 2: the value of specifier %m"},
		"the same, in an unused one":  {tree{dropIn: head + "Environment=PROXY=a%40b"}, "unit", ""},
		"the same, in an unset one":   {tree{dropIn: head + "Environment=X=%m\nUnsetEnvironment=X"}, "", ""},
		"the same, maybe unset":       {tree{dropIn: head + "Environment=X=%m\nUnsetEnvironment=X=unit"}, "", "specifier %m"},
		"open quote":                  {tree{dropIn: head + `Environment="X=1`}, "", "quote"},
		"continued comment":           {tree{"/env": "# old \\\nX=1"}, "", "254"},
		"UTF-16":                      {tree{"/env": "X\x00=\x00"}, "unit", "UTF-8"},
		"unknown working directory":   {tree{dropIn: head + "WorkingDirectory=/d/%m"}, "unit", "line 2: the value of specifier %m"},
		"the same, overridden":        {tree{dropIn: head + "WorkingDirectory=/d/%m\nWorkingDirectory=/d"}, "unit", ""},
		"bad section":                 {tree{dropIn: "[Service\n"}, "unit", "section"},
		"unreadable drop-in":          {tree{dropIn: "!"}, "unit", "permission"},
		"dangling drop-in":            {tree{dropIn: "-> /gone"}, "unit", "links"},
		"unreadable optional file":    {tree{"/env": "!"}, "unit", "permission"},
		"unreadable unit":             {tree{etc + unit: "!"}, "", "permission"},
		"variable as the program":     {tree{dropIn: start + "$X"}, "", "program"},
		"variable that is multiplied": {tree{dropIn: start + "/k " + strings.Repeat("${X}", 3000), "/env": "X=" + strings.Repeat("x", 1000)}, "", "2 MiB"},
		"too many files":              {tree{dropIn: head + strings.Repeat("EnvironmentFile=-/env\n", 2000)}, "unit", "1000 files"},
	} {
		files := tree{lib + unit: head + "Environment=X=unit\nEnvironmentFile=-/env\nExecStart=/k $X\n"}
		maps.Copy(files, tt.files)
		s := Index(files, "n.example").Load(unit)
		if got := strings.Join(args(s), "|"); got != tt.want || s.Mask != "" {
			t.Errorf("%s: arguments %q, mask %q; want %q", name, got, s.Mask, tt.want)
		}
		if (len(s.Errors) > 0) != (tt.err != "") || tt.err != "" && !strings.Contains(s.Errors[0].Error(), tt.err) {
			t.Errorf("%s: errors %v, want %q", name, s.Errors, tt.err)
		}
	}
}

func TestHomeAsWorkingDirectory(t *testing.T) {
	for settings, want := range map[string]string{ // "" means that the directory is not known
		"WorkingDirectory=~":                   "/root",
		"WorkingDirectory=-~\nUser=root":       "/root",
		"WorkingDirectory=~\nUser=k8s\nUser=0": "/root",
		"WorkingDirectory=~\nUser=k8s":         "",
		"WorkingDirectory=/d\nUser=k8s":        "/d",
	} {
		s := Index(tree{etc + "a.service": "[Service]\nExecStart=/k\n" + settings}, "").Load("a.service")
		if s.WorkingDirectory != want || (len(s.Errors) > 0) != (want == "") {
			t.Errorf("%q: directory %q, errors %v; want %q", settings, s.WorkingDirectory, s.Errors, want)
		}
	}
}

func TestMasked(t *testing.T) {
	for _, mask := range []string{"", "-> /dev/null"} {
		s := Index(tree{etc + "a.service": mask, lib + "a.service": "[Service]\nExecStart=/k x"}, "").Load("a.service")
		if s.Mask != etc+"a.service" || !slices.Equal(args(s), []string{"x"}) {
			t.Errorf("masked by %q: %+v", mask, s)
		}
	}
}

// Whatever is parsed can be written back in quotes, and parses the same again.
func FuzzEnvFile(f *testing.F) {
	f.Add("A='x' \"y\\\n\" z\\\n w \n# c\\\nB=1")
	f.Fuzz(func(t *testing.T, text string) {
		vars, _ := ParseEnvFile(text)
		var quoted strings.Builder
		for name, value := range vars {
			quoted.WriteString(name + `="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + "\"\n")
		}
		if again, err := ParseEnvFile(quoted.String()); err != nil || !maps.Equal(vars, again) {
			t.Errorf("%q became %q, %v", vars, again, err)
		}
	})
}

func FuzzUnit(f *testing.F) {
	f.Add("$A \\\n# c\n '${A} %n' \\x41 ; @/b c\nEnvironment=B=1\nEnvironmentFile=/e*", "A=x 'y z'")
	f.Fuzz(func(t *testing.T, exec, env string) {
		want := args(loadLine(exec, env))
		var quoted strings.Builder
		for _, arg := range want {
			quoted.WriteString(strconv.Quote(strings.NewReplacer("$", "$$", "%", "%%").Replace(arg)) + " ")
		}
		if got := args(loadLine(quoted.String(), "")); quoted.Len() < maxBytes/2 && !slices.Equal(got, want) {
			t.Errorf("%q became %q", want, got)
		}
	})
}
