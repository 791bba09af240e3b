// Command release makes the files of a release from the commit that is checked out:
//
//	go run -C tools/release .
//
// They are in dist then. The same commit and the same Go give the same bytes.
// The dependencies have the versions of release.mod, not those of go.mod.
//
// To try a change in a cluster, make them for one platform only and load the image
// on a node. It is called ghcr.io/kubeckpt/ckpt:dev unless the commit has a tag.
//
//	go run -C tools/release . -platforms linux/amd64
//	ctr -n k8s.io images import dist/ckpt_image.tar
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

const (
	root = "../.." // of the main module
	// releaseModfile stands in for the main module's go.mod, which has only minimum versions.
	releaseModfile = "release.mod"
	homepage       = "https://github.com/kubeckpt/ckpt"
)

func main() {
	platforms := flag.String("platforms", "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64", "what to build for")
	public := flag.Bool("publish", false, "send the files to GitHub, and the image to its registry")
	flag.Parse()
	if err := run(strings.Split(*platforms, ","), *public); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(platforms []string, public bool) error {
	dist := filepath.Join(root, "dist")
	tmp, err := os.MkdirTemp("", "ckpt-release")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	if err := os.RemoveAll(dist); err != nil {
		return err
	}
	var from commit
	var images []v1.Image
	for _, platform := range platforms {
		goos, arch, _ := strings.Cut(platform, "/")
		tree := filepath.Join(tmp, goos+"_"+arch)
		if from, err = build(tree, goos, arch); err != nil {
			return err
		}
		file := filepath.Join(dist, "ckpt_"+goos+"_"+arch)
		if err := writeArchive(file+".tar.gz", tree, from); err != nil {
			return err
		}
		if goos != "linux" {
			continue
		}
		for _, packager := range []string{"deb", "rpm"} {
			if err := writePackage(file+"."+packager, packager, tree, arch, from); err != nil {
				return err
			}
		}
		img, err := image(tree, arch, from)
		if err != nil {
			return err
		}
		images = append(images, img)
	}
	all, err := index(images)
	if err != nil {
		return err
	}
	if err := writeImage(filepath.Join(dist, "ckpt_image.tar"), all, from); err != nil {
		return err
	}
	if err := writeChecksums(dist); err != nil || !public {
		return err
	}
	return publish(dist, all, from)
}
