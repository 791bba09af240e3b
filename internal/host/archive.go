package host

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"iter"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/unpack"
	"github.com/kubeckpt/ckpt/internal/node"
)

const (
	// A node stays in memory in case more of its files follow those of other nodes. It is yielded once more than
	// maxWaiting bytes or maxBehind nodes are in memory.
	maxWaiting = 12 << 20
	maxBehind  = 1000
	// maxStreaming replaces maxWaiting once a node has been yielded early. The files of each node must then be
	// together anyway.
	maxStreaming = 8 << 20
	// If a node exceeds maxWaiting, its largest files become gaps until this many bytes of each priority remain.
	maxOrdinary  = 4 << 20
	maxPreferred = 16 << 20
	// maxHeld bounds one node with its state files and all its names.
	maxHeld = 64 << 20
	maxPath = 4096 // the limit of Linux
)

// NodesInArchive yields the nodes whose files are in an archive, or in several that follow
// each other, each node in a directory of its own. Memory does not grow with their number.
// An error is about a part of the archive that could not be read.
func NodesInArchive(opts Options, src io.Reader) iter.Seq2[Options, error] {
	return func(yield func(Options, error) bool) {
		members, err := unpack.NewReader(src)
		for ; err == nil; err = members.NextArchive() {
			opts.Root = ""
			opts.Archive = input.NewArchive()
			a := &archive{Archive: opts.Archive, search: newSearch(opts), yield: yield}
			if !a.yieldNodes(members) {
				return
			}
		}
		if err != io.EOF {
			yield(Options{}, err)
		}
	}
}

// archive reads the members of one archive into memory, and passes the nodes in it to the loop over NodesInArchive. A
// node waits in a queue until memory is short or the archive ends, since more of its files may follow.
type archive struct {
	*input.Archive
	*search
	yield        func(Options, error) bool
	current      string   // the last member
	waiting      []string // directories that are probably nodes, or in one; the oldest first
	trimmed      int      // bytes that were held after the last trim
	nested       bool     // it has other archives in it
	firstIgnored error    // of the first file that could not be taken into account
}

// yieldNodes reads all members of one archive, and yields the nodes in it. To bound memory, it yields the oldest nodes
// before the end of the archive if it has to. It returns false if the consumer has stopped or reading has failed, so that
// no further archive should be read.
func (a *archive) yieldNodes(members unpack.Reader) bool {
	for {
		h, err := members.Next()
		if err == io.EOF {
			a.current = ""
			if !a.yieldWaiting(0) {
				return false
			}
			if a.firstIgnored != nil && !a.yield(Options{}, a.firstIgnored) {
				return false
			}
			return a.yieldRemaining()
		}
		if err == nil {
			err = a.addMember(h, members)
		}
		if err != nil {
			if a.yieldWaiting(0) {
				a.yield(Options{}, err)
			}
			return false
		}
		window := maxWaiting
		if len(a.nodeParents) > 0 { // a node has been yielded early, so the archive has outgrown maxWaiting
			window = maxStreaming
		}
		if !a.yieldWaiting(window) || !a.makeRoom() {
			return false
		}
	}
}

// addMember adds the member h, whose content is in src, to the archive in memory. If the member suggests a node, it queues
// that node for yielding. It skips the metadata of macOS.
//
// A member that cannot be added is skipped too, and the first such case is described in a.firstIgnored. addMember returns
// an error only if reading src fails; the archive cannot be read any further then.
func (a *archive) addMember(h *tar.Header, src io.Reader) error {
	h.Name = path.Clean("/" + h.Name)
	if isWithin(h.Name, "/"+finderMetadata) {
		return nil
	}
	if len(h.Name) > maxPath {
		if a.firstIgnored == nil {
			a.firstIgnored = fmt.Errorf("%.64q… was skipped: the limit for a path is %d bytes", h.Name, maxPath)
		}
		return nil
	}
	a.current = h.Name
	content, err := contentToHold(h, src)
	if err != nil {
		return err
	}
	a.nested = a.nested || content.Gap == errNested
	switch err := a.Add(h, content); {
	case err == nil:
		a.queueIfNode(h.Name)
	case a.firstIgnored != nil: // only the first is reported
	case !errors.Is(err, input.ErrTaken):
		a.firstIgnored = fmt.Errorf("%q %w", h.Name, err)
	default:
		a.firstIgnored = fmt.Errorf("%q comes long after the other files of its node and was ignored; "+
			"pack the files of each node together", h.Name)
	}
	return nil
}

// queueIfNode takes the path of an archive member, and adds the directory of its node to the queue a.waiting. It does so
// only if the member suggests a node: it lies below var/lib/kubelet, is a state file, or is the manifest of ckpt collect.
//
// The queue only serves to yield nodes early and in order. So nothing is lost when it is full: yieldRemaining finds the
// other nodes at the end.
func (a *archive) queueIfNode(name string) {
	dir, _, found := strings.Cut(name+"/", node.StateDir+"/")
	switch {
	case found:
		dir = path.Clean("/" + dir)
	case isStateName(path.Base(name)) || strings.HasSuffix(name, manifestFile):
		dir = path.Dir(name)
	default:
		return
	}
	n := len(a.waiting)
	if n > 0 && a.waiting[n-1] == dir { // the usual case, which needs no search
		return
	}
	if n <= 2*maxBehind && !slices.Contains(a.waiting, dir) {
		a.waiting = append(a.waiting, dir)
	}
}

