// Package preflight says whether a node's kubelet will start, and whether its running pods keep
// their CPUs, memory and devices. [Verify] is the command ckpt verify as a call, for upgrade
// controllers and node agents.
//
// A program needs only [Verify], its [Options] and its [Result]. The many deprecated names are
// kept for older programs.
//
// It changes nothing on the node. Missing evidence makes an answer unknown where it matters, but
// a copy without any trace of containers is judged by its state files; see [Result.Gaps]. A problem
// that is certain without that evidence is still reported. It checks what the kubelet's state
// files depend on, not its network, its certificates or whether its container runtime works.
package preflight

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// Options ask about a change before it is made. The zero Options ask about the node as it is.
type Options struct {
	// Release is the kubelet to upgrade or roll back to: "1.37", "v1.37.2" or "next".
	Release string
	// Settings change the configuration, as ckpt verify --set does: "reservedSystemCPUs=0-3".
	// Each replaces the effective value, even one that a flag or a drop-in sets on the node.
	Settings []string
}

// Releases returns the kubelet releases that Verify can answer for, the oldest first.
func Releases() []string { return startup.Releases() }

// Verify answers for the one node at path: "/" for this machine, a mount or a copy of a node's
// root, or an archive such as that of ckpt collect. Reading a live node needs root.
//
// An error means that there is no answer: path does not hold exactly one readable node, an option
// is invalid or names an unknown release, or ctx has ended. The outcome is then unknown. A node
// that can be read only in part, or has an unknown kubelet, is no error, but has [Result.Gaps].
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
		return Result{}, fmt.Errorf("kubelet %q is not known, only %s", o.Release, strings.Join(startup.ReleaseRanges(Releases()), ", "))
	}
	for _, s := range o.Settings {
		if !strings.Contains(s, "=") {
			return Result{}, fmt.Errorf("the setting %q is not FIELD=VALUE", s)
		}
	}
	w, err := findNode(ctx, path)
	if err != nil {
		return Result{}, err
	}
	w.Settings = o.Settings
	if known {
		w.Releases, w.Versions = []string{release}, []string{o.Release}
	}
	snap, err := host.ReadKubelet(ctx, w)
	if err != nil {
		return Result{}, err
	}
	how := assess.Options{Settings: o.Settings, Copied: w.IsCopy(snap, "")}
	if w.Archive == nil && w.Root != "" {
		how.Flags = " --root " + termtext.ShellWord(w.Root)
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
		return host.Options{}, errors.New(`the path is empty; this machine is "/"`)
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
		return host.Options{}, errors.New("no readable kubelet directory was found in it")
	}
	return host.Options{}, errors.New("it is not a readable archive")
}
