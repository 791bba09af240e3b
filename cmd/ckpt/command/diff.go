package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// diffOptions are the flags of ckpt diff.
type diffOptions struct {
	rootFlag
	console
	kind   string
	output string
}

func newDiff(env Env) *cobra.Command {
	var o diffOptions
	o.env = env
	cmd := &cobra.Command{
		Use:   "diff [flags] A B",
		Short: "Compare two state files, or the state files of two nodes",
		Long: `diff compares two state files of the same kind. If A and B are the directories
or archives of two nodes, it compares all their state files. Either A or B can
be - for standard input.

diff compares the content of the files, and ignores formatting and checksums. It
does not compare the machines or the kubelet's configuration.

Exit codes: 0 no differences; 1 the files differ; 2 wrong usage; 3 a file cannot
be read.`,
		Example: `  ckpt diff cpu_manager_state.bak /var/lib/kubelet/cpu_manager_state
  ckpt diff yesterday/var/lib/kubelet /var/lib/kubelet
  ckpt diff <(ssh node-1 sudo ckpt collect) <(ssh node-2 sudo ckpt collect)`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return fmt.Errorf("diff takes two files or nodes, but got %d", len(args))
			}
			if pipename.IsStdin(args[0]) && pipename.IsStdin(args[1]) {
				return errors.New("only one of the two paths can be standard input")
			}
			return nil
		},
		RunE: o.run,
	}
	o.rootFlag.addFlags(cmd)
	o.console.addFlags(cmd)
	cmd.Flags().StringVar(&o.kind, "kind", "", kindUsage())
	outputFlag(cmd, &o.output, textOrJSON...)
	return cmd
}

// run runs ckpt diff: it compares two files or two nodes, prints the differences, and ends with exit code 1 if there
// are any. If a file cannot be decoded, the exit code is 3, even if other files differ.
func (o *diffOptions) run(cmd *cobra.Command, args []string) error {
	args = o.pathsBelowRoot(cmd, args)
	a, b := args[0], args[1]
	flags := fileFlags{kind: o.kind}
	opts, err := flags.kubeletOptions(o.newReader(cmd))
	if err != nil {
		return err
	}
	pairs, nodes, err := o.readPairs(cmd, a, b)
	if err != nil {
		return asUndecided(err)
	}
	comparesNodes, secretsAreMasked := nodes != nil, anyIsCollected(nodes)
	diffs, undecodable := o.comparePairs(cmd, pairs, opts)
	// The text output can say that a file was left out, so it shows the other files. The JSON has no field for that.
	if undecodable != nil && (len(diffs) == 0 || o.output == "json") {
		return asUndecided(errNotCompared(undecodable))
	}
	code := diffExitCode(diffs, undecodable)

	show := o.reportOptions()
	if comparesNodes {
		show.Pod = podNames(nodes...)
	} else {
		show.Pod = podNamesForFiles(cmd.Context(), nil /* known */, o.root, args)
	}
	if o.output == "json" {
		if secretsAreMasked {
			printNote(cmd, maskedSecretsNote)
		}
		return exitAfterWrite(code, report.WriteDiffsJSON(cmd.OutOrStdout(), diffs, comparesNodes, show))
	}
	for _, file := range undecodable { // these come first, so that the first line is never an all-clear
		if err := o.printProse(cmd, file.name+" could not be compared: "+file.err.Error()+"."); err != nil {
			return asUndecided(err)
		}
	}
	if err := report.WriteDiffs(cmd.OutOrStdout(), diffs, show); err != nil {
		return asUndecided(err)
	}
	return exitAfterWrite(code, o.printProse(cmd, whatDiffLeavesOut(comparesNodes, secretsAreMasked)))
}

// diffExitCode returns the exit code of ckpt diff. Unlike in ckpt verify, 3 wins over 1.
func diffExitCode(diffs []report.Diff, undecodable []undecodableFile) exitCode {
	switch {
	case len(undecodable) > 0:
		return exitUndecided
	case slices.ContainsFunc(diffs, func(d report.Diff) bool { return !d.Same }):
		return exitBad
	}
	return exitGood
}

const maskedSecretsNote = "diff cannot compare secrets that ckpt collect has masked."

// whatDiffLeavesOut returns the last line of ckpt diff, which says what it has not compared.
func whatDiffLeavesOut(comparesNodes, secretsAreMasked bool) string {
	if !comparesNodes {
		return "diff does not compare checksums. Use ckpt verify to check them."
	}
	text := "diff does not compare machines, kubelet configurations or checksums. Use ckpt verify to check each node."
	if secretsAreMasked {
		text += " " + maskedSecretsNote
	}
	return text
}

// anyIsCollected reports whether any of the nodes was read from an archive of ckpt collect, in which secrets are masked.
func anyIsCollected(nodes []*node.Snapshot) bool {
	return slices.ContainsFunc(nodes, func(n *node.Snapshot) bool { return n.Collected })
}

// undecodableFile is a state file that could not be compared, because one of its two versions cannot be decoded.
type undecodableFile struct {
	name string // without a directory
	err  error
}

