package repair

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Write replaces state files of one kubelet, or any single file, without stopping or starting anything. It fails if that
// kubelet runs or is about to start.
//
// Each files[i].Path is given as a path on the node at root. Write changes that field in place, to the path at which this process
// reaches the file: with the root /host, /var/lib/kubelet/x becomes /host/var/lib/kubelet/x.
func Write(ctx context.Context, root string, files []rewrite.File) (err error) {
	if len(files) == 0 {
		return nil
	}
	kubeletDir, isStateFile, err := kubeletDirOf(root, files[0].Path) // the first file shows which kubelet is concerned
	if err != nil {
		return err
	}
	for i := range files {
		files[i].Path, err = resolvePath(root, files[i].Path)
		if err != nil {
			return err
		}
	}
	plan := Plan{Files: files}
	if isStateFile {
		// FindService then recognizes the kubelet by its directory, even if the files do not exist yet.
		plan.onNode, plan.Dir = true, kubeletDir
	} else {
		plan.Scope, plan.Dir = NamedFiles, filepath.Dir(files[0].Path)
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

// kubeletDirOf returns where this process reaches the directory of the kubelet that owns file, a path on the node at root.
// isStateFile is false if no kubelet owns it. A state file that is a link to elsewhere still belongs to the kubelet in whose
// directory the link is.
func kubeletDirOf(root, file string) (dir string, isStateFile bool, err error) {
	parent, name := filepath.Split(file)
	parent, err = resolvePath(root, parent+".") // the "." is for a bare file name, whose parent is ""
	if err != nil {
		return "", false, err
	}
	dir, isStateFile = rewrite.KubeletDir(filepath.Join(parent, name))
	return dir, isStateFile, nil
}
