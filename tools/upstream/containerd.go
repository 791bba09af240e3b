package upstream

import (
	"fmt"
	"os"
	"path/filepath"
)

// DefaultContainerd is the version of containerd that the tools test with.
const DefaultContainerd = "2.4.4"

// ContainerdUsage describes a flag whose value is passed to Containerd.
const ContainerdUsage = "a version of containerd 2 to build, or the absolute path of a directory with containerd, containerd-shim-runc-v2 and ctr"

var containerdPrograms = []string{"containerd", "containerd-shim-runc-v2", "ctr"}

// Containerd returns the paths of containerd, its shim for runc, and ctr. choice is the absolute
// path of their directory, or a version. A version is built in cache if it is not there.
func Containerd(cache, choice string) ([]string, error) {
	dir := choice
	if !filepath.IsAbs(choice) {
		dir = filepath.Join(cache, "containerd-"+choice)
	}
	var programs []string
	for _, name := range containerdPrograms {
		program := filepath.Join(dir, name)
		if _, err := os.Stat(program); err != nil {
			if filepath.IsAbs(choice) {
				return nil, err
			}
			if err := buildContainerd(dir, name, choice); err != nil {
				return nil, err
			}
		}
		programs = append(programs, program)
	}
	return programs, nil
}

func buildContainerd(dir, name, version string) error {
	fmt.Fprintf(os.Stderr, "building %s %s, which takes minutes the first time\n", name, version)
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	// The tags leave out snapshotters that need cgo or other programs.
	_, err = Run("/", "env", "GOBIN="+dir, "go", "install", "-trimpath", "-ldflags=-s -w", "-tags=no_btrfs,no_devmapper,no_zfs",
		"github.com/containerd/containerd/v2/cmd/"+name+"@v"+version)
	return err
}
