package repair

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
)

// owner is the node whose kubelet uses a file, or else the directory in which the file lies. Each owner has one log.
type owner struct {
	dir    string // the directory of the log, as this process reaches it
	isNode bool
	root   string // the root directory of the node
	local  bool   // the node is this machine
}

// ownerOf returns the owner of the file at name, a path below where.Root. If the owner is a node, onNode is the path by which
// its kubelet knows the file. The user may have reached the file in another way, such as through a link.
func ownerOf(where host.Options, name string) (o owner, onNode string, err error) {
	path, err := resolvePath(where.Root, name)
	if err != nil {
		return owner{}, "", err
	}
	roots := []string{where.Root}
	if found, _, ok := host.NodeOfFile(host.Options{Root: where.Root}, name); ok {
		roots = []string{found.Root, where.Root}
	}
	for _, root := range slices.Compact(roots) {
		where.Root = root
		kubeletDir := host.ReadLayout(where).Dir
		dir, err := resolvePath(root, kubeletDir)
		if err != nil {
			continue
		}
		if onNode, isUsed := host.UsedPath(root, kubeletDir, path); isUsed {
			return owner{dir: dir, isNode: true, root: root, local: isSameAsLocalFile(kubeletDir, dir)}, onNode, nil
		}
	}
	return owner{dir: filepath.Dir(path)}, "", nil
}

// oldLogDir returns the directory of file if it has a log, and otherwise "". Earlier builds kept the log beside a named file.
func oldLogDir(root, file string) string {
	path, err := resolvePath(root, file)
	if err != nil || !hasLog(filepath.Dir(path)) {
		return ""
	}
	return filepath.Dir(path)
}

func hasLog(dir string) bool {
	info, err := os.Lstat(filepath.Join(dir, rewrite.Log))
	return err == nil && info.Mode().IsRegular()
}
