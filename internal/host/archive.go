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
	// maxStreaming replaces maxWaiting once a node has been yielded before the end of the archive. The archive has then proved
	// too large for its nodes to wait for late files.
	maxStreaming = 8 << 20
	// If a node does not fit into memory, makeRoom drops the content of its largest files, until this many bytes of the priorities
	// Ordinary and Preferred remain.
	maxOrdinary  = 4 << 20
	maxPreferred = 16 << 20
	// maxHeld is the most bytes that an archive may take in memory. It includes state files, and the names of all files.
	maxHeld = 64 << 20
	maxPath = 4096 // bytes in a member's path, as in Linux
	// keepNoNode is the limit that makes yieldWaiting go through its whole queue.
	keepNoNode = 0
)

// NodesInArchive reads src, which has one archive or several in a row, and yields the options for reading each node in it.
// Every node must have a directory of its own in the archive. Memory use does not grow with the number of nodes. A yielded
// error describes a part of src that could not be read or searched.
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
	current      string   // the path of the member that was read last; "" at the end of the archive
	waiting      []string // the queue: directories that are probably nodes, or in a node; the oldest first
	trimmed      int      // the bytes that were in memory after makeRoom last called Trim
	hasYielded   bool     // a node has been taken out of the archive and yielded
	nested       bool     // one of the members is itself an archive
	firstIgnored error    // says why the first skipped member was skipped; nil if none was
}

// yieldNodes reads all members of one archive, and yields the nodes in it. To bound memory, it yields the oldest nodes
// before the end of the archive if it has to. It returns false if the consumer has stopped or reading has failed, so that
// no further archive should be read.
func (a *archive) yieldNodes(members unpack.Reader) bool {
	for {
		header, err := members.Next()
		if err == io.EOF {
			return a.finishArchive()
		}
		if err == nil {
			err = a.addMember(header, members)
		}
		if err != nil {
			if a.yieldWaiting(keepNoNode) { // the nodes before the damage can still be checked
				a.yield(Options{}, err)
			}
			return false
		}
		// Nodes wait in memory, because an archive may mix the files of several nodes. Once a node has been yielded before the
		// end, the archive has proved too large for that. Waiting then helps little, so a lower limit is used.
		maxBytes := maxWaiting
		if a.hasYielded {
			maxBytes = maxStreaming
		}
		if !a.yieldWaiting(maxBytes) || !a.makeRoom() {
			return false
		}
	}
}

// finishArchive is called after the last member of an archive. It yields the queued nodes, then the error about the first
// skipped member, and then the nodes that were never queued. It returns false if the consumer has stopped.
func (a *archive) finishArchive() bool {
	a.current = "" // no more files can follow, so the last node need not wait either
	if !a.yieldWaiting(keepNoNode) {
		return false
	}
	if a.firstIgnored != nil && !a.yield(Options{}, a.firstIgnored) {
		return false
	}
	return a.yieldRemaining()
}

// addMember adds one member of a tar file, whose content is in src, to the archive in memory. If the member's path shows
// that it belongs to a node, that node is queued for yielding. The metadata of macOS is skipped.
//
// A member that cannot be added is skipped too, and the first such case is described in a.firstIgnored. addMember returns
// an error only if reading src fails; the archive cannot be read any further then.
func (a *archive) addMember(header *tar.Header, src io.Reader) error {
	header.Name = path.Clean("/" + header.Name)
	if isWithin(header.Name, "/"+finderMetadata) {
		return nil
	}
	if len(header.Name) > maxPath {
		if a.firstIgnored == nil {
			a.firstIgnored = fmt.Errorf("%.64q… was skipped: the limit for a path is %d bytes", header.Name, maxPath)
		}
		return nil
	}
	a.current = header.Name
	content, err := contentToHold(header, src)
	if err != nil {
		return err
	}
	// If no node is found, noNodeError mentions the archives within this archive.
	a.nested = a.nested || content.Gap == errNested
	if err := a.Add(header, content); err != nil {
		if a.firstIgnored == nil {
			a.firstIgnored = notAddedError(header.Name, err)
		}
		return nil
	}
	if dir, ok := probableNodeDir(header.Name); ok {
		a.enqueue(dir)
	}
	return nil
}

