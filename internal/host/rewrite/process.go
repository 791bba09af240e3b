package rewrite

import (
	"path/filepath"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
)

const (
	maxCommandLine  = 1 << 20 // bytes for one process
	maxCommandLines = 8 << 20 // bytes for all processes that look like a kubelet
)

// findKubeletPID returns the ID of a kubelet process whose --root-dir is dir, or "" if no such process is visible. Looking
// at sockets alone would miss a kubelet early in its start, or one whose sockets a mount hides.
//
// dir may belong to a node that is mounted below another directory, such as /host. So the function takes dir and every directory
// above it for a possible root of that node, and searches its /proc.
func findKubeletPID(dir string) string {
	for root := dir; ; root = filepath.Dir(root) {
		files := (&input.Reader{Root: root, Limit: maxCommandLine}).WithQuota(maxCommandLines, "command lines")
		names, _ := files.Names("/proc")
		for _, pid := range names {
			isProcess := pid[0] >= '0' && pid[0] <= '9'
			if isProcess && isKubeletOf(files, "/proc/"+pid, dir) {
				return pid
			}
		}
		if reachedTop := root == filepath.Dir(root); reachedTop {
			return ""
		}
	}
}

// isKubeletOf reports whether the process with the directory procDir, such as /proc/123, is a kubelet whose --root-dir is
// stateDir. It compares the directories and not their paths, because the kubelet may see other mounts than this process.
func isKubeletOf(files *input.Reader, procDir, stateDir string) bool {
	if !launch.IsKubeletBinary(files.Readlink(procDir + "/exe")) {
		return false
	}
	root, isKnown := rootOfProcess(files, procDir)
	if !isKnown {
		return false
	}
	cmdline, _ := files.ReadFile(procDir+"/cmdline", nil)
	rootDir := launch.StateDir(strings.Split(string(cmdline.Bytes), "\x00"))
	usedDir, err := (&input.Reader{Root: root}).Locate(rootDir)
	return err == nil && IsSameFile(usedDir, stateDir)
}

// rootOfProcess returns the path at which this process reaches the root directory of the process with the directory procDir.
//
// On a running system, /proc/PID/root is a special link that only the kernel can follow. Such a link has the size 0. In a copy of a
// node, it is an ordinary link that could lead anywhere. So it is used there only if it leads to the root of the copy.
func rootOfProcess(files *input.Reader, procDir string) (root string, isKnown bool) {
	link, err := files.Lstat(procDir + "/root")
	if err != nil {
		return "", false
	}
	dir, err := files.Locate(procDir)
	root = filepath.Join(dir, "root")
	isKernelLink := link.Size() == 0
	return root, err == nil && (isKernelLink || IsSameFile(root, files.Root))
}
