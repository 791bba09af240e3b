package command

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// explainFit prints whether the kubelet would admit the pod of --fits, on the one node in paths or else on this node.
// Its error carries the exit code. If the pod needs devices, it also asks the running kubelet where those are.
func (o *explainOptions) explainFit(cmd *cobra.Command, paths []string) error {
	if o.who.Asked() {
		return errors.New("--fits cannot be combined with --cpu, --numa or --pod")
	}
	pod, podArgument, err := o.readPod(cmd)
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
	where, err := o.nodeOptions(cmd)
	if err != nil {
		return err
	}
	result, err := o.assessNode(cmd, where, *place, false /* oneOfSeveral */)
	if err != nil {
		return err
	}
	newest := result.Answers[len(result.Answers)-1].Release
	if err := pod.CheckKnownTo(newest); err != nil {
		return fmt.Errorf("--fits: %w", err)
	}
	if err := result.Snapshot.DeviceNodesErr; err != nil {
		printNote(cmd, "the kubelet could not be asked for its devices: "+err.Error())
	}
	fit := result.Fits(pod, podArgument)
	err = report.WriteFit(cmd.OutOrStdout(), report.Format(o.output), pod.Name, fit, o.reportOptions())
	return exitAfterWrite(fit.Outcome(), err)
}

// readPod returns the pod that the value of --fits describes. That value is normally the path of a manifest, to which
// --root does not apply. If no such file can be read, it may be a list of requests, such as cpu=8,memory=16Gi.
//
// podArgument is the value of --fits for a command that ckpt may suggest running on the node. It is the list of requests as
// given, or the placeholder POD.yaml for a manifest, whose local path need not exist on that node.
func (o *explainOptions) readPod(cmd *cobra.Command) (spec *inventory.Spec, podArgument string, err error) {
	var withoutRoot rootFlag
	manifest, err := withoutRoot.readBytes(cmd, o.fits)
	mayBeList := o.fits == "" || strings.Contains(o.fits, "=")
	if err != nil && mayBeList {
		spec, err = inventory.ParseRequests(o.fits)
		return spec, o.fits, err
	}
	if err != nil {
		return nil, o.fits, err
	}
	spec, err = inventory.ParseManifest(manifest)
	if !o.showSecrets {
		err = secret.ParseError(err) // masks any text that the error quotes from the manifest
	}
	return spec, "POD.yaml", err
}
