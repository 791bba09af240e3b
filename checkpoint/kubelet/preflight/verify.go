// Package preflight checks whether a node's kubelet will start, and whether its running pods will keep their CPUs, memory and
// devices. It is meant for upgrade controllers and node agents. [Verify] makes the same checks as the command ckpt verify, but
// its result lacks the command's notes.
//
// Verify changes nothing on the node. It checks the kubelet's state files and what they depend on. On most live nodes, it also
// checks swap, the kubeconfig, the client CA file and the certificates that the kubelet manages. It does not check the network, other
// certificates, or whether the container runtime works.
//
// If information that the answer depends on is missing, the outcome is unknown; see [Result.Gaps]. A problem that is certain without
// that information is still reported. As an exception, a copy of a node that has no information about containers is judged by its
// state files alone.
package preflight

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/setup"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// Options describe a planned change, so that it can be checked before it is made. With the zero Options, Verify checks the node as
// it is.
type Options struct {
	// Release is the kubelet to upgrade or roll back to: "1.37", "v1.37.2" or "next".
	Release string
	// Settings change the configuration, as ckpt verify --set does: "reservedSystemCPUs=0-3".
	// Each replaces the effective value, even one that a flag or a drop-in sets on the node.
	Settings []string
	// Pods is a list of pods in JSON or YAML, as for ckpt verify --pods: a marshalled PodList, or the output of kubectl get pods.
	// It may have the pods of other nodes too. Up to kubelet 1.32, a node with a device plugin and running pods needs this list.
	// Otherwise its outcome is unknown.
	Pods []byte
}

// Releases returns the kubelet releases that Verify can answer for, the oldest first.
func Releases() []string { return startup.Releases() }

// Verify checks the node at path. The path is "/" for this machine, a mount or a copy of a node's root directory, or an archive such
// as one from ckpt collect. Reading a live node requires root. If the kubelet of this machine is down, Verify runs
// systemctl show, to find out whether its unit has failed.
//
// Verify returns an error if path does not contain exactly one readable node, if an option is invalid or names an unknown release,
// or if ctx has ended. The outcome is then unknown. A node that can be read only in part, or that has an unknown kubelet, is not an
// error: the result has [Result.Gaps] instead.
//
// Verify is safe for concurrent use. The search for what damaged a file can take five seconds.
func Verify(ctx context.Context, path string, o Options) (Result, error) {
	result, err := verify(ctx, path, o)
	if ctx.Err() != nil { // what was cut short may look like a fault of the node
		err = ctx.Err()
	}
	if err != nil {
		return Result{}, fmt.Errorf("verify %q: %w", path, err)
	}
	return result, nil
}

func verify(ctx context.Context, path string, o Options) (Result, error) {
	release, known := host.ParseRelease(o.Release, host.Current, host.Next)
	if o.Release != "" && !known {
		return Result{}, fmt.Errorf("kubelet %q is not known; use one of %s", o.Release, strings.Join(startup.ReleaseRanges(Releases()), ", "))
	}
	for _, s := range o.Settings {
		if !strings.Contains(s, "=") {
			return Result{}, fmt.Errorf("the setting %q does not have the form FIELD=VALUE", s)
		}
	}
	w, err := findNode(ctx, path)
	if err != nil {
		return Result{}, err
	}
	w.Settings = o.Settings
	if o.Pods != nil {
		w.Pods = "-" // so that a suggested command gets the pods from kubectl
		w.Pipes = input.Pipes{w.Pods: input.NewPipe(bytes.NewReader(o.Pods))}
	}
	if known {
		w.Releases, w.Versions = []string{release}, []string{o.Release}
	}
	snap, err := host.ReadKubelet(ctx, setup.Reading(w))
	if err != nil {
		return Result{}, err
	}
	how := setup.Assessing(w, snap, "")
	if w.Archive == nil && w.Root != "" {
		how.Flags.Local = " --root " + termtext.ShellPath(w.Root)
	}
	ctx, cancel := context.WithTimeout(ctx, assess.Patience)
	defer cancel()
	result, err := assess.Node(ctx, snap, how)
	if err != nil {
		return Result{}, err
	}
	return resultOf(result), nil
}

// findNode returns the options for reading the only node at path.
func findNode(ctx context.Context, path string) (host.Options, error) {
	if path == "" {
		return host.Options{}, errors.New(`the path is empty; use "/" for this machine`)
	}
	path, err := filepath.Abs(path) // which also keeps "-" from meaning standard input
	if err != nil || path == "/" {
		return host.Options{}, err
	}
	if found := host.FindPlaces(host.Options{}, nil, []string{path}); found != nil {
		return found.Only(ctx)
	}
	f, err := host.NewFileReader("", nil).Stat(path)
	switch {
	case err != nil:
		return host.Options{}, err
	case f.IsDir():
		return host.Options{}, errors.New("no readable kubelet directory was found in this directory")
	}
	return host.Options{}, errors.New("this file is not a readable archive")
}
