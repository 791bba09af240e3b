package command

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// explainFit prints whether the kubelet would admit the pod of --fits, on the one node in paths or else on this node.
// Its error carries the exit code. If the pod needs devices, it also asks the running kubelet where those are.
func (o *explainOptions) explainFit(cmd *cobra.Command, paths []string) error {
	if o.who.Asked() {
		return errors.New("--fits cannot be combined with --cpu, --numa or --pod")
	}
	pod, err := o.readPod(cmd)
	if err != nil {
		return fmt.Errorf("--fits: %w", err)
	}
	place, err := o.oneNodeIn(cmd, paths)
	if err != nil {
		return err
	}
	if place == nil {
		return errors.New("--fits needs one node: give its directory or archive, or no path for this node")
	}
	w, err := o.nodeOptions(cmd)
	if err != nil {
		return err
	}
	w.Whole = admission.NewPod(pod).NeedsDevices() // Whole also asks the kubelet for the NUMA nodes of its devices
	result, err := o.assessNode(cmd, w, *place, false /* oneOfSeveral */)
	if err != nil {
		return err
	}
	if err := result.Snapshot.DeviceNodesErr; err != nil {
		printNote(cmd, "the kubelet could not be asked for its devices: "+err.Error())
	}
	fit := result.Fits(pod)
	err = report.WriteFit(cmd.OutOrStdout(), report.Format(o.output), pod.Name, fit, o.reportOptions())
	return exitAfterWrite(fit.Outcome(), err)
}

// readPod returns the pod of --fits: from a manifest file or, if that cannot be read, from a list such as
// cpu=8,memory=16Gi. The file is the user's, so --root does not apply.
func (o *explainOptions) readPod(cmd *cobra.Command) (*inventory.Spec, error) {
	arg := o.fits
	var spec *inventory.Spec
	text, err := new(rootFlag).readBytes(cmd, arg)
	switch {
	case err == nil:
		spec, err = inventory.ParseManifest(text)
		if !o.showSecrets {
			err = secret.ParseError(err)
		}
	case arg == "" || strings.Contains(arg, "="):
		spec, err = inventory.ParseRequests(arg)
	}
	return spec, err
}
