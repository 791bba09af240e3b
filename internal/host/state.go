package host

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// readState reads the state files that are there, and the backups of cpu_manager_state, into Snapshot.Input. An
// unreadable file, or an unusable kubelet directory, adds a gap.
func (r *reader) readState() {
	in := &r.snap.Input
	in.Files = startup.Files{}
	in.Directories = map[string]bool{}
	in.Backups = startup.Files{}
	in.Cache = new(startup.Cache)
	for _, f := range kubelet.Files() {
		if r.opts.Only != "" && f.Kind != r.opts.Only && !r.opts.Whole {
			continue
		}
		blob, err := r.files.readFile(f.Path(in.RootDir))
		if r.opts.Bare && IsMissing(err) { // copied without its directory
			blob, err = r.files.readFile(node.StateDir + "/" + path.Base(f.Name))
		}
		switch name := path.Base(f.Name); {
		case err == nil:
			if blob == nil { // an empty file is not a missing one
				blob = []byte{}
			}
			in.Files[name] = blob
		case input.ReasonOf(err) == input.Directory:
			in.Directories[name] = true
		case input.IsAbsent(err): // the kubelet finds no file either
		default:
			r.snap.Gaps.Add(gap.StateFile, f.Path(in.RootDir), err)
		}
	}
	// Without Known and BackupMark, Expand lists the backups too, and not only the state files.
	all := r.files.root.WithQuota(maxState, "backups")
	all.Known = nil
	all.BackupMark = ""
	for item := range all.Expand([]string{r.files.pathInRoot(r.snap.Dir)}) {
		if name := path.Base(item.Name); strings.HasPrefix(name, startup.CPUManagerState+rewrite.BackupMark) {
			if c, err := item.Load(nil); err == nil {
				in.Backups[name] = c.Bytes
			}
		}
	}
	r.checkKubeletDir()
}

// readAcceptedLosses sets Snapshot.Accepted to the losses that the user has accepted with ckpt fix. There are none
// while a kubelet runs, because the losses have then already happened.
func (r *reader) readAcceptedLosses() {
	r.snap.Accepted = recordOrReplay(r, &r.facts.Accepted, func() map[string][]startup.Holder {
		if r.snap.Kubelet.Running {
			return nil
		}
		return r.lossesInFixLog()
	})
	if !r.snap.Collected {
		return
	}
	// ckpt collect packs no log, so one that is there comes from a fix of the unpacked archive.
	if later := r.lossesInFixLog(); len(later) > 0 {
		r.snap.Accepted = map[string][]startup.Holder{}
		maps.Copy(r.snap.Accepted, r.facts.Accepted)
		maps.Copy(r.snap.Accepted, later)
	}
}

// readFixLog returns the content of the log that ckpt fix keeps in the kubelet's directory. It is empty if the log cannot
// be read.
func (r *reader) readFixLog() []byte {
	log, _ := r.files.readFile(path.Join(r.snap.Dir, rewrite.Log))
	return log
}

// lossesInFixLog returns the pods for which the user has accepted a loss of assignments, according to the log of ckpt fix.
// The keys are the names of the rewritten state files. Pods that no longer exist are left out, and so is a file whose pods
// are all gone. An empty list means that ckpt fix could not name the pods.
func (r *reader) lossesInFixLog() map[string][]startup.Holder {
	log := r.readFixLog()
	if len(log) == 0 {
		return nil
	}
	accepted := map[string][]startup.Holder{}
	for _, f := range kubelet.Files() {
		name := path.Base(f.Name)
		cost := rewrite.CostOf(log, f.Name, r.snap.Input.Files[name])
		if cost == nil {
			continue
		}
		held := []startup.Holder{}
		for _, pod := range cost.Pods {
			if _, known := r.snap.Pods[pod]; known || len(r.snap.Pods) == 0 { // others are gone
				held = append(held, startup.Holder{Pod: pod})
			}
		}
		if len(held) > 0 || len(cost.Pods) == 0 {
			accepted[name] = held
		}
	}
	return accepted
}

// checkKubeletDir adds a gap if the kubelet's --root-dir is a relative path, or is not a directory. If the directory is
// missing and no state file was found, it sets Snapshot.NoDir instead.
func (r *reader) checkKubeletDir() {
	in := &r.snap.Input
	_, err := r.files.readFile(r.snap.Dir) // this fails for a directory, and the error tells what is at the path
	// With an unusable directory, the kubelet never starts its managers. Its error depends on what it checks first.
	unfit := ""
	switch {
	case !strings.HasPrefix(r.snap.Dir, "/"):
		unfit = "--root-dir is not an absolute path"
	case err == nil, input.ReasonOf(err) == input.NotDirectory: // it is a file, or below one
		unfit = fmt.Sprintf("%q is not a directory", r.snap.Dir)
	case IsMissing(err) && len(in.Files)+len(in.Directories) == 0 && !r.snap.Gaps.Has(gap.StateFile):
		r.snap.NoDir = true
	}
	if unfit != "" {
		err := errors.New(unfit + ", so the kubelet is unlikely to start")
		r.snap.Gaps.Add(gap.StateFile, path.Join(r.snap.Dir, startup.CPUManagerState), err)
	}
}

// recordedMemoryPolicy returns the policy in memory_manager_state; "" if that is missing or cannot be decoded.
func recordedMemoryPolicy(snap *node.Snapshot) string {
	if st := snap.MemoryState(); st != nil {
		return st.PolicyName
	}
	return ""
}

// staticCPUState returns the CPU manager's state if it is for the static policy. Its checksum may be wrong.
func staticCPUState(snap *node.Snapshot) *kubelet.CPUState {
	if st := snap.CPUState(); st != nil && st.PolicyName == config.CPUPolicyStatic {
		return st
	}
	return nil
}
