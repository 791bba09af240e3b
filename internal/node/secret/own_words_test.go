package secret

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite own_words.txt")

// own_words.txt has every word that ckpt may print by itself. A word that is no longer printed does no harm there.
func TestOwnWords(t *testing.T) {
	printable := Words{}
	for _, dir := range []string{"cmd", "checkpoint/kubelet", "internal/text", "internal/kubelet", "internal/node", "internal/host"} {
		err := filepath.WalkDir("../../../"+dir, func(name string, _ fs.DirEntry, err error) error {
			isProduct := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") && !strings.Contains(name, "testdata")
			if err != nil || !isProduct {
				return err
			}
			return addPrintableWords(printable, name)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	want := slices.DeleteFunc(slices.Sorted(maps.Keys(printable)), isCommon)
	if *update {
		if err := os.WriteFile("own_words.txt", []byte(strings.Join(want, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if missing := slices.DeleteFunc(want, ownWords().Has); len(missing) > 0 {
		t.Errorf("own_words.txt lacks %q; run go test ./internal/node/secret -update", missing)
	}
}

var formatVerb = regexp.MustCompile(`%[-+#.*\d\[\]]*[a-zA-Z]`)

// addPrintableWords adds the words of the strings and struct tags in a Go file, and its exported fields, which JSON may name.
func addPrintableWords(words Words, name string) error {
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ImportSpec:
			return false
		case *ast.BasicLit:
			if text, err := strconv.Unquote(n.Value); err == nil {
				words.Add(formatVerb.ReplaceAllString(text, " "))
			}
		case *ast.Field:
			if len(n.Names) > 0 && n.Names[0].IsExported() && n.Tag == nil {
				words.Add(n.Names[0].Name)
			}
		}
		return true
	})
	return nil
}
