package repair

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Write replaces state files of one kubelet, or any single file, without stopping or starting anything. It fails if that
// kubelet runs or is about to start. The paths in files are paths on the node at root. Write changes them in place to the
// paths at which this process reaches the files.
func Write(ctx context.Context, root string, files []rewrite.File) (err error) {
	if len(files) == 0 {
		return nil
	}
	// The directory is the one that the kubelet looks in, wherever a link there leads.
	parent, name := filepath.Split(files[0].Path)
	parent, err = resolvePath(root, parent+".") // the "." is for a bare file name, whose parent is ""
	if err != nil {
		return err
	}
	for i := range files {
		files[i].Path, err = resolvePath(root, files[i].Path)
		if err != nil {
			return err
		}
	}
	plan := Plan{Scope: NamedFiles, Dir: filepath.Dir(files[0].Path), Files: files}
	j := &Job{Root: root, Plan: plan, Progress: func(string) {}, writeOnly: true}
	dir, ofKubelet := rewrite.KubeletDir(filepath.Join(parent, name))
	if ofKubelet {
		j.Plan.Scope, j.Plan.Dir = WholeNode, dir
	}
	if err := j.FindService(ctx); err != nil {
		return err
	}
	if ofKubelet && j.Service == nil {
		if err := rewrite.CheckStopped(ctx, root, filepath.Join(dir, startup.CPUManagerState), func() {}); err != nil {
			return fmt.Errorf("%w\nnothing was written", err)
		}
	}
	defer HoldSignals()()
	return j.Apply(ctx)
}
