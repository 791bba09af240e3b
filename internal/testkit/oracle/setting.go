package oracle

import (
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/allocation"
	"github.com/kubeckpt/ckpt/internal/kubelet/cpumanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/devicemanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/dra"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/memorymanager"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// kinds say who reads a file, and under which names and gates.
var kinds = []interface {
	Name() string
	Files() []format.FileName
	Gates() release.Gates
}{cpumanager.Kind{}, memorymanager.Kind{}, devicemanager.Kind{}, dra.Kind{}, allocation.Kind{}}

// releasesIn returns those whose oracle is in dir, oldest first.
func releasesIn(dir string) (found []release.Minor) {
	for _, r := range release.All() {
		if _, err := os.Stat(filepath.Join(dir, "oracle-"+r.String())); err == nil {
			found = append(found, r.Minor)
		}
	}
	return found
}

// gateVariants returns the kubelet of a release with each setting of the gates under
// which it may read a file of this kind in another way; none if it has no such file.
func gateVariants(m release.Minor, kind string) []release.Kubelet {
	for _, k := range kinds {
		if k.Name() == kind && k.Files()[0].Span.From <= m {
			return release.Settings(m, k.Gates())
		}
	}
	return nil
}

// fileName returns what a kubelet of this release calls the case's file.
func (c *Case) fileName(m release.Minor) (name string) {
	for _, k := range kinds {
		for _, f := range k.Files() {
			if k.Name() == c.Kind && f.Span.Has(m) && (name == "" || f.Name == c.FileName) {
				name = path.Base(f.Name)
			}
		}
	}
	return name
}

// gatesOn words gates as a Request has them.
func gatesOn(gates release.Gates) string {
	var all []string
	for _, name := range gates.Names() {
		all = append(all, name+"=true")
	}
	return strings.Join(all, ",")
}
