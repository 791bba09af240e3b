package command

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// onlyNode returns the options for reading the one node in the directories or archives at paths, which are below root.
// It returns nil if they have no node. If they have several, the error says how to name one.
func onlyNode(cmd *cobra.Command, root string, paths ...string) (*host.Options, error) {
	found := host.FindPlaces(host.Options{Root: root}, pipesOf(cmd), paths)
	if found == nil {
		return nil, nil
	}
	only, err := found.Only(cmd.Context())
	if several, ok := errors.AsType[*host.SeveralError](err); ok {
		nodes := newNodeLocator(root)
		nodes.add(several.First)
		nodes.add(several.Second)
		return nil, fmt.Errorf("%s takes one node, but the input has several; %s", cmd.Name(), nodes.howToName(several.First))
	}
	if err != nil {
		return nil, asUndecided(err)
	}
	return &only, nil
}

// nodeLocator tells the user how to get at one of several nodes.
type nodeLocator struct {
	root              string
	byPath, byArchive map[string]int // the number of nodes
}

func newNodeLocator(root string) nodeLocator {
	return nodeLocator{root: root, byPath: map[string]int{}, byArchive: map[string]int{}}
}

func (l nodeLocator) add(node host.Place) {
	l.byPath[node.Path]++
	l.byArchive[node.ArchivePath]++
}

// locate returns a shell word for a path that has only this node, and the command that unpacks it, if one is needed.
// There is no such path for a pipe, or if unpacking would mix the files of nodes that have the same name.
func (l nodeLocator) locate(node host.Place) (word, unpack string) {
	archive := termtext.ShellPath(path.Join(l.root, node.ArchivePath))
	switch {
	case node.ArchivePath == "":
		return termtext.ShellPath(node.Path), ""
	case pipename.Is(node.ArchivePath) || l.byPath[node.Path] > 1:
		return "", ""
	case l.byArchive[node.ArchivePath] == 1:
		return archive, ""
	}
	word = termtext.ShellPath(path.Join("unpacked", strings.TrimPrefix(node.Path, path.Clean(node.ArchivePath))))
	if path.Ext(node.ArchivePath) == ".zip" {
		return word, "mkdir unpacked && unzip -q " + archive + " -d unpacked"
	}
	// Without --ignore-zeros, tar stops after the first of several concatenated archives.
	return word, "mkdir unpacked && tar --ignore-zeros -xf " + archive + " -C unpacked"
}

// howToName returns the advice for a command that takes only one node, with node as the example.
func (l nodeLocator) howToName(node host.Place) string {
	word, unpack := l.locate(node)
	switch {
	case word == "":
		return "name an archive of one node, which you can make there with: sudo ckpt collect > node.tar.gz"
	case unpack == "":
		return "name one of them, such as " + word
	}
	return "unpack the archive, and name one node's directory, such as " + word + "\nto unpack it, run: " + unpack
}

// stepsToExplain returns the steps that run a ckpt command for node alone.
func (l nodeLocator) stepsToExplain(node host.Place, command string) []page.Row {
	word, unpack := l.locate(node)
	switch {
	case word == "":
		return []page.Row{{Label: "next", Text: "on the node: sudo " + command}}
	case unpack == "":
		return []page.Row{{Label: "next", Text: command + " " + word}}
	}
	return []page.Row{{Label: "next", Text: unpack}, {Label: "then", Text: command + " " + word}}
}
