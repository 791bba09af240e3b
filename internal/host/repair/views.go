package repair

import (
	"context"
	"fmt"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Request says how to read a node, and what the user allows.
type Request struct {
	Where           host.Options
	AllowLoss, Boot bool
	// Reseal is set if the user wants to keep the content of the named files.
	Reseal bool
	// Flags returns the flags with which a suggested command reads the node that where describes. It may be nil.
	Flags func(where host.Options) assess.NodeFlags
	// Dir is set if the user has named the directory of one node, or files in it. Suggested commands then do the same.
	Dir *assess.NamedDir

	// files are the base names of the only state files that the plan for a node may change. Without any, it may change all.
	files []string
}

// Changes are what the user's flags describe, but the node does not have yet. Files that are meant for such a change are not
// meant for the present kubelet, so a job does not start it.
type Changes struct {
	Release           string // the release to install, or ""
	Settings, Machine bool
}

func (c Changes) exist() bool { return c != Changes{} }

// instructions returns a step for each change.
func (c Changes) instructions() (steps []string) {
	if c.Machine {
		steps = append(steps, "change the machine as your flags describe")
	}
	if c.Release != "" {
		steps = append(steps, "install kubelet "+c.Release)
	}
	if c.Settings {
		steps = append(steps, assess.ApplyOtherSettings)
	}
	return steps
}

// view is one way of reading a node.
type view struct {
	snap *node.Snapshot
	// options are those for assessing snap, so that suggested commands read the node in the same way.
	options assess.Options
}

// views are the readings of a node that a plan needs. Without flags that override or narrow anything, all three are the same.
type views struct {
	// asked is the node as the user's flags describe it. It decides only what is repaired.
	asked view
	// own is the whole node as systemd would start it now.
	own view
	// next is the whole node as it will start with the planned files. That is own, unless there are changes.
	next    view
	changes Changes
}

// viewsOf completes asked, the node that was read with where. It fails if a path in where cannot be read.
func (r Request) viewsOf(ctx context.Context, where host.Options, asked *node.Snapshot) (v views, err error) {
	if err := where.CheckOverrides(asked); err != nil {
		return views{}, fmt.Errorf("nothing was changed: %w", err)
	}
	v.asked = r.viewOf(where, asked)
	ownOptions, differs := where.WithoutOverrides(asked)
	if !differs {
		v.own, v.next = v.asked, v.asked
		return v, nil
	}
	v.own, err = r.readView(ctx, ownOptions)
	if err != nil {
		return views{}, err
	}
	own := v.own.snap
	if assess.IsForOtherRelease(asked) {
		v.changes.Release = asked.Releases[0]
	}
	v.changes.Settings = asked.HasOtherSettings() || asked.Dir != own.Dir
	v.changes.Machine = !machine.AreAlike(asked.Machine, own.Machine)
	switch {
	case !v.changes.exist():
		v.next = v.own
	case where.Only == "":
		v.next = v.asked
	default:
		where.Only = ""
		v.next, err = r.readView(ctx, where)
	}
	// A node that is read with the user's flags lacks these facts. They still decide whether a stopped kubelet comes back.
	if err == nil && v.changes.exist() && where.Flags != nil {
		next := *v.next.snap
		next.SwapIsOn, next.Credentials = own.SwapIsOn, own.Credentials
		v.next.snap = &next
	}
	return v, err
}

// readViews reads the node at root.
func (r Request) readViews(ctx context.Context, root string) (views, error) {
	where := r.Where
	where.Root = root
	asked, err := host.Read(ctx, where)
	if err != nil {
		return views{}, err
	}
	return r.viewsOf(ctx, where, asked)
}

func (r Request) readView(ctx context.Context, where host.Options) (view, error) {
	snap, err := host.Read(ctx, where)
	return r.viewOf(where, snap), err
}

func (r Request) viewOf(where host.Options, snap *node.Snapshot) view {
	v := view{snap: snap, options: assess.Options{PodList: where.Pods, Versions: r.Where.Versions}}
	if r.Flags != nil {
		v.options.Flags = r.Flags(where)
	}
	return v
}

// with returns the views after the same change to each snapshot. Views that were the same stay the same.
func (v views) with(change func(*node.Snapshot) *node.Snapshot) views {
	changed := map[*node.Snapshot]*node.Snapshot{}
	for _, each := range []*view{&v.asked, &v.own, &v.next} {
		if changed[each.snap] == nil {
			changed[each.snap] = change(each.snap)
		}
		each.snap = changed[each.snap]
	}
	return v
}
