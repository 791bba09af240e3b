package repair

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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
// Of the user's options it uses only the root, so that flags which describe a copy can never make ckpt stop the real
// kubelet. It fails only if there are files to write and a running systemd does not answer.
func (j *Job) FindService(ctx context.Context) error {
	l := host.ReadLayout(host.Options{Root: cmp.Or(j.Root, strings.TrimSuffix(OwnRoot, "/"))})
	j.manualStop = l.ManualStop
	// The plan concerns this machine's kubelet if it is for that kubelet's directory, or writes one of its state files.
	ours := j.Plan.Scope != NamedFiles && isSameAsLocalFile(l.Dir, j.Plan.Dir)
	for _, state := range kubelet.Files() {
		ours = ours || slices.ContainsFunc(j.Plan.Files, func(f rewrite.File) bool { return isSameAsLocalFile(state.Path(l.Dir), f.Path) })
	}
	j.OwnNode = ours
	onlyManualStop := l.Service == "" && l.ManualStop != ""
	if !ours || onlyManualStop {
		return nil
	}
	var properties map[string]string
	unit := cmp.Or(l.Service, "kubelet.service")
	err := retry(func() (err error) {
		properties, err = unitProperties(ctx, unit, "LoadState,ActiveState")
		return err
	})
	if err != nil && bootedWithSystemd() && len(j.Plan.Files) > 0 && !errors.Is(err, exec.ErrNotFound) {
		return err
	}
	noSuchUnit := properties["LoadState"] == "not-found" && properties["ActiveState"] == "inactive"
	if properties["LoadState"] == "" || noSuchUnit {
		return nil // processes and sockets have to show whether a kubelet runs
	}
	j.stateDir, _ = resolvePath(j.Root, l.Dir) // on failure, the plan's directory is used
	j.Service = &systemd{unit: unit, kubelet: j.kubelet(), manual: l.ManualStop}
	return nil
}

// statusTimeout keeps a check of the node from waiting for a systemd that hangs.
const statusTimeout = 5 * time.Second

// AskService asks systemd whether a unit has failed, and since when; it serves as [host.Options.AskService]. It returns
// nil if root is not this machine's, or if systemd does not answer.
func AskService(ctx context.Context, root, unit string) *host.ServiceStatus {
	if !isSameAsLocalFile("/", cmp.Or(root, "/")) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	service := &systemd{unit: unit, kubelet: rewrite.Kubelet{Root: root, Dir: filepath.Join(root, node.StateDir)}}
	state, err := service.State(ctx)
	if err != nil {
		return nil
	}
	return &host.ServiceStatus{Failed: state.Phase.hasFailed(), Since: state.Since}
}

// bootedWithSystemd reports whether this machine's process 1 is systemd.
func bootedWithSystemd() bool {
	name, _ := os.ReadFile(filepath.Join(OwnRoot, "proc/1/comm"))
	return string(name) == "systemd\n"
}

// isSameAsLocalFile reports whether two paths lead to the same existing file. local is a path as the kubelet of this
// machine knows it, and is looked up below OwnRoot. path is a path of this process.
func isSameAsLocalFile(local, path string) bool {
	a, errA := os.Stat(filepath.Join(OwnRoot, local))
	b, errB := os.Stat(path)
	return errA == nil && errB == nil && os.SameFile(a, b)
}
