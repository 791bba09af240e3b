package host

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// Flags, configuration files and the checkpoints of drivers are masked before they enter the snapshot. So no answer can
// quote a secret from them, and a node and its collected archive get the same answer.

// maskLaunch returns found, the description of how the kubelet is launched, with possible secrets masked in its arguments and
// in the names of the vendor's flags. With Options.ShowSecrets it masks neither.
//
// It always clears a host name or a kubeconfig path that is not well formed. Both appear in the commands that ckpt suggests,
// where other text could reveal a secret or change the command.
func (r *reader) maskLaunch(found launch.Result) launch.Result {
	if !secret.IsHostName(found.Hostname) {
		found.Hostname = ""
	}
	if !secret.IsPath(found.Kubeconfig) {
		found.Kubeconfig = ""
	}
	if r.opts.ShowSecrets {
		return found
	}
	found.Args = slices.Clone(found.Args)
	found.Vendor.Flags = slices.Clone(found.Vendor.Flags)
	existsOnNode := launchHost{files: r.files}.Exists
	for i, text := range secret.Args(found.Args.Strings(), existsOnNode) {
		found.Args[i].Text = text
	}
	for i, name := range found.Vendor.Flags {
		found.Vendor.Flags[i] = secret.FlagName(name)
	}
	return found
}

// maskConfig returns the content of a configuration file with its secrets masked, unless Options.ShowSecrets is set.
func (opts Options) maskConfig(content []byte) []byte {
	if opts.ShowSecrets || len(content) == 0 {
		return content
	}
	return secret.Config(content)
}

// dropInvalidPodNames removes from Snapshot.Pods the names that no real pod can have, so that they never get into a
// suggested command. Such a pod is then shown by its UID.
func (r *reader) dropInvalidPodNames() {
	maps.DeleteFunc(r.snap.Pods, func(_ string, pod node.Pod) bool { return !isValidPodName(pod) })
}

// isValidPodName reports whether a pod's name and namespace are safe to print in a command. Both must have the form of a
// host name. The namespace must also look like an ordinary identifier, and not like a secret.
func isValidPodName(pod node.Pod) bool {
	return secret.IsHostName(pod.Name) && secret.IsHostName(pod.Namespace) && secret.IsID(pod.Namespace)
}

// maskParseError hides the text that a parser's error quotes from a user's document, since it may be a secret. It returns
// err unchanged if opts.ShowSecrets is set.
func (opts Options) maskParseError(err error) error {
	if opts.ShowSecrets {
		return err
	}
	return secret.ParseError(err)
}

// maskDriver returns a DRA driver's checkpoint with possible secrets masked, unless opts.ShowSecrets is set. It also sets the
// checkpoint's Driver field to driver. That is the name of the driver's directory, which is never masked.
func (opts Options) maskDriver(c dradriver.Checkpoint, driver string) dradriver.Checkpoint {
	if !opts.ShowSecrets {
		c = c.Masked()
	}
	c.Driver = driver
	return c
}
