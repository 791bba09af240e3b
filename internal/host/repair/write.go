package repair

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Write replaces state files of one kubelet, or any single file, without stopping or starting anything. It fails if that
// kubelet runs or is about to start.
//
// Each files[i].Path is given as a path on the node at root. Write changes that field in place, to the path at which this process
// reaches the file: with the root /host, /var/lib/kubelet/x becomes /host/var/lib/kubelet/x.
func Write(ctx context.Context, root string, files []rewrite.File) error {
	if len(files) == 0 {
		return nil
	}
	job, err := newWriteJob(ctx, root, files)
	if err != nil {
		return fmt.Errorf("%w\nnothing was written", err)
	}
	releaseSignals := HoldSignals()
	defer releaseSignals()
	return job.Apply(ctx)
}

// CheckWrite returns the error that [Write] would meet, as far as that shows without writing.
func CheckWrite(ctx context.Context, root string, files []rewrite.File) error {
	if len(files) == 0 {
		return nil
	}
	job, err := newWriteJob(ctx, root, files)
	if err != nil {
		return err
	}
	checkIsStopped := job.checkNoKubeletRuns
	if job.Service != nil {
		checkIsStopped = job.checkServiceIsDown
	}
	if err := checkIsStopped(ctx); err != nil {
		return err
	}
	if err := job.openDir().CheckAttributes(files); err != nil {
		return err
	}
	return job.openDir().CheckAccess(files)
}

// newWriteJob returns the job that writes the files, and resolves their paths. It fails if their kubelet is running
// without a service that ckpt can ask.
func newWriteJob(ctx context.Context, root string, files []rewrite.File) (*Job, error) {
	// The first file shows which kubelet is concerned.
	o, _, err := ownerOf(host.Options{Root: root}, files[0].Path)
	if err != nil {
		return nil, err
	}
	plan := Plan{Files: files, Dir: o.dir, onNode: o.isNode}
	if dir, isStateFile := kubeletDirOf(root, files[0].Path); isStateFile && !o.isNode {
		plan.Dir, plan.onNode = dir, true // FindService then recognizes the kubelet by its directory, even if the files do not exist yet
	}
	if !plan.onNode {
		plan.Scope = NamedFiles
	}
	for i := range files {
		files[i].Path, err = resolvePath(root, files[i].Path)
		if err != nil {
			return nil, err
		}
	}
	job := &Job{Root: root, Plan: plan, Progress: func(string) {}, writeOnly: true}
	if err := job.FindService(ctx); err != nil {
		return nil, err
	}
	if plan.onNode && job.Service == nil {
		// There is no service to ask, so look for the kubelet's process and sockets. Any of its state files identifies it.
		anyStateFile := filepath.Join(plan.Dir, startup.CPUManagerState)
		waitSilently := func() {}
		if err := rewrite.CheckStopped(ctx, root, anyStateFile, waitSilently); err != nil {
			return nil, err
		}
	}
	return job, nil
}

// kubeletDirOf returns where this process reaches the directory of the kubelet that owns file, a path on the node at root.
// isStateFile is false if no kubelet owns it. A state file that is a link to elsewhere still belongs to the kubelet in whose
// directory the link is.
func kubeletDirOf(root, file string) (dir string, isStateFile bool) {
	parent, name := filepath.Split(file)
	parent, err := resolvePath(root, parent+".") // the "." is for a bare file name, whose parent is ""
	if err != nil {
		return "", false
	}
	return rewrite.KubeletDir(root, filepath.Join(parent, name))
}
