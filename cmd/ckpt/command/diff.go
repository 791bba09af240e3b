package command

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

type diffOptions struct {
	files
	display
	kind   string
	output string
}

func newDiff(env Env) *cobra.Command {
	var o diffOptions
	cmd := &cobra.Command{
		Use:   "diff [flags] A B",
		Short: "Compare two files or two nodes",
		Long: `diff shows what differs between two files of the same kind, or between all files of two
nodes if A and B are directories or archives. It compares what the files say, not how
they are written, and ignores checksums.

A or B can be - for standard input. Exit codes: 0 no difference; 1 they differ; 2 wrong
usage; 3 a file cannot be read.`,
		Example: `  ckpt diff cpu_manager_state.bak /var/lib/kubelet/cpu_manager_state
  ckpt diff yesterday/var/lib/kubelet /var/lib/kubelet`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return fmt.Errorf("diff takes two files, got %d", len(args))
			}
			if args[0] == input.Stdin && args[1] == input.Stdin {
				return errors.New("only one of the two can be standard input")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd, env, args[0], args[1]) },
	}
	o.files.addFlags(cmd)
	o.display.addFlags(cmd)
	cmd.Flags().StringVar(&o.kind, "kind", "", "`KIND` of the files (default: found by name and content)")
	complete(cmd, "kind", kinds())
	outputFlag(cmd, &o.output, textOrJSON...)
	return cmd
}

func (o *diffOptions) run(cmd *cobra.Command, env Env, a, b string) error {
	if !slices.Contains(textOrJSON, o.output) {
		return unknown("--output", o.output, textOrJSON)
	}
	question := question{kind: o.kind}
	opts, err := question.options(o.reader(cmd))
	if err != nil {
		return err
	}
	pairs, nodes, err := o.pairs(cmd, a, b)
	if err != nil {
		return undecided(err)
	}
	var all []report.Diff
	code := exitGood
	for _, pair := range pairs {
		d, err := compare(cmd, pair, opts)
		if err != nil {
			return undecided(err)
		}
		if !d.Same {
			code = exitBad
		}
		all = append(all, d)
	}
	show := o.display.options(env)
	show.Pod = podNames(nodes...)
	if nodes == nil {
		if show.Pod, err = namesFor(cmd.Context(), host.Options{Root: o.root}, b); err != nil {
			return undecided(err)
		}
	}
	if o.output == "json" {
		err = report.WriteDiffsJSON(cmd.OutOrStdout(), all, nodes != nil, show)
	} else {
		err = report.WriteDiffs(cmd.OutOrStdout(), all, show)
	}
	if err != nil {
		return undecided(err)
	}
	return exit(code)
}

// named is a file and its bytes; nil: there is no such file.
type named struct {
	name string
	blob []byte
}