// comparePairs returns the differences of each pair of files that can be decoded, and lists the other pairs.
func (o *diffOptions) comparePairs(cmd *cobra.Command, pairs [][2]namedBlob, opts kubelet.Options) (diffs []report.Diff, undecodable []undecodableFile) {
	for _, pair := range pairs {
		diff, err := o.compareFiles(cmd, pair, opts)
		if err != nil {
			undecodable = append(undecodable, undecodableFile{name: path.Base(pair[0].name), err: err})
			continue
		}
		diffs = append(diffs, diff)
	}
	return diffs, undecodable
}

// errNotCompared returns the error that names the files that could not be compared, and says what to do.
func errNotCompared(files []undecodableFile) error {
	var reasons []string
	for _, file := range files {
		reasons = append(reasons, file.err.Error())
	}
	return fmt.Errorf("%s; to see what is wrong, run ckpt verify with the same paths", strings.Join(reasons, "; "))
}

// namedBlob is the name and the bytes of a file. The bytes are nil if the file does not exist.
type namedBlob struct {
	name string
	blob []byte
}

// readPairs returns the files to compare for the paths a and b. Two files are one pair. Two nodes give a pair for each
// state file, and their snapshots are returned too. A node and a file together are an error.
func (o *diffOptions) readPairs(cmd *cobra.Command, a, b string) (pairs [][2]namedBlob, nodes []*node.Snapshot, err error) {
	atA, aIsNode, errA := nodeAt(cmd, o.root, a)
	atB, bIsNode, errB := nodeAt(cmd, o.root, b)
	if err := errors.Join(errA, errB); err != nil {
		return nil, nil, err
	}
	switch {
	case aIsNode && bIsNode:
		return readNodePairs(cmd, [2]string{a, b}, [2]host.Options{atA, atB})
	case aIsNode:
		return nil, nil, o.errNodeAndFile(cmd, a, b)
	case bIsNode:
		return nil, nil, o.errNodeAndFile(cmd, b, a)
	}
	var pair [2]namedBlob
	for i, file := range []string{a, b} {
		blob, err := o.readBytes(cmd, file)
		if err != nil {
			return nil, nil, err
		}
		pair[i] = namedBlob{name: file, blob: orEmpty(blob)} // nil would mean that the file is missing
	}
	return [][2]namedBlob{pair}, nil, nil
}

// errNodeAndFile returns the error for an attempt to compare a node with a file. If the file cannot be read, that error
// is returned instead, so that the mistyped path of a second node is reported as missing.
func (o *diffOptions) errNodeAndFile(cmd *cobra.Command, nodeDir, file string) error {
	blob, err := o.readBytes(cmd, file)
	switch {
	case err != nil:
		return err
	case len(blob) == 0 && pipename.Is(file):
		return fmt.Errorf("%s is empty; check the command that should write it", report.DisplayName(file))
	case len(blob) == 0:
		return fmt.Errorf("%q is empty, so it cannot be compared with the node in %q", file, nodeDir)
	}
	return fmt.Errorf("%q is a node, and %q is a single file", nodeDir, file)
}

// readNodePairs reads the two nodes at places, and pairs their state files by name. args are the paths by which the
// user named the nodes, for messages. If only one node has a file, the other half of that pair has a nil blob.
func readNodePairs(cmd *cobra.Command, args [2]string, places [2]host.Options) (pairs [][2]namedBlob, nodes []*node.Snapshot, err error) {
	for i, where := range places {
		n, err := host.Read(cmd.Context(), where)
		if err != nil {
			return nil, nil, err
		}
		if denied := n.Gaps.Denied(); denied != nil {
			return nil, nil, fmt.Errorf("%q: %s cannot be read: permission denied; try sudo", args[i], denied.Path)
		}
		if unreadable := n.Gaps.Find(gap.StateFile); unreadable != nil { // such a file must not be reported as missing
			return nil, nil, fmt.Errorf("%q: %w", args[i], unreadable.Err)
		}
		nodes = append(nodes, n)
	}
	// If one node's secrets are masked, the other's must be masked too, or each secret would count as a difference.
	if anyIsCollected(nodes) {
		host.MaskAlike(cmd.Context(), nodes)
	}
	for _, f := range kubelet.Files() {
		var pair [2]namedBlob
		for i, where := range places {
			pair[i] = namedBlob{name: where.StatePath(nodes[i], f), blob: nodes[i].Input.Files[path.Base(f.Name)]}
			if where.Archive != nil {
				pair[i].name = path.Join(args[i], pair[i].name)
			}
		}
		if pair[0].blob != nil || pair[1].blob != nil {
			pairs = append(pairs, pair)
		}
	}
	return pairs, nodes, nil
}

