package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn/github"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"golang.org/x/mod/semver"
)

// publish sends the image to its registry and the files in dir to GitHub. It needs gh, and
// a token in GITHUB_TOKEN.
func publish(dir string, all v1.ImageIndex, from commit) error {
	if !from.tagged() {
		return fmt.Errorf("%s is not a tag: only a commit with a tag, and without changes, can be published", from.version)
	}
	changes, err := os.ReadFile(filepath.Join(root, "CHANGELOG.md"))
	if err != nil {
		return err
	}
	notes, err := section(string(changes), strings.TrimPrefix(from.version, "v"))
	if err != nil {
		return err
	}
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil {
		return err
	}
	tags := []string{from.version, "latest"}
	create := exec.Command("gh", append([]string{"release", "create", from.version, "--verify-tag", "--notes-file", "-"}, files...)...)
	released, err := exec.Command("git", "-C", root, "tag", "--list").Output()
	if err != nil {
		return fmt.Errorf("git tag: %w", err)
	}
	if !isLatest(from.version, strings.Fields(string(released))) {
		tags = tags[:1]
		create.Args = append(create.Args, "--latest=false")
	}
	if semver.Prerelease(from.version) != "" {
		create.Args = append(create.Args, "--prerelease")
	}
	for _, tag := range tags {
		if err := push(all, imageName+":"+tag); err != nil {
			return err
		}
	}
	create.Stdin = strings.NewReader(notes)
	create.Stdout, create.Stderr = os.Stdout, os.Stderr
	return create.Run()
}

// isLatest reports whether version is the newest stable one. A patch of an older line is not.
func isLatest(version string, tags []string) bool {
	newer := func(tag string) bool { return semver.Prerelease(tag) == "" && semver.Compare(tag, version) > 0 }
	return semver.Prerelease(version) == "" && !slices.ContainsFunc(tags, newer)
}

func push(all v1.ImageIndex, to string) error {
	ref, err := name.ParseReference(to)
	if err != nil {
		return err
	}
	return remote.WriteIndex(ref, all, remote.WithAuthFromKeychain(github.Keychain))
}

// section returns what changes says of version.
func section(changes, version string) (string, error) {
	_, after, found := strings.Cut(changes, "\n## "+version+"\n")
	text, _, _ := strings.Cut(after, "\n## ")
	if text = strings.TrimSpace(text); !found || text == "" {
		return "", errors.New("CHANGELOG.md has no section " + version)
	}
	return text + "\n", nil
}