// isWithin reports whether the path name is dir or below it.
func isWithin(name, dir string) bool {
	return name == dir || strings.HasPrefix(name, strings.TrimSuffix(dir, "/")+"/")
}

// yieldWaiting passes the oldest nodes in the queue a.waiting to the consumer, which frees their memory. It goes on until
// the archive holds at most maxBytes bytes and the queue has at most maxBehind nodes. If maxBytes is 0, it goes through the
// whole queue.
//
// The node of the member that was read last (a.current) always stays, because more of its files may follow. The result is
// false if the consumer has stopped.
func (a *archive) yieldWaiting(maxBytes int) bool {
	holdsTooMuch := func() bool { return maxBytes == 0 || a.Held() > maxBytes || len(a.waiting) > maxBehind }
	for i := 0; i < len(a.waiting) && holdsTooMuch(); {
		if isWithin(a.current, a.waiting[i]) {
			i++
			continue
		}
		one, ok := a.enclosingNode(a.waiting[i])
		if ok && isWithin(a.current, one.Root) && !slices.Contains(a.waiting[:i], one.Root) {
			a.waiting[i] = one.Root // it is part of the current node, which stays queued once, by its root
			continue
		}
		a.waiting = slices.Delete(a.waiting, i, i+1)
		if ok && !isWithin(a.current, one.Root) && !a.takeAndYield(one) {
			return false
		}
	}
	return true
}

// takeAndYield moves the files of the node found into an in-memory archive of their own, and yields that node. It marks the
// directories above the node in a.nodeParents, so that later searches know that they had a node. It returns false if the
// consumer has stopped.
func (a *archive) takeAndYield(found Options) bool {
	found.Archive = a.Take(found.Root)
	for dir := path.Dir(found.Root); !a.nodeParents[dir]; dir = path.Dir(dir) {
		a.nodeParents[dir] = true
	}
	return a.yield(found, nil)
}

// makeRoom frees memory when the archive holds too much. It first drops the contents of less important files, and then
// whole directories. If it has to drop a directory with state files, it yields an error that says so. It returns false if
// the consumer has stopped, or if nothing of the archive remains.
func (a *archive) makeRoom() bool {
	// Trim visits all files, so it runs again only after the archive has grown by another maxOrdinary bytes.
	a.trimmed = min(a.trimmed, a.Held())
	if a.Held() > max(a.trimmed, maxWaiting)+maxOrdinary {
		a.Trim(input.Ordinary, maxOrdinary)
		a.Trim(input.Preferred, maxPreferred)
		a.trimmed = a.Held()
	}
	const least = maxHeld / 8 // the bytes that one Shed must free
	for a.Held() > maxHeld {
		if a.Shed(input.Ordinary, least) != "" || a.Shed(input.Preferred, least) != "" {
			continue
		}
		dir := a.Shed(input.Essential, least)
		err := fmt.Errorf("%q was skipped: the limit for a node is %d MiB", dir, maxHeld>>20)
		nothingRemains := len(dir) <= 1 // dir is "" or "/"
		if !a.yield(Options{}, err) || nothingRemains {
			return false
		}
	}
	return true
}

// yieldRemaining is called at the end of an archive. It searches what is still in memory like a directory, and yields the
// nodes that it finds, or an error if there are none. It returns false if the consumer has stopped.
func (a *archive) yieldRemaining() bool {
	if one, ok := a.nodeAtRoot("/"); ok {
		return a.takeAndYield(one)
	}
	found, hasNode := a.findNodesBelow("/", 0)
	if !hasNode { // it may be one of several archives in a row
		where := ""
		hint := "; to read a log or a single file in the archive, unpack it first"
		if names, _ := a.files.Names("/"); len(names) == 1 {
			where = fmt.Sprintf(" in %q", names[0])
		}
		if a.nested {
			hint = "; if the nodes are in the archives inside, unpack the outer one"
		}
		return a.yield(Options{}, fmt.Errorf("no node was found%s: no directory has var/lib/kubelet%s", where, hint))
	}
	for _, f := range found {
		if f.archive != "" {
			f.err = fmt.Errorf("%q %w", f.archive, errNested)
		}
		// Nothing changes the archive any more, so these nodes can share it.
		if !a.yield(f.node, f.err) {
			return false
		}
	}
	return true
}

// tarName also matches what browsers and file managers make of a second copy: node.tar (1).gz.
var tarName = regexp.MustCompile(`\.tar( ?\(\d+\)| \d+)?$`)

// IsArchive reports whether a file is named like an archive.
func IsArchive(name string) bool {
	if input.IsCompanion(path.Base(name)) {
		return false
	}
	switch ext := path.Ext(name); ext {
	case ".gz", ".xz", ".zst", ".bz2":
		return tarName.MatchString(strings.TrimSuffix(name, ext))
	case ".tar", ".tgz", ".txz", ".tzst", ".tbz2", ".zip":
		return true
	}
	return false
}