// nodeAt reports whether dir, a path below root, is a node, and returns the options for reading that node. A node is a
// copy or an archive of one node's files, or just a kubelet's directory with at least one readable state file.
func nodeAt(cmd *cobra.Command, root, dir string) (where host.Options, isNode bool, err error) {
	found, err := onlyNode(cmd, root, dir)
	if err != nil {
		return host.Options{}, false, err
	}
	if found != nil {
		return *found, true, nil
	}
	reader := host.NewFileReader(root, nil /* pipes */)
	hasStateFile := slices.ContainsFunc(kubelet.Files(), func(f kubelet.File) bool {
		_, err := reader.ReadFile(path.Join(dir, f.Name), nil)
		return err == nil
	})
	return host.Options{Root: path.Join(root, dir), Bare: true}, hasStateFile, nil
}

// compareFiles decodes a pair of files, of which one may be missing, and returns their differences.
//
// Some formats store their state twice, with a legacy half for older kubelets. A note is printed if that half contradicts the
// rest of its file. The files count as different if one has such a contradiction in a field where the other has none. If
// nothing else differs, the text shows the differences of the legacy halves.
func (o *diffOptions) compareFiles(cmd *cobra.Command, pair [2]namedBlob, opts kubelet.Options) (report.Diff, error) {
	a, b := pair[0], pair[1]
	if a.blob == nil || b.blob == nil {
		return report.DiffOfMissing(a.name, b.name, a.blob == nil), nil
	}
	old, err := decodeForDiff(a, opts)
	if err != nil {
		return report.Diff{}, err
	}
	if opts.Kind == "" {
		opts.Kind = old.Kind // both are meant to be of one kind
	}
	now, err := decodeForDiff(b, opts)
	if err != nil {
		return report.Diff{}, err
	}
	legacyA, legacyB := legacyHalfDifferences(old), legacyHalfDifferences(now)
	// The legacy halves must differ if they contradict the rest of their files in different fields.
	halvesDiffer := !slices.Equal(legacyA, legacyB)
	diff := report.DiffOf(a.name, b.name, old, now, halvesDiffer)
	shown := "diff shows only the copy for newer kubelets, so run ckpt verify to see the change"
	if halvesDiffer && len(diff.Differences) == 0 && o.output == "text" {
		diff = report.DiffOf(a.name, b.name, legacyHalfOf(a.blob, old), legacyHalfOf(b.blob, now), halvesDiffer)
		shown = "the copies for newer kubelets are the same, so diff shows those for older kubelets"
	}
	for i, fields := range [][]string{legacyA, legacyB} {
		if len(fields) > 0 {
			printNote(cmd, fmt.Sprintf("%q: the copy of the state for older kubelets differs from the rest of the file (%s); %s",
				pair[i].name, strings.Join(fields, ", "), shown))
		}
	}
	return diff, nil
}

// legacyHalfOf returns the verdict on what an older kubelet reads of blob. It returns whole, the verdict on all of blob, if that
// part cannot be decoded.
func legacyHalfOf(blob []byte, whole kubelet.Verdict) kubelet.Verdict {
	var members map[string]json.RawMessage
	if len(whole.Checksums) < 2 || json.Unmarshal(blob, &members) != nil {
		return whole
	}
	delete(members, "data")
	delete(members, "dataChecksum")
	half, _ := json.Marshal(members) // the members were just decoded
	if v := kubelet.Judge(half, kubelet.Options{Kind: whole.Kind}); v.Content != nil {
		return v
	}
	return whole
}

// legacyHalfDifferences returns the paths of the fields in which a file contradicts itself. Some formats store a second
// copy of the state for older kubelets, called the legacy half. The result has the fields in which that copy differs
// from the main state, and its checksum field if that is wrong.
func legacyHalfDifferences(v kubelet.Verdict) (paths []string) {
	for _, f := range v.Findings {
		if f.Code == finding.HalvesDiffer.Code || f.Code == finding.LegacyMismatch.Code {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

// hasMatchingChecksum reports whether any checksum matches, which shows that the content was decoded
// correctly even if no kubelet reads the file.
func hasMatchingChecksum(v kubelet.Verdict) bool {
	return slices.ContainsFunc(v.Checksums, func(c kubelet.Checksum) bool { return c.OK })
}

// decodeForDiff decodes a file for a comparison, and returns its verdict, which has the content. It fails if the
// content cannot be decoded reliably, or if opts.Kind is set and the file is of another kind.
func decodeForDiff(f namedBlob, opts kubelet.Options) (kubelet.Verdict, error) {
	v := judgeBytes(f.name, f.blob, opts)
	why := "the file cannot be decoded"
	if v.Kind == kubelet.Unknown {
		why = "it is not a state file of the kubelet"
	}
	if len(v.Findings) > 0 {
		why = v.Findings[0].Message
	}
	switch {
	case v.Content == nil || v.Kind == kubelet.Unknown:
		return v, fmt.Errorf("%q: %s", f.name, why)
	case v.State == kubelet.StateOther && !hasMatchingChecksum(v): // nothing confirms that the content was decoded correctly
		return v, fmt.Errorf("%q cannot be read as a file of kind %s: %s", f.name, v.Kind, why)
	}
	if opts.Kind != "" && v.Kind != opts.Kind {
		return v, fmt.Errorf("%q is a file of kind %s, not %s", f.name, v.Kind, opts.Kind)
	}
	return v, nil
}
