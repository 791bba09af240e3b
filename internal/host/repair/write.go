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
	// Links are resolved only in the parent, because a kubelet owns a file by its name even if the file is a link to elsewhere.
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
	kubeletDir, isStateFile := rewrite.KubeletDir(filepath.Join(parent, name))
	if isStateFile {
		plan.Scope, plan.Dir = WholeNode, kubeletDir
	}
	job := &Job{Root: root, Plan: plan, Progress: func(string) {}, writeOnly: true}
	if err := job.FindService(ctx); err != nil {
		return err
	}
	if isStateFile && job.Service == nil {
		// There is no service to ask, so look for the kubelet's process and sockets. Any of its state files identifies it.
		anyStateFile := filepath.Join(kubeletDir, startup.CPUManagerState)
		waitSilently := func() {}
		if err := rewrite.CheckStopped(ctx, root, anyStateFile, waitSilently); err != nil {
			return fmt.Errorf("%w\nnothing was written", err)
		}
	}
	releaseSignals := HoldSignals()
	defer releaseSignals()
	return job.Apply(ctx)
}
