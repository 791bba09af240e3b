package repair

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Undo returns a plan that takes back the last fix on the node of the request. If name is not "", it takes back only the last
// fix of that file. If the log has nothing to undo, the plan's Unlogged lists the backups that the log does not know.
func Undo(ctx context.Context, r Request, name string) (Plan, error) {
	o, onNode, onlyPath, err := r.ownerToUndo(name)
	if err != nil {
		return Plan{}, err
	}
	plan := Plan{Scope: LastFix, Dir: o.dir, onNode: o.isNode, Outlook: Unsure, Risks: unchecked, Harm: unchecked}
	if _, err := os.Stat(plan.Dir); errors.Is(err, os.ErrNotExist) {
		return plan, nil // without the directory, there is nothing to undo
	}
	if o.isNode {
		plan.oldLogDir = oldLogDir(o.root, cmp.Or(onNode, deviceFile))
	}
	dir := rewrite.Open(plan.Dir)
	dir.Root, dir.OldLogDir = r.Where.Root, plan.oldLogDir
	earlierRun := readPending(rewrite.Kubelet{Root: dir.Root, Dir: dir.Path})
	if !r.finishesUndo(earlierRun, dir, onlyPath) {
		plan.Files, err = dir.PlanUndo(onlyPath)
		if err == nil && len(plan.Files) == 0 {
			plan.Unlogged, err = dir.UnloggedBackups(onlyPath)
		}
		if err != nil {
			return Plan{}, err
		}
	}
	for _, f := range plan.Files {
		plan.Items = append(plan.Items, Item{Change: remedy.Change{File: filepath.Base(f.Path), New: f.New}, Path: f.Path})
	}
	if o.isNode {
		return r.withUndoForecast(ctx, plan, o.root)
	}
	return plan, nil
}

// ownerToUndo returns the owner of the named file, the path by which a kubelet knows that file, and the path at which this
// process reaches it. Without a name, it returns the node of the request.
func (r Request) ownerToUndo(name string) (o owner, onNode, path string, err error) {
	root := r.Where.Root
	if name == "" {
		dir, err := resolvePath(root, host.ReadLayout(r.Where).Dir)
		return owner{dir: dir, isNode: true, root: root}, "", "", err
	}
	o, onNode, err = ownerOf(r.Where, name)
	if err != nil {
		return o, "", "", err
	}
	if o.isNode {
		root, name = o.root, onNode
	}
	path, err = resolvePath(root, name)
	return o, onNode, path, err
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
	if after, err := assess.AtNextStart(node.WithFiles(v.own.snap, restored), v.own.options); err == nil {
		plan.setForecast(v, after)
	}
	return plan, nil
}
