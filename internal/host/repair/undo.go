package repair

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Undo returns a plan that takes back the last fix or migration on the node of the request. With names, it takes back only the
// last change of those files. If the log has nothing to undo, the plan's Unlogged lists the backups that the log does not know.
func Undo(ctx context.Context, r Request, names []string) (Plan, error) {
	o, onNode, only, err := r.ownerToUndo(names)
	if err != nil {
		return Plan{}, err
	}
	plan := Plan{Scope: LastFix, Dir: o.dir, onNode: o.isNode, Outlook: Unsure, Risks: unchecked, Harm: unchecked}
	if _, err := os.Stat(plan.Dir); errors.Is(err, os.ErrNotExist) {
		return plan, nil // without the directory, there is nothing to undo
	}
	if o.isNode {
		plan.oldLogDir = oldLogDir(o.root, cmp.Or(onNode, node.DeviceFile))
	} else if logDirs := r.logDirsOf(names); len(logDirs) > 0 {
		plan.Dir, plan.oldLogDir = logDirs[0], logDirs[len(logDirs)-1]
	}
	dir := rewrite.Open(r.Where.Root, plan.Dir)
	dir.OldLogDir = plan.oldLogDir
	earlierRun := readPending(rewrite.Kubelet{Root: r.Where.Root, Dir: dir.Path})
	if !r.finishesUndo(earlierRun, dir, only) {
		plan.Files, err = dir.PlanUndo(only)
		if err == nil && len(plan.Files) == 0 {
			plan.Unlogged, err = dir.UnloggedBackups(only)
		}
		if err != nil {
			return Plan{}, err
		}
	}
	plan.MissingDirs = map[string]string{}
	for file := range plan.Unlogged {
		if _, err := os.Stat(filepath.Dir(file)); errors.Is(err, os.ErrNotExist) {
			plan.MissingDirs[file] = filepath.Dir(file)
		}
	}
	for _, f := range plan.Files {
		change := remedy.Change{File: filepath.Base(f.Path), New: f.New}
		if f.UndoesMigration {
			change.UndoesMigration = true
		}
		plan.Items = append(plan.Items, Item{Change: change, Path: f.Path})
	}
	if o.isNode {
		return r.withUndoForecast(ctx, plan, o.root)
	}
	return plan, nil
}

// ownerToUndo returns the owner of the first named file, the path by which a kubelet knows that file, and the paths at which
// this process reaches the files. Without names, it returns the node of the request.
func (r Request) ownerToUndo(names []string) (o owner, onNode string, only rewrite.Selection, err error) {
	if len(names) == 0 {
		dir, err := resolvePath(r.Where.Root, host.ReadLayout(r.Where).Dir)
		return owner{dir: dir, isNode: true, root: r.Where.Root}, "", nil, err
	}
	for i, name := range names {
		fileOwner, fileOnNode, err := ownerOf(r.Where, name)
		if err != nil {
			return o, "", nil, err
		}
		if i == 0 {
			o, onNode = fileOwner, fileOnNode
		}
		root := r.Where.Root
		if fileOwner.isNode {
			root, name = fileOwner.root, fileOnNode
		}
		path, err := resolvePath(root, name)
		if err != nil {
			return o, "", nil, err
		}
		only = append(only, path)
	}
	return o, onNode, only, nil
}

// logDirsOf returns the directories that have a log for the named files, which belong to no node. A fix is logged beside the
// file that it writes. A migration is logged where the state files are, which is another directory for the device file and for
// the target of a link.
func (r Request) logDirsOf(names []string) (dirs []string) {
	for _, name := range names {
		if dir, isStateFile := kubeletDirOf(r.Where.Root, name); isStateFile && hasLog(dir) {
			dirs = collections.AppendUnique(dirs, dir)
		}
		if dir := oldLogDir(r.Where.Root, name); dir != "" {
			dirs = collections.AppendUnique(dirs, dir)
		}
	}
	return dirs
}

// withUndoForecast adds to a plan what the node's own kubelet will do with the restored files. An undo must work on a node that
// cannot be assessed, so the start then stays unchecked. It fails only if the user has named an input that cannot be used.
func (r Request) withUndoForecast(ctx context.Context, chosen Plan, root string) (Plan, error) {
	plan := chosen
	plan.again = func(ctx context.Context) (Plan, error) { return r.withUndoForecast(ctx, chosen, root) }
	v, err := r.readViews(ctx, root)
	if err != nil {
		return Plan{}, err
	}
	v.next, v.changes = v.own, Changes{} // the restored files are not meant for any change
	restored := startup.Files{}
	for _, f := range plan.Files {
		if onNode, isUsed := host.UsedPath(root, v.own.snap.Dir, f.Path); isUsed {
			restored[filepath.Base(onNode)] = f.New
		}
	}
	if after, err := assess.AtNextStart(afterWriting(v.own.snap, restored), v.own.options); err == nil {
		plan.setForecast(v, after)
	}
	return plan, nil
}
