// Command api compares the module's Go API with that of the last release, using apidiff.
// The release's API is recorded as export data, so no git history is needed.
//
//	go run -C tools ./api             list incompatible changes and undocumented members
//	go run -C tools ./api -record ..  record the API of a checkout
package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const (
	module   = "github.com/kubeckpt/ckpt/"
	released = "api/released" // a file for each package, with "+" for "/"
)

func main() {
	checkout := flag.String("record", "", "record the API of the checkout in this `directory`")
	flag.Parse()
	var err error
	if *checkout != "" {
		err = record(*checkout)
	} else {
		err = check("..")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(1)
	}
}

func isInternal(p *types.Package) bool {
	return p != nil && strings.HasPrefix(p.Path(), module) && strings.Contains(p.Path(), "/internal/")
}

// isPublic reports whether a package has an API. The module's root has only a comment.
func isPublic(p *types.Package) bool {
	return p.Name() != "main" && !isInternal(p) && p.Scope().Len() > 0
}

func load(dir string) ([]*packages.Package, error) {
	all, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.LoadSyntax}, "./...")
	if err == nil && packages.PrintErrors(all) > 0 {
		err = errors.New("the module does not compile")
	}
	return all, err
}

func record(dir string) error {
	all, err := load(dir)
	if err != nil {
		return err
	}
	for _, p := range all {
		if !isPublic(p.Types) {
			continue
		}
		var data bytes.Buffer
		// An empty file set keeps the checkout's paths out of the record.
		if err := gcexportdata.Write(&data, token.NewFileSet(), p.Types); err != nil {
			return err
		}
		name := strings.ReplaceAll(strings.TrimPrefix(p.PkgPath, module), "/", "+")
		if err := os.WriteFile(filepath.Join(released, name), data.Bytes(), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func check(dir string) error {
	records, err := os.ReadDir(released)
	if err != nil {
		return err
	}
	all, err := load(dir)
	if err != nil {
		return err
	}
	var faults []string
	now := map[string]*types.Package{}
	for _, p := range all {
		now[p.PkgPath] = p.Types
		if isPublic(p.Types) {
			faults = append(faults, undocumented(p.Types, p.Syntax)...)
		}
	}
	for _, r := range records {
		data, err := os.ReadFile(filepath.Join(released, r.Name()))
		if err != nil {
			return err
		}
		path := module + strings.ReplaceAll(r.Name(), "+", "/")
		old, err := gcexportdata.Read(bytes.NewReader(data), token.NewFileSet(), map[string]*types.Package{}, path)
		if err != nil {
			return fmt.Errorf("%s: %w", r.Name(), err)
		}
		faults = append(faults, breaks(old, now)...)
	}
	if len(faults) > 0 {
		return fmt.Errorf("%d faults\n%s", len(faults), strings.ReplaceAll(strings.Join(faults, "\n"), module, ""))
	}
	fmt.Printf("api: %d packages are compatible with the release\n", len(records))
	return nil
}
