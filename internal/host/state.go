package host

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// readState reads the state files that are there, and the backups of cpu_manager_state, into Snapshot.Input. An
// unreadable file, or an unusable kubelet directory, adds a gap. If Options.Only names a kind of file, the other kinds are
// skipped, unless Options.Whole is set.
func (r *reader) readState() {
	// To admit a pod with devices, the kubelet writes the device manager's file and then allocated_pods_state. Each write also
	// drops the pods that were deleted by force. Between the two, such a pod seems to have lost its devices.
	const admissionTime, maxReads = 500 * time.Millisecond, 4
	earlierGaps := slices.Clip(r.snap.Gaps)
	for reads := 1; ; reads++ {
		began := time.Now()
		devicesWritten := r.readStateFiles()
		mayBeAdmitting := r.snap.Kubelet.Running && devicesWritten.After(began.Add(-admissionTime)) && !devicesWritten.After(time.Now())
		if !mayBeAdmitting || reads == maxReads {
			break
		}
		r.snap.Gaps = earlierGaps
		time.Sleep(admissionTime)
	}
	r.snap.Input.Cache = new(startup.Cache)
	r.snap.Input.Backups = r.readCPUStateBackups()
	r.checkKubeletDir()
}

// findBrokenLink looks for a link without a target among the directories that a starting kubelet creates. The kubelet exits if it
// cannot create one. A copy of a node often lacks the target of a link, so there only the directory with the state files counts.
func (r *reader) findBrokenLink() node.BrokenLink {
	dirs := []string{r.snap.Dir}
	if r.snap.Live && !r.snap.SOS {
		for _, name := range []string{"pods", "plugins", "plugins_registry", "pod-resources"} {
			dirs = append(dirs, path.Join(r.snap.Dir, name))
		}
		dirs = append(dirs, path.Dir(kubeletSocket))
	}
	for _, dir := range dirs {
		if _, err := r.files.stat(dir); input.ReasonOf(err) == input.DanglingLink {
			return node.BrokenLink{Dir: dir, Target: secret.Path(input.MissingTarget(err))}
		}
	}
	return node.BrokenLink{}
}

// isBehindBrokenLink reports whether a path of the node is below a link without a target. Such a path is not simply missing, because
// it may come back with the target.
func isBehindBrokenLink(snap *node.Snapshot, name string) bool {
	return snap.BrokenLink.Dir != "" && isWithin(name, snap.BrokenLink.Dir)
}

// readStateFiles reads each state file once, and returns when the device manager's file was written.
func (r *reader) readStateFiles() (devicesWritten time.Time) {
	in := &r.snap.Input
	in.Files = startup.Files{}
	in.Directories = map[string]bool{}
	for _, f := range filesInReadingOrder() {
		isWanted := r.opts.Only == "" || r.opts.Only == f.Kind || r.opts.Whole
		if !isWanted {
			continue
		}
		contents, err := r.files.root.ReadFile(r.files.pathInRoot(f.Path(in.RootDir)), nil)
		if f.Kind == kubelet.Device {
			devicesWritten = contents.Written
		}
		blob := contents.Bytes
		if r.opts.Bare && IsMissing(err) { // a copy of only the kubelet's directory may have the file outside its subdirectory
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
		case isBehindBrokenLink(r.snap, f.Path(in.RootDir)):
			r.snap.Gaps.Add(gap.StateFile, f.Path(in.RootDir), errors.New(r.snap.BrokenLink.String()))
		case input.IsAbsent(err): // the kubelet finds no file either
		default:
			r.snap.Gaps.Add(gap.StateFile, f.Path(in.RootDir), err)
		}
	}
	return devicesWritten
}

// filesInReadingOrder returns the state files with the device manager's file last. A kubelet writes that file before
// allocated_pods_state, so a pod that it admits between the two reads does not seem to have lost its devices.
func filesInReadingOrder() []kubelet.File {
	files := kubelet.Files()
	slices.SortStableFunc(files, func(a, b kubelet.File) int {
		return sorted.TrueFirst(a.Kind != kubelet.Device, b.Kind != kubelet.Device)
	})
	return files
}

// readCPUStateBackups returns the contents of the backups that ckpt fix has made of cpu_manager_state, by file name. It leaves
// out a backup that cannot be read.
func (r *reader) readCPUStateBackups() startup.Files {
	backups := startup.Files{}
	files := r.files.root.WithQuota(maxState, "backups")
	// Expand prefers the files in Known, and leaves out names that contain BackupMark. Either would hide the backups.
	files.Known = nil
	files.BackupMark = ""
	for item := range files.Expand([]string{r.files.pathInRoot(r.snap.Dir)}) {
		name := path.Base(item.Name)
		if !strings.HasPrefix(name, startup.CPUManagerState+rewrite.BackupMark) {
			continue
		}
		if content, err := item.Load(nil); err == nil {
			backups[name] = content.Bytes
		}
	}
	return backups
}