// pairs returns what to compare: two files, or those of two nodes.
func (o *diffOptions) pairs(cmd *cobra.Command, a, b string) (pairs [][2]named, nodes []*node.Snapshot, err error) {
	atA, isA, errA := nodeAt(cmd, o.root, a)
	atB, isB, errB := nodeAt(cmd, o.root, b)
	if err := errors.Join(errA, errB); err != nil {
		return nil, nil, err
	}
	if isA != isB {
		dir, file := a, b
		if isB {
			dir, file = b, a
		}
		if _, err := o.read(cmd, file); err != nil {
			return nil, nil, err
		}
		return nil, nil, fmt.Errorf("%q is the directory of a node, and %q is a file", dir, file)
	}
	if !isA {
		var pair [2]named
		for i, path := range []string{a, b} {
			blob, err := o.read(cmd, path)
			if err != nil {
				return nil, nil, err
			}
			pair[i] = named{path, notNil(blob)}
		}
		return [][2]named{pair}, nil, nil
	}
	args, places := []string{a, b}, []host.Options{atA, atB}
	for i, where := range places {
		n, err := host.Read(cmd.Context(), where)
		if err != nil {
			return nil, nil, err
		}
		if g := n.Gaps.Denied(); g != nil {
			return nil, nil, fmt.Errorf("%q: %s cannot be read: permission denied; try sudo", args[i], g.Path)
		}
		if g := n.Gaps.Find(gap.StateFile); g != nil { // it must not look like a missing file
			return nil, nil, fmt.Errorf("%q: %w", args[i], g.Err)
		}
		nodes = append(nodes, n)
	}
	if host.MaskAlike(cmd.Context(), nodes) {
		note(cmd, "values that ckpt collect masks are not compared")
	}
	for _, f := range kubelet.Files() {
		var pair [2]named
		for i, where := range places {
			pair[i] = named{where.StatePath(nodes[i], f), nodes[i].Input.Files[path.Base(f.Name)]}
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

// nodeAt returns the node in an archive or a directory, which may have only state files.
func nodeAt(cmd *cobra.Command, root, dir string) (host.Options, bool, error) {
	if at, err := onlyNode(cmd, root, dir); err != nil {
		return host.Options{}, false, err
	} else if at != nil {
		return *at, true, nil
	}
	r := host.Reader(root, nil)
	return host.Options{Root: path.Join(root, dir), Bare: true}, slices.ContainsFunc(kubelet.Files(), func(f kubelet.File) bool {
		_, err := r.ReadFile(path.Join(dir, f.Name), nil)
		return err == nil
	}), nil
}

func notNil(blob []byte) []byte { return append([]byte{}, blob...) }

// compare compares two files.
func compare(cmd *cobra.Command, pair [2]named, opts kubelet.Options) (report.Diff, error) {
	a, b := pair[0], pair[1]
	if a.blob == nil || b.blob == nil {
		return report.DiffOfMissing(a.name, b.name, a.blob == nil), nil
	}
	old, err := content(a, opts)
	if err != nil {
		return report.Diff{}, err
	}
	if opts.Kind == "" {
		opts.Kind = old.Kind // both are meant to be of one kind
	}
	now, err := content(b, opts)
	if err != nil {
		return report.Diff{}, err
	}
	// What is compared is what the newest kubelet reads. An older one reads the
	// other half of a file in two halves.
	x, y := oddHalf(old), oddHalf(now)
	for _, f := range []struct {
		name string
		odd  []string
	}{{a.name, x}, {b.name, y}} {
		if len(f.odd) > 0 {
			note(cmd, fmt.Sprintf("%q: the half for older kubelets, which is not compared, says something else (%s)", f.name, strings.Join(f.odd, ", ")))
		}
	}
	return report.DiffOf(a.name, b.name, old, now, !slices.Equal(x, y)), nil
}

// oddHalf returns in what the halves of a file differ: fields that say different
// things and, if the half for older kubelets has a wrong sum, that one's name.
func oddHalf(v kubelet.Verdict) (paths []string) {
	for _, f := range v.Findings {
		if f.Code == finding.HalvesDiffer.Code || f.Code == finding.LegacyMismatch.Code {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

// understood reports whether a file that no kubelet reads says something that is
// known all the same: a matching checksum tells.
func understood(v kubelet.Verdict) bool {
	return slices.ContainsFunc(v.Checksums, func(c kubelet.Checksum) bool { return c.OK })
}

// content returns what a file says.
func content(f named, opts kubelet.Options) (kubelet.Verdict, error) {
	v := judge(f.name, f.blob, opts)
	why := "nothing in it can be read"
	if len(v.Findings) > 0 {
		why = v.Findings[0].Message
	}
	switch {
	case v.Content == nil || v.Kind == kubelet.Unknown:
		return v, fmt.Errorf("%q: %s", f.name, why)
	case v.State == kubelet.StateOther && !understood(v):
		return v, fmt.Errorf("%q cannot be read as a %s file: %s", f.name, v.Kind, why)
	}
	if opts.Kind != "" && v.Kind != opts.Kind {
		return v, fmt.Errorf("%q is a %s file, not a %s file", f.name, v.Kind, opts.Kind)
	}
	return v, nil
}
