package doctest

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// Every block does what the document says.
func TestDocuments(t *testing.T) {
	effort.Long(t) // even one block needs a build of ckpt
	if testing.Short() {
		t.Skip("builds ckpt and every Go block")
	}
	all := blocks(t)
	texts := map[string]string{"cmd/ckpt": patientMain}
	for _, b := range all {
		if b.lang == "go" {
			texts[b.pkg()] = program(b)
		}
	}
	bin := build(t, texts)
	t.Setenv("PATH", bin+string(filepath.ListSeparator)+os.Getenv("PATH"))
	used := make(map[string]bool)
	for _, b := range all {
		t.Run(b.String(), func(t *testing.T) {
			switch b.lang {
			case "console":
				posix(t)
				runConsole(t, b, used)
			case "go":
				runGo(t, bin, b)
			case "json":
				if !json.Valid([]byte(b.text())) {
					t.Error("is not JSON")
				}
			case "sh": // the test of a release runs it
			case "text", "yaml", "ini", "diff", "mermaid":
			default:
				t.Errorf("language %q is not one that package doctest knows", b.lang)
			}
		})
	}
	for text := range notRun {
		if !used[text] && runtime.GOOS != "windows" {
			t.Errorf("no document has the command %q any more", text)
		}
	}
}

var (
	link        = regexp.MustCompile(`\]\(([^)#:" \n]*)(?:#([^)]*))?\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)`)
	punctuation = regexp.MustCompile(`[^\w -]`)
)

// Links lead to a file, and to a heading in it if they name one.
func TestLinks(t *testing.T) {
	for _, path := range documents(t) {
		text, err := os.ReadFile(path)
		must(t, err)
		for _, m := range link.FindAllStringSubmatch(string(text), -1) {
			file, anchor := cmp.Or(m[1], filepath.Base(path)), m[2]
			target := filepath.Join(filepath.Dir(path), file)
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s has a link to %s, which is not there", path, file)
			} else if anchor != "" && !slices.Contains(anchors(t, target), anchor) {
				t.Errorf("%s has a link to %s#%s, but there is no such heading", path, file, anchor)
			}
		}
	}
}

// anchors returns the names that GitHub gives to the headings of a page.
func anchors(t *testing.T, path string) (names []string) {
	text, err := os.ReadFile(path)
	must(t, err)
	for _, m := range heading.FindAllStringSubmatch(string(text), -1) {
		title := punctuation.ReplaceAllString(strings.ToLower(m[1]), "")
		names = append(names, strings.ReplaceAll(title, " ", "-"))
	}
	return names
}

func posix(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs a POSIX shell")
	}
}

// patientMain is the main function of cmd/ckpt, but for the time that it takes to
// find out what happened to a file: the documents do not show a slow machine.
const patientMain = `package main

import (
	"os"
	"time"

	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
)

func main() {
	env := command.System()
	env.Patience = 10 * time.Minute
	os.Exit(command.Run(env, os.Args[1:]))
}
`

// The README's test command is what CI runs.
func TestReadmeTestsAreThoseOfCI(t *testing.T) {
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	ci, err := os.ReadFile(filepath.Join(root, ".ci/run"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(readme), "\n$ go test ./...\n") {
		t.Error("README.md does not show go test ./...")
	}
	if !strings.Contains(string(ci), "\ngo test -json -count=1 -timeout 20m ./... |") {
		t.Error(".ci/run does not run go test ./...")
	}
}
