package command

import (
	"cmp"
	"iter"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// fileNodes assesses state files as part of the nodes in whose directories they lie.
type fileNodes struct {
	o   *verifyOptions
	cmd *cobra.Command

	// cache keeps the list of --pods, which a pipe supplies only once.
	cache *host.Cache

	mu sync.Mutex
	// where and snap are the node that was read last. One is enough, since the files of a node come one after another.
	where host.Options
	snap  *node.Snapshot
	wait  podWait
	// worst has the worst outcome of the files that were assessed on each node. Its keys come from realDirOf.
	worst map[string]assess.Outcome
	// skippedNode is set once a flag has kept a file from being judged with its node.
	skippedNode bool
	// leftoverNotes are about the files that remain in the default directory, although their kubelet uses another one.
	leftoverNotes []string
	// settings say what flags such as --set mean for the files that are judged without a node. flagsForFiles sets them.
	settings fileSettings
}

// flagsRuleOutNode reports whether the flags force ckpt to judge files alone, even if they lie on a node. --kind and
// --policy do, because they apply only to single files. So does a --kubelet release whose start ckpt cannot simulate.
func (o *verifyOptions) flagsRuleOutNode() bool {
	return o.hasSingleFileFlags() || slices.ContainsFunc(o.releases, isOnlyForFiles)
}

// isOnlyForFiles reports whether a value of --kubelet names a release whose start ckpt cannot simulate.
func isOnlyForFiles(name string) bool {
	release, err := parseRelease(name)
	return err == nil && !slices.Contains(startup.Releases(), release)
}

// readNodeOf reads the node that a state file belongs to. For example, /host/var/lib/kubelet/cpu_manager_state belongs
// to the node below /host. The snapshot is kept in n.snap, because the next file is usually from the same node. snap is
// nil if the file is not in a kubelet's directory, or if the flags say to judge files alone.
//
// judgeOnNode is true if the file can be judged as part of that node. It is false, for example, if the kubelet does not
// use the file, or if the node's configuration and release are both unknown.
func (n *fileNodes) readNodeOf(name string) (snap *node.Snapshot, judgeOnNode bool, err error) {
	at, file, inKubeletDir := host.NodeOfFile(host.Options{Root: n.o.root}, name)
	if !inKubeletDir {
		return nil, false, nil
	}
	if n.o.flagsRuleOutNode() {
		n.skippedNode = true // the user gets a note about this at the end
		return nil, false, nil
	}
	if err := n.loadNode(at.Root); err != nil {
		return nil, false, err
	}
	if assess.Covers(n.snap, file) {
		return n.snap, true, nil
	}
	// The kubelet may know the file's directory by another name.
	usedAs, isUsed := host.PathInKubeletDir(n.o.newReader(n.cmd), at.Root, n.snap.Dir, name)
	hasMoved := func(f kubelet.File) bool { return f.Path(node.StateDir) == file && f.Path(n.snap.Dir) != file }
	if !isUsed && slices.ContainsFunc(kubelet.Files(), hasMoved) {
		n.leftoverNotes = collections.AppendUnique(n.leftoverNotes, "the kubelet has --root-dir="+n.snap.Dir+", so the files in "+
			path.Join(at.Root, node.StateDir)+" do not show whether it will start; check the whole node")
	}
	return n.snap, isUsed && assess.Covers(n.snap, usedAs), nil
}

// loadNode makes n.where and n.snap describe the node below root. It does not read the same node twice in a row.
func (n *fileNodes) loadNode(root string) (err error) {
	if n.snap != nil && n.where.Root == root {
		return nil
	}
	if n.snap == nil { // parse the flags for the first node; later nodes differ only in their root
		n.where, err = n.o.nodeOptions(n.cmd)
		if err != nil {
			return err
		}
	}
	n.where.Root, n.where.Cache = root, n.cache
	n.wait = podWait{}
	n.snap, err = host.Read(n.cmd.Context(), n.where)
	if err != nil {
		return readError(err)
	}
	return nil
}

// assessFile assesses a state file as part of the node that it lies in. It returns nil for a file that has to be
// judged alone, and is safe for concurrent use.
func (n *fileNodes) assessFile(name string) (*assess.Result, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, judgeOnNode, err := n.readNodeOf(name)
	if err != nil {
		return nil, err
	}
	if !judgeOnNode {
		return nil, nil
	}
	how := n.o.assessOptions(n.where, n.snap, false /* oneOfSeveral */)
	how.File, how.Dir = filepath.Base(name), n.dirOf(name)
	result, err := n.o.assessOnceSettled(n.cmd, n.where, n.snap, how, &n.wait)
	if err != nil {
		return nil, err
	}
	n.snap = result.Snapshot // the node's next file is judged by the latest reading
	if n.worst == nil {
		n.worst = map[string]assess.Outcome{}
	}
	dir := realDirOf(n.snap)
	n.worst[dir] = assess.Worse(n.worst[dir], result.Outcome)
	return result, nil
}

// realDirOf returns the absolute path of a node's kubelet directory, without links. It is the same however the user named the node.
func realDirOf(snap *node.Snapshot) string {
	dir, _ := new(input.Reader).Resolve(snap.HostDir)
	dir, _ = filepath.Abs(cmp.Or(dir, snap.HostDir))
	return dir
}

// notGood assesses each node in found as a whole, and yields the answers that are not good. Good files do not prove a good node,
// because a file may be missing, or may have been judged without its node. A node is left out if the answer for one of its files
// has already shown the same outcome.
func (n *fileNodes) notGood(found host.SingleFiles) iter.Seq2[report.File, error] {
	return func(yield func(report.File, error) bool) {
		places := found.Nodes
		if !n.o.flagsRuleOutNode() { // otherwise the user asks only about the files in a kubelet's directory
			places = slices.Concat(places, found.KubeletDirs)
		}
		if len(places) == 0 {
			return
		}
		o := *n.o
		o.kind, o.policy, o.releases = "", "", slices.DeleteFunc(slices.Clone(o.releases), isOnlyForFiles)
		flags, err := o.nodeOptions(n.cmd)
		if err != nil {
			yield(report.File{}, err)
			return
		}
		flags.Cache = n.cache
		for _, place := range places {
			f := report.File{Name: place.Path, Verdict: kubelet.Verdict{Kind: kubelet.Unknown, State: kubelet.StateUnreadable}}
			f.Failure = &report.Failure{Reason: string(input.Directory), Message: "is a node; check it on its own"}
			f.OnNode, err = o.assessNode(n.cmd, flags, place.Options, false /* oneOfSeveral */)
			outcome := f.Outcome(o.strict)
			// A copy of only the kubelet's directory has no machine, so it is normal that its outcome is unknown.
			isGoodEnough := outcome == assess.Good || (place.Bare && outcome == assess.Unknown)
			if err == nil && (isGoodEnough || n.worst[realDirOf(f.OnNode.Snapshot)] == outcome) {
				continue
			}
			if !isUsageError(err) { // f then says that the node must be checked on its own
				err = nil
			}
			if !yield(f, err) {
				return
			}
		}
	}
}

// dirOf says how a suggested ckpt fix reaches the named file and its node, which must have been read last. It returns nil for
// a file of this machine, or of the node at --root.
func (n *fileNodes) dirOf(name string) *assess.NamedDir {
	if n.where.Root == n.o.root {
		return nil
	}
	dir := n.o.namedDir(n.o.env, n.where.Root)
	dir.File = path.Join(n.o.root, name)
	if asTyped, _, _ := strings.Cut(dir.File, node.StateDir+"/"); rewrite.IsSameFile(asTyped, dir.Path) {
		dir.Path = asTyped
	}
	return dir
}

// question returns the question that the flags from flagsForFiles ask about each file. The names of pods come from the
// nodes of the files at paths, and from --pods and --containers.
func (n *fileNodes) question(flags *fileFlags, r *input.Reader, paths []string) (q judgement.Question, err error) {
	o := n.o
	q = judgement.Question{Policies: n.settings.policies, Unchecked: n.settings.unchecked, ShowSecrets: o.showSecrets}
	q.Options, err = flags.kubeletOptions(r)
	if err != nil {
		return q, err
	}
	if n.snap != nil {
		q.PodName = podNamesForFiles(n.cmd.Context(), n.snap.Pods, o.root, paths[1:])
		return q, nil
	}
	sources := host.Options{Root: o.root, Pipes: pipesOf(n.cmd), Containers: o.containers, Pods: o.pods, ShowSecrets: o.showSecrets}
	sources.Cache = n.cache
	listed, err := host.PodNames(sources)
	q.PodName = podNamesForFiles(n.cmd.Context(), listed, o.root, paths)
	if err != nil { // the names do not change the answer
		printNote(n.cmd, "pods are shown by UID: "+err.Error())
	}
	return q, nil
}

// flagsForFiles returns the flags with which the bytes of each file at paths are judged. Normally these are the user's
// flags, plus the feature gates of --set.
//
// If all files are judged as part of one node, the kubelet releases come from that node. The flags then have only those
// gates of --gates that affect a state file, because the assessment of the node covers the other gates and --set.
//
// As side effects, it reads the node of the first file into n.snap, and sets n.settings.
func (n *fileNodes) flagsForFiles(paths []string) (*fileFlags, error) {
	o := n.o
	flags := &fileFlags{releases: o.releases, gates: o.gates, policy: o.policy, kind: o.kind, containers: o.containers}
	snap, judgeOnNode, err := n.readNodeOf(paths[0])
	if err != nil {
		return nil, err
	}
	n.settings, err = o.fileSettings(n.cmd)
	if err != nil {
		return nil, err
	}
	if judgeOnNode && n.allOnOneNode(paths) {
		flags.releases = snap.Releases // the snapshot has resolved keywords such as "next" to releases
		flags.gates = onlyFileGates(o.gates)
	} else {
		flags.gates = slices.Concat(o.gates, n.settings.gates)
	}
	return flags, nil
}

// allOnOneNode reports whether all of paths lie in the kubelet's directory of the same node. paths must not be empty.
func (n *fileNodes) allOnOneNode(paths []string) bool {
	opts := host.Options{Root: n.o.root}
	first, _, _ := host.NodeOfFile(opts, paths[0])
	for _, path := range paths {
		location, _, inKubeletDir := host.NodeOfFile(opts, path)
		if !inKubeletDir || location.Root != first.Root {
			return false
		}
	}
	return true
}

// onlyFileGates returns those values of --gates, such as Name=true, whose feature gate affects a state file.
func onlyFileGates(gates []string) (kept []string) {
	for _, gate := range gates {
		name, _, _ := strings.Cut(gate, "=")
		if slices.Contains(gateNames(), name) {
			kept = append(kept, gate)
		}
	}
	return kept
}

// noteWhatWasNotChecked says why files were not checked against their node, if a flag or the kubelet's --root-dir is the reason.
func (n *fileNodes) noteWhatWasNotChecked() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.skippedNode {
		printNote(n.cmd, "the files were not checked against their node, because of --kind, --policy or a release that ckpt does not simulate")
	}
	for _, note := range n.leftoverNotes {
		printNote(n.cmd, note)
	}
}