// notAddedError tells the user why the member name was skipped. err is the error of [input.Archive.Add].
func notAddedError(name string, err error) error {
	if errors.Is(err, input.ErrTaken) { // the member's node has already been yielded
		return fmt.Errorf("%q comes long after the other files of its node and was ignored; "+
			"pack the files of each node together", name)
	}
	return fmt.Errorf("%q %w", name, err)
}

// probableNodeDir returns a directory that is probably a node, or in a node, judging only by the path of an archive member.
// ok is false unless the member lies in var/lib/kubelet, is a state file, or is the manifest of ckpt collect.
func probableNodeDir(member string) (dir string, ok bool) {
	if root, _, inKubeletDir := strings.Cut(member+"/", node.StateDir+"/"); inKubeletDir {
		return path.Clean("/" + root), true // such as /node-1 for /node-1/var/lib/kubelet/config.yaml
	}
	if IsStateName(path.Base(member)) || strings.HasSuffix(member, manifestFile) {
		return path.Dir(member), true
	}
	return "", false
}

// enqueue adds dir to the queue a.waiting, unless it is already there or the queue is full.
//
// The queue only serves to yield nodes early and in order. So nothing is lost when it is full: yieldRemaining finds the
// other nodes at the end.
func (a *archive) enqueue(dir string) {
	queued := len(a.waiting)
	if queued > 0 && a.waiting[queued-1] == dir { // the usual case, which needs no search
		return
	}
	const maxQueued = 2 * maxBehind // yieldWaiting normally keeps the queue within half this length
	isFull := queued > maxQueued
	if !isFull && !slices.Contains(a.waiting, dir) {
		a.waiting = append(a.waiting, dir)
	}
}

// isWithin reports whether the path name is dir or below it.
func isWithin(name, dir string) bool {
	return name == dir || strings.HasPrefix(name, strings.TrimSuffix(dir, "/")+"/")
}

// yieldWaiting frees memory by yielding the oldest nodes in the queue a.waiting. It goes on until at most maxBytes bytes of the
// archive are in memory, and the queue has at most maxBehind entries. If maxBytes is keepNoNode, it goes through the whole
// queue. It returns false if the consumer has stopped.
//
// The current node, which has the member that was read last (a.current), is never yielded here, because more of its files may
// follow. An entry of the queue is only a directory that looked like a part of a node. If it turns out to be in no node, it
// is dropped.
func (a *archive) yieldWaiting(maxBytes int) bool {
	holdsTooMuch := func() bool { return maxBytes == keepNoNode || a.Held() > maxBytes || len(a.waiting) > maxBehind }
	// The entries a.waiting[:kept] stay in the queue, because more of their files may follow. Each pass examines the entry
	// behind them, and either keeps it too or removes it.
	kept := 0
	dequeue := func() { a.waiting = slices.Delete(a.waiting, kept, kept+1) }
	for kept < len(a.waiting) && holdsTooMuch() {
		dir := a.waiting[kept]
		if isWithin(a.current, dir) { // the usual case for the current node, which needs no search for its root
			kept++
			continue
		}
		switch owner, isInNode := a.enclosingNode(dir); {
		case !isInNode:
			dequeue()
		case !isWithin(a.current, owner.Root): // dir is in an earlier node
			dequeue()
			if !a.takeAndYield(owner) {
				return false
			}
		case slices.Contains(a.waiting[:kept], owner.Root): // dir is in the current node, whose root is already kept
			dequeue()
		default: // dir is in the current node, whose root takes its place in the queue
			a.waiting[kept] = owner.Root
			kept++
		}
	}
	return true
}