// readAcceptedLosses sets Snapshot.Accepted to the pods for which the user has told ckpt fix that they may lose their CPUs,
// memory or devices. There are none while a kubelet runs, because the losses have then already happened.
func (r *reader) readAcceptedLosses() {
	r.snap.Accepted = recordOrReplay(r, &r.facts.Accepted, func() map[string][]startup.Holder {
		if r.snap.Kubelet.Running || r.opts.beforeStop != nil {
			return nil
		}
		return r.lossesInFixLog()
	})
	if !r.snap.Collected {
		return
	}
	// The log that ckpt collect packs has no losses. If this log has any, ckpt fix was run later on the unpacked archive. For a
	// file that it has rewritten with a loss, that loss replaces the collected one, because only a file's last change counts.
	if later := r.lossesInFixLog(); len(later) > 0 {
		r.snap.Accepted = map[string][]startup.Holder{}
		maps.Copy(r.snap.Accepted, r.facts.Accepted)
		maps.Copy(r.snap.Accepted, later)
	}
}

// readResealed sets Snapshot.Resealed from the log of ckpt fix.
func (r *reader) readResealed() {
	log := r.readFixLog()
	for name, content := range sorted.All(r.snap.Input.Files) {
		if rewrite.IsResealed(log, name, content) {
			r.snap.Resealed = append(r.snap.Resealed, name)
		}
	}
}

// readFixLog returns the entries of the log that ckpt fix keeps in the kubelet's directory. There are none if the log cannot
// be read.
func (r *reader) readFixLog() []rewrite.Entry {
	log, _ := r.files.readFile(path.Join(r.snap.Dir, rewrite.Log))
	return rewrite.ParseLog(log)
}

// lossesInFixLog returns the pods that may lose their CPUs, memory or devices because ckpt fix has rewritten a state file with the
// user's consent. It reads them from the log of ckpt fix, and returns them by the name of the state file.
//
// Pods that no longer exist are left out. If that leaves no pod for a file, the file is left out too. A file with an empty list
// means something else: the user has accepted a loss, but ckpt fix could not name the pods.
func (r *reader) lossesInFixLog() map[string][]startup.Holder {
	log := r.readFixLog()
	if len(log) == 0 {
		return nil
	}
	accepted := map[string][]startup.Holder{}
	for _, f := range kubelet.Files() {
		name := path.Base(f.Name)
		loss := rewrite.LastFixOf(log, name, r.snap.Input.Files[name]).Cost
		if loss == nil || r.hasStartedSinceFix(f) {
			continue
		}
		affected := []startup.Holder{}
		for _, pod := range loss.Pods {
			_, isOnNode := r.snap.Pods[pod]
			if isOnNode || len(r.snap.Pods) == 0 { // if no pod of the node is known, any pod may still exist
				affected = append(affected, startup.Holder{Pod: pod})
			}
		}
		allPodsAreGone := len(loss.Pods) > 0 && len(affected) == 0
		if !allPodsAreGone {
			accepted[name] = affected
		}
	}
	return accepted
}

// hasStartedSinceFix reports whether a kubelet is known to have started after ckpt fix wrote f. An accepted loss has then
// happened, and is no risk of the next start.
func (r *reader) hasStartedSinceFix(f kubelet.File) bool {
	// Neither the file nor the log can be older than the fix, but each may have been written again since.
	for _, name := range []string{f.Path(r.snap.RootDir), path.Join(r.snap.Dir, rewrite.Log)} {
		if written := r.files.modTime(name); !written.IsZero() && lastStart(r.files).After(written) {
			return true
		}
	}
	return false
}

// checkKubeletDir checks the kubelet's --root-dir after the state files have been read. If the directory does not exist and no
// state file was found, it sets Snapshot.NoDir, since this machine may have no kubelet.
//
// If --root-dir is a relative path or is not a directory, the kubelet will probably fail, but ckpt cannot predict with which
// error. So the problem is recorded as missing evidence (a gap), and not as a failed start.
func (r *reader) checkKubeletDir() {
	in := &r.snap.Input
	_, err := r.files.readFile(r.snap.Dir) // this fails for a directory, and the error tells what is at the path
	foundStateFile := len(in.Files)+len(in.Directories) > 0 || r.snap.Gaps.Has(gap.StateFile)
	addGap := func(problem string) {
		// The gap needs the path of a file, and cpu_manager_state stands for all. A gap in any state file makes the answer unknown.
		file := path.Join(r.snap.Dir, startup.CPUManagerState)
		r.snap.Gaps.Add(gap.StateFile, file, errors.New(problem+", so the kubelet is unlikely to start"))
	}
	isFileOrBelowFile := err == nil || input.ReasonOf(err) == input.NotDirectory
	switch {
	case !strings.HasPrefix(r.snap.Dir, "/"):
		addGap("--root-dir is not an absolute path")
	case isFileOrBelowFile:
		addGap(fmt.Sprintf("%q is not a directory", r.snap.Dir))
	case IsMissing(err) && !foundStateFile:
		r.snap.NoDir = true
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
