package launch

import (
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// The code in this file distinguishes the node's own kubelet from the kubelets of nodes that run in its containers, as with kind.
// Only root may read the links in /proc/PID/ns, so the code also uses files that every user may read.

// nestedPID matches the status of a process that has an ID in a second PID namespace.
var nestedPID = lazyregexp.New(`(?m)^NSpid:\s+\d+[ \t]+\d+`)

// inOtherNamespace reports whether p is known to be in another namespace of this kind ("pid", "mnt") than process 1.
func (p *process) inOtherNamespace(h Host, kind string) bool {
	own, init := h.Link(p.dir+"/ns/"+kind), h.Link("/proc/1/ns/"+kind)
	return own != "" && init != "" && own != init
}

// belongsToOtherNode reports whether the kubelet process p certainly belongs to a node that runs in one of this node's
// containers, as with kind. That is so if p has another PID namespace, or sees another state directory. Another mount namespace
// alone does not show it, since Talos and OpenShift give their own kubelets one.
func (p *process) belongsToOtherNode(h Host) bool {
	status, _ := h.Read(p.dir + "/status")
	// nestedPID matches if the line NSpid shows that the process also has an ID in a second PID namespace.
	if nestedPID().Match(status) || p.inOtherNamespace(h, "pid") {
		return true
	}
	if p.embedded { // the kubelet runs inside a program such as k3s, whose arguments do not show the state directory
		return false
	}
	return p.hasOtherDirectory(h, StateDir(p.argv))
}

// hasOtherDirectory reports whether the process p sees a different directory at the path dir than the node does. For example,
// a kubelet in a container may have a volume of its own mounted at /var/lib/kubelet.
//
// It looks dir up in the mount table of p and in that of ckpt's own process, and compares the file systems and paths that it
// leads to. The result is false if the tables do not settle the question.
func (p *process) hasOtherDirectory(h Host, dir string) bool {
	namespace := h.Link(p.dir + "/ns/mnt")
	sharesOurMounts := namespace != "" && namespace == h.Link("/proc/self/ns/mnt")
	if sharesOurMounts || !path.IsAbs(dir) {
		return false
	}
	ourMounts := readMounts(h, "/proc/self")
	hasRealProc := ourMounts.locate(h.LocalPath("/proc")).fileSystem == "proc"
	if !hasRealProc { // this is a copy of a node, whose mount tables say nothing about the copied files
		return false
	}
	seenByProcess := readMounts(h, p.dir).locate(path.Clean(dir))
	if seenByProcess == (location{}) {
		return false
	}
	// If dir is a link, the process may have either the link or, mounted in its place, the target.
	unresolved := ourMounts.locate(path.Join(h.LocalPath("/"), dir))
	resolved := ourMounts.locate(h.LocalPath(dir))
	return seenByProcess != unresolved && seenByProcess != resolved
}

// location identifies a directory wherever it is mounted, so that the mounts of two processes can be compared. The zero value
// means that the directory is unknown.
type location struct {
	fileSystem, device string
	path               string // within the file system
}

// mounts is a mount table: the directory that is mounted at each mount point.
type mounts map[string]location

var unescapeMount = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// readMounts returns the mount table of the process at processDir, such as /proc/self. It is empty if mountinfo cannot
// be read.
func readMounts(h Host, processDir string) mounts {
	text, _ := h.Read(processDir + "/mountinfo")
	return parseMounts(string(text))
}

// parseMounts parses the content of /proc/PID/mountinfo, and returns what is mounted at each mount point. Its lines have the
// form "ID PARENT DEVICE ROOT POINT OPTIONS… - TYPE SOURCE OPTIONS".
func parseMounts(text string) mounts {
	all := mounts{}
	for line := range strings.Lines(text) {
		before, after, _ := strings.Cut(line, " - ")
		fileSystem, _, _ := strings.Cut(after, " ")
		const device, root, point = 2, 3, 4 // the positions of these fields
		if fields := strings.Fields(before); len(fields) > point {
			mounted := location{fileSystem: fileSystem, device: fields[device], path: unescapeMount.Replace(fields[root])}
			all[unescapeMount.Replace(fields[point])] = mounted
		}
	}
	return all
}

// locate returns the file system that dir is on, and the path of dir within that file system. It uses the innermost mount
// that contains dir, and returns the zero location if there is none. dir must be clean and free of links.
func (m mounts) locate(dir string) location {
	for point := dir; path.IsAbs(point); point = path.Dir(point) {
		if at, mounted := m[point]; mounted {
			at.path = path.Join(at.path, strings.TrimPrefix(dir, point))
			return at
		}
		if point == "/" {
			break
		}
	}
	return location{}
}