// takeAndYield moves the files of a node out of the archive in memory into an archive of their own, and yields that node. It
// returns false if the consumer has stopped.
//
// The directories above the node would now look as if they had no node. So they are marked in a.nodeParents, which keeps a
// later search from reporting them as failed copies of a node.
func (a *archive) takeAndYield(found Options) bool {
	found.Archive = a.Take(found.Root)
	a.hasYielded = true
	for dir := path.Dir(found.Root); !a.nodeParents[dir]; dir = path.Dir(dir) { // this ends at "/", which is its own parent
		a.nodeParents[dir] = true
	}
	return a.yield(found, nil)
}

// makeRoom frees memory if too much of the archive is in memory, as happens with a copy of a node's whole disk. It returns false
// if the consumer has stopped, or if nothing of the archive remains.
//
// It first drops the contents of the largest unimportant files. If more than maxHeld bytes remain, it removes whole directories,
// the least important first. If it has to remove a directory with state files, it yields an error that says so.
func (a *archive) makeRoom() bool {
	a.trimmed = min(a.trimmed, a.Held()) // the size after the last trim, or less if nodes have been yielded since
	// Trim visits all files, which is slow, so the archive must grow by trimInterval bytes between two trims. Trim also loses
	// content, so it never runs below maxWaiting+trimInterval bytes, which leaves room for the nodes that wait in the queue.
	const trimInterval = 4 << 20
	nextTrimAt := max(a.trimmed, maxWaiting) + trimInterval
	if a.Held() > nextTrimAt {
		// Each call drops the largest files of one priority, until the others fit into the given number of bytes.
		a.Trim(input.Ordinary, maxOrdinary)
		a.Trim(input.Preferred, maxPreferred)
		a.trimmed = a.Held()
	}
	// Shed removes the files of a priority or lower from one directory. It returns that directory, or "" if no directory would
	// free minFreed bytes.
	const minFreed = maxHeld / 8
	for a.Held() > maxHeld {
		removedLesserFiles := a.Shed(input.Ordinary, minFreed) != "" || a.Shed(input.Preferred, minFreed) != ""
		if removedLesserFiles {
			continue
		}
		dir := a.Shed(input.Essential, minFreed) // this may remove any file, so it always finds a directory
		err := fmt.Errorf("%q was skipped: the limit for a node is %d MiB", dir, maxHeld>>20)
		nothingRemains := dir == "/" || dir == "" // the test for "" only guards against an endless loop
		if !a.yield(Options{}, err) || nothingRemains {
			return false
		}
	}
	return true
}

// yieldRemaining is called at the end of an archive. It searches what is still in memory like a directory, and yields the
// nodes that it finds. It also yields an error for each part that may be a node but cannot be checked. If the archive has no
// node at all, not even one that was yielded earlier, it yields a single error that says so. It returns false if the consumer
// has stopped.
func (a *archive) yieldRemaining() bool {
	if rootNode, ok := a.nodeAtRoot("/"); ok {
		return a.takeAndYield(rootNode)
	}
	found, everHadNode := a.findNodesBelow("/", startDepth) // everHadNode also counts nodes that were yielded and removed
	if !everHadNode {
		return a.yield(Options{}, a.noNodeError())
	}
	for _, m := range found {
		// An archive within an archive is not read, and is reported as an error.
		if m.archive != "" {
			m.err = fmt.Errorf("%q %w", m.archive, errNested)
		}
		// Nothing changes the archive any more, so these nodes can share it.
		if !a.yield(m.node, m.err) {
			return false
		}
	}
	return true
}

// noNodeError says that the archive has no node, and suggests what the user can do.
func (a *archive) noNodeError() error {
	where := ""
	if names, _ := a.files.Names("/"); len(names) == 1 {
		// The archive may be one of several in a row, and its top directory tells which.
		where = fmt.Sprintf(" in %q", names[0])
	}
	hint := "to read a log or a single file in the archive, unpack it first"
	if a.nested {
		hint = "if the nodes are in the archives inside, unpack the outer one"
	}
	return fmt.Errorf("no node was found%s: no directory has var/lib/kubelet; %s", where, hint)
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
