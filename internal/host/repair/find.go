package repair

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
)

// OwnRoot is the root of the node whose services systemctl controls. Only tests change it.
var OwnRoot = "/"

// FindService works out whether the plan concerns the kubelet of this machine, and sets j.OwnNode. If so, it sets j.Service
// to the systemd unit that runs that kubelet, if there is one.
//
// Of the user's options it uses only the root, so that flags which describe a copy can never make ckpt stop the real kubelet.
//
// It fails only if there are files to write and a running systemd does not answer. ckpt then cannot tell whether systemd is
// about to start a kubelet that would overwrite the files.
func (j *Job) FindService(ctx context.Context) error {
	root := j.Root
	if root == "" {
		root = strings.TrimSuffix(OwnRoot, "/") // "" outside tests
	}
	layout := host.ReadLayout(host.Options{Root: root})
	j.manualStop = layout.ManualStop
	j.OwnNode = j.Plan.concernsLocalKubelet(layout.Dir)
	canOnlyBeStoppedByHand := layout.Service == "" && layout.ManualStop != ""
	if !j.OwnNode || canOnlyBeStoppedByHand {
		return nil
	}
	unit := cmp.Or(layout.Service, "kubelet.service")
	exists, err := unitExists(ctx, unit)
	systemdDoesNotAnswer := err != nil && !errors.Is(err, exec.ErrNotFound) && bootedWithSystemd()
	if systemdDoesNotAnswer && len(j.Plan.Files) > 0 {
		return err
	}
	if !exists {
		return nil // processes and sockets have to show whether a kubelet runs
	}
	j.stateDir, _ = resolvePath(j.Root, layout.Dir) // on failure, the plan's directory is used
	j.Service = &systemd{unit: unit, kubelet: j.kubelet(), manual: layout.ManualStop}
	if len(j.Plan.Files) > 0 {
		j.missingFile = host.MissingFile(root)
	}
	return nil
}

// concernsLocalKubelet reports whether the plan is for the directory of this machine's kubelet, or writes one of that
// kubelet's state files. kubeletDir is that directory, as the kubelet knows it.
func (p *Plan) concernsLocalKubelet(kubeletDir string) bool {
	if p.onNode && isSameAsLocalFile(kubeletDir, p.Dir) {
		return true
	}
	for _, stateFile := range kubelet.Files() {
		for _, planned := range p.Files {
			if isSameAsLocalFile(stateFile.Path(kubeletDir), planned.Path) {
				return true
			}
		}
	}
	return false
}

// unitExists asks systemd whether it knows the unit. A unit whose file was deleted still exists until it is inactive.
func unitExists(ctx context.Context, unit string) (bool, error) {
	var properties map[string]string
	err := retry(func() (err error) {
		properties, err = unitProperties(ctx, unit, "LoadState,ActiveState")
		return err
	})
	if err != nil {
		return false, err
	}
	if properties["LoadState"] == "" { // systemctl has succeeded, but has said nothing about the unit
		return false, nil
	}
	noSuchUnit := properties["LoadState"] == "not-found" && properties["ActiveState"] == "inactive"
	return !noSuchUnit, nil
}

// statusTimeout keeps a check of the node from waiting for a systemd that hangs.
const statusTimeout = 5 * time.Second

// AskService asks systemd whether a unit has failed, and since when; it serves as [host.Options.AskService]. It returns
// nil if root is not this machine's, or if systemd does not answer.
func AskService(ctx context.Context, root, unit string) *host.ServiceStatus {
	isThisMachine := isSameAsLocalFile("/", cmp.Or(root, "/"))
	if !isThisMachine {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	// State also looks at the sockets in the kubelet's directory, but only to tell a starting kubelet from a running one. That
	// does not matter here, so the default directory will do even for a kubelet that uses another.
	service := &systemd{unit: unit, kubelet: rewrite.Kubelet{Root: root, Dir: filepath.Join(root, node.StateDir)}}
	state, err := service.State(ctx)
	if err != nil {
		return nil
	}
	status := &host.ServiceStatus{Failed: state.Phase.hasFailed(), Stopped: state.Phase == Stopped, Since: state.Since}
	if status.Failed {
		status.Staleness = staleness(ctx, unit, state.AsksForReload)
	}
	return status
}

// bootedWithSystemd reports whether this machine's process 1 is systemd.
func bootedWithSystemd() bool {
	name, _ := os.ReadFile(filepath.Join(OwnRoot, "proc/1/comm"))
	return string(name) == "systemd\n"
}

// isSameAsLocalFile reports whether two paths lead to the same existing file. local is a path as the kubelet of this
// machine knows it, and is looked up below OwnRoot. path is a path of this process.
func isSameAsLocalFile(local, path string) bool {
	return rewrite.IsSameFile(filepath.Join(OwnRoot, local), path)
}
