package sequences

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

func (n *node) checkLaws(r *run) {
	n.counts["runs"]++
	n.checkWrites(r)
	if !r.undo {
		n.checkPlanNamesChanges(r)
		n.checkEdits(r)
	}
	if !r.killed() {
		n.checkSteps(r)
		n.checkConsent(r)
		n.checkKubeletComesBack(r)
		n.checkPossibleRepair(r)
	}
	if r.resumes != nil {
		n.checkJobIsFinished(r)
	}
	if r.undo {
		n.checkUndo(r)
	} else {
		n.remember(r)
	}
	n.checkOverrides(r)
	n.rememberHeldStart(r)
}

func (n *node) checkOverrides(r *run) {
	if r.override.disagrees() && !r.undo && r.started() {
		n.t.Error("law 3: fix started a kubelet whose settings or machine differ from the flags")
	}
	if len(r.changed) == 0 {
		return
	}
	if r.override.disagrees() {
		n.counts["writes for other settings"]++
	}
	if r.override.isOneManager() {
		n.counts["writes for one manager"]++
	}
	if r.bySecondName {
		n.counts["writes by a second name"]++
	}
}

func (n *node) rememberHeldStart(r *run) {
	restored := files{}
	for _, name := range r.changed {
		restored[name] = r.after[name]
	}
	if r.resumes != nil {
		for _, name := range r.resumes.changed {
			restored[name] = r.after[name]
		}
	}
	switch {
	case r.holdsStart() && len(restored) > 0:
		n.held = restored
	case r.acted() && !(r.acceptsHeldStart && r.killed()):
		n.held = nil
	}
}

func (n *node) acceptsHeldStart(r *run) bool {
	for name, restored := range n.held {
		if r.before[name] != restored {
			return false
		}
	}
	isSameFile := r.names == nil || slices.Contains(slices.Collect(maps.Keys(n.held)), r.names[0])
	return n.held != nil && r.allowLoss && isSameFile
}

func matches(text, pattern string) bool { return regexp.MustCompile(pattern).MatchString(text) }

func withoutSpace(text string) string { return strings.Join(strings.Fields(text), "") }

func (r *run) plans(step string) bool { return strings.Contains("\n"+r.plan, "\n  "+step+" ") }

// plansFor reports whether the plan has these words in the row of a file, which may name other files too.
func (r *run) plansFor(name, words string) bool {
	return matches(r.plan, path.Base(name)+`[\w, ]*: .*`+words)
}

// namesPod reports whether text has a pod's name, or the start of its UID.
func (n *node) namesPod(text, uid string) bool {
	name := strings.Replace(n.podNames[uid], "_", "/", 1)
	return strings.Contains(text, uid[:8]) || (name != "" && strings.Contains(text, name))
}

// checkWrites checks the promises that hold for every write.
func (n *node) checkWrites(r *run) {
	mayWrite := r.isConfirmed() && (!r.boot || !n.podsRun)
	if !mayWrite && (r.acted() || !maps.Equal(r.before, r.after)) {
		n.t.Error("law 2: fix acted without consent")
	}
	if r.boot && (r.stopped() || r.started() || r.code != 0) {
		n.t.Error("fix --boot must leave the service alone, and exit 0")
	}
	for _, name := range differingKeys(r.before, r.after) {
		if !slices.Contains(stateFiles, name) && !matches(name, `ckpt-fix\.(log|pending)$|\.ckpt-backup-|(^|/)\.`) {
			n.t.Errorf("law 1: fix changed %s", name)
		}
	}
	for _, name := range r.changed {
		n.counts["writes"]++
		wasDown := r.unitBefore == stopped || r.unitBefore == failed
		wroteAfterStop := wasDown || (r.stopped() && r.atStop[name] == r.before[name])
		if !wroteAfterStop || (r.started() && r.atStart[name] != r.after[name]) {
			n.t.Errorf("%s was written while a kubelet could run", name)
		}
		if r.before[name].exists && !slices.Contains(slices.Collect(maps.Values(r.after)), r.before[name]) {
			n.t.Errorf("%s has no backup", name)
		}
		if !strings.Contains(r.plan, path.Base(name)) || (r.names != nil && !slices.Contains(r.names, name)) {
			n.t.Errorf("law 1: fix changed %s, which the plan or the command does not name", name)
		}
	}
}

// checkPlanNamesChanges compares each half of each written file with what it was.
func (n *node) checkPlanNamesChanges(r *run) {
	if matches(r.plan, `\d+ more`) { // a long list is summarised
		return
	}
	for _, name := range r.changed {
		oldReadable, oldUsed := halves(n.legible(r.before[name]))
		newReadable, newUsed := halves(r.after[name])
		decoded, _ := halves(r.before[name])
		isReplaced := r.plansFor(name, "without assignments") || (len(decoded) == 0 && r.plansFor(name, "rebuild"))
		if oldUsed == nil || isReplaced {
			continue
		}
		for _, c := range append(differingKeys(oldReadable, newReadable), differingKeys(oldUsed, newUsed)...) {
			n.counts["changed assignments"]++
			if !n.namesPod(r.plan, c.pod()) && !matches(r.plan, `\b`+c.name()+`\b`) {
				n.t.Errorf("law 1: the plan does not say that the entry of %s changes in %s", c, name)
				break
			}
		}
	}
}

func (n *node) checkSteps(r *run) {
	if !r.isConfirmed() || r.boot || (!r.acted() && r.code != 0) {
		return
	}
	for step, taken := range map[string]bool{"stop": r.stopped(), "change": len(r.changed) > 0, "start": r.started()} {
		if r.plans(step) != taken {
			n.t.Errorf("law 1: step %q is planned: %t, taken: %t", step, r.plans(step), taken)
		}
	}
}

func (n *node) checkConsent(r *run) {
	questions := strings.Count(r.output, "Continue?")
	if questions > 1 || (r.consent == typesYes && r.acted() && !strings.Contains(r.plan, "Continue?")) {
		n.t.Errorf("law 2: fix asked %d times, want once before it acts", questions)
	}
	if !r.started() || n.unit != running {
		return
	}
	for _, name := range targets {
		harmed := n.harmedBy(name, r.after[name])
		// Nothing on the node shows which devices the containers have, so ckpt has to trust a missing or valid file.
		isHidden := name == deviceFile && !slices.Contains(r.changed, name) && (!r.after[name].exists || n.reads(name, r.after[name]))
		// A restoration may drop the indentation of an approved edit.
		isSame := func(f file) bool { return withoutSpace(f.text) == withoutSpace(r.after[name].text) }
		if len(harmed) == 0 || isHidden || slices.ContainsFunc(n.approved, isSame) {
			continue
		}
		n.counts["harmful starts"]++
		if !r.allowLoss {
			n.t.Errorf("law 2: without --allow-loss, fix started the kubelet with a %s that harms %v", name, harmed)
		}
		for _, c := range harmed {
			isNamed := n.namesPod(r.plan, c.pod()) || (name == deviceFile && strings.Contains(r.plan, "devices"))
			if !isNamed {
				n.t.Errorf("law 2: the plan does not say that %s harms %s", name, c)
			}
		}
	}
}

// checkKubeletComesBack allows no excuse of a new risk, because the fake node does not change while ckpt runs.
func (n *node) checkKubeletComesBack(r *run) {
	staysDown := !r.plans("start") && matches(r.plan, `stopped|install kubelet`)
	if r.stopped() && !r.started() && !staysDown {
		n.t.Error("law 3: the kubelet was left stopped, and the plan did not say so")
	}
	if r.started() && n.unit != running && (r.code == 0 || (r.unitBefore == running && !r.undo)) {
		n.t.Error("law 3: the kubelet does not start with the files that fix left")
	}
	// A plan that was only shown may have the start as one of its own steps.
	if n.unit == stopped && !r.boot && !r.plans("start") {
		n.counts["endings with a stopped unit"]++
		if !matches(r.output, `(?s)the kubelet (is|was left) stopped.*systemctl start kubelet`) {
			n.t.Error("law 3: the kubelet is stopped, and fix does not say that or how to start it")
		}
	}
}

func (n *node) checkJobIsFinished(r *run) {
	n.counts["kills"]++
	killed := r.resumes
	wouldHaveFailed := killed.started() && !n.startsWith(killed.atStart)
	if killed.plans("start") && !r.started() && !wouldHaveFailed {
		n.t.Error("law 3: after the kill, the same command did not start the kubelet")
	}
	if killed.started() {
		if names := changedStateFiles(killed.atStart, r.after); len(names) > 0 {
			n.t.Errorf("law 3: %v would be different without the kill", names)
		}
	} else if killed.plans("change") && len(r.changed) == 0 {
		n.t.Error("law 3: after the kill, the same command did not write the files")
	}
}

// fix is one entry of the node's history: the changes of one run that no undo has taken back, by file.
type fix map[string]change

type change struct{ old, new file }

func (n *node) remember(r *run) {
	entry := fix{}
	for _, name := range r.changed {
		entry[name] = change{r.before[name], r.after[name]}
		if r.reseal || r.allowLoss {
			n.approved = append(n.approved, r.after[name])
		}
		if r.allowLoss && r.plans("impact") && r.plansFor(name, "rebuild") {
			n.lossy = append(n.lossy, r.after[name])
		}
	}
	n.history = append(n.history, entry)
}

// latestFix returns the position in the history of the fix that an undo must take back, and the files to restore. A file
// that already has its old content needs no undo.
func (n *node) latestFix(r *run) (position int, names []string) {
	for i, entry := range slices.Backward(n.history) {
		for _, name := range slices.Sorted(maps.Keys(entry)) {
			if (r.names == nil || slices.Contains(r.names, name)) && r.before[name] != entry[name].old {
				names = append(names, name)
			}
		}
		if names != nil {
			return i, names
		}
	}
	return 0, nil
}

func (n *node) checkUndo(r *run) {
	position, want := n.latestFix(r)
	isOutdated := slices.ContainsFunc(want, func(name string) bool { return r.before[name] != n.history[position][name].new })
	onlyStartIsLeft := r.resumes != nil && r.resumes.kill == beforeStart
	if r.acceptsHeldStart {
		onlyStartIsLeft = true
		n.counts["accepted starts after an undo"]++
		if r.isConfirmed() && !r.started() {
			n.t.Error("law 3: the advised --allow-loss has not started the kubelet")
		}
	}
	if isOutdated || onlyStartIsLeft || !r.isConfirmed() {
		want = nil
	}
	if !r.killed() && !slices.Equal(r.changed, want) {
		n.t.Errorf("law 4: the undo changed %v, want %v", r.changed, want)
		return
	}
	if isOutdated && !onlyStartIsLeft && !r.killed() && r.code == 0 {
		n.t.Error("law 4: the latest fix cannot be undone, but the undo exits 0")
	}
	for _, name := range r.changed {
		n.counts["undone writes"]++
		if !slices.Contains(want, name) || r.after[name] != n.history[position][name].old {
			n.t.Errorf("law 4: %s is not what it was before the latest fix", name)
		}
		for _, entry := range n.history[position:] {
			delete(entry, name)
		}
	}
}

func (n *node) checkEdits(r *run) {
	for _, name := range r.changed {
		if r.reseal {
			n.checkEditIsKept(r, name)
		} else if !r.allowLoss {
			n.checkNoEditIsSealed(r, name)
		}
	}
	// A fix of the whole node takes back an edit that contradicts the running containers.
	wouldBeUndone := func(name string) bool { return name != deviceFile && len(n.harmedBy(name, r.after[name])) > 0 }
	result := strings.TrimPrefix(r.output, r.plan)
	if r.reseal && slices.ContainsFunc(r.changed, wouldBeUndone) && matches(result, `ckpt fix --root `+root+`\n`) && !strings.Contains(result, "edit") {
		n.t.Error("law 5: the advice does not say that it undoes the edit")
	}
}

func (n *node) checkEditIsKept(r *run, name string) {
	n.counts["reseals"]++
	how := n.faults[r.before[name]]
	if how.edit == nil {
		return
	}
	uneditedReadable, _ := halves(how.from)
	readable, want := halves(r.before[name])
	if !maps.Equal(readable, uneditedReadable) {
		want = readable
	}
	if readable, used := halves(r.after[name]); !maps.Equal(readable, want) || !maps.Equal(used, want) || !n.reads(name, r.after[name]) {
		n.t.Errorf("law 5: the resealed %s has %v and %v, want a valid file with %v", name, readable, used, want)
	}
}

// checkNoEditIsSealed looks for an assignment that only an edit has brought into a file, and that now has a checksum.
func (n *node) checkNoEditIsSealed(r *run, name string) {
	if _, isStillEdited := n.faults[r.after[name]]; isStillEdited { // only the syntax was repaired
		return
	}
	oldReadable, oldUsed := halves(n.legible(r.before[name]))
	_, original := halves(n.original[name])
	_, sealed := halves(r.after[name])
	for c, assignment := range sealed {
		hasIt := func(f file) bool {
			_, used := halves(f)
			return used[c] == assignment
		}
		isKept := oldReadable[c] == assignment || oldUsed[c] == assignment
		// docs/safety.md allows these two repairs to keep the entries of containers that do not run.
		isExempt := (original[c] == "" || !n.podsRun) && r.plansFor(name, "(rebuild|entries that can still be read)")
		if isKept && !hasIt(n.original[name]) && !slices.ContainsFunc(n.approved, hasIt) {
			if isExempt {
				n.approved = append(n.approved, r.after[name])
				continue
			}
			n.t.Errorf("law 5: without --reseal, the edited entry of %s in %s got a checksum", c, name)
		}
	}
}

// checkPossibleRepair demands success if the request can repair everything that is wrong with the node.
func (n *node) checkPossibleRepair(r *run) {
	if r.undo || r.otherRelease || r.override.disagrees() || !r.isConfirmed() || (r.boot && (n.podsRun || r.unitBefore != stopped)) {
		return
	}
	if r.before[configFile] != n.original[configFile] {
		return
	}
	var broken []string
	for _, name := range targets {
		if n.isHealthy(name, r.before[name]) {
			continue
		}
		if !n.canRepair(r, name) {
			return
		}
		broken = append(broken, name)
	}
	// Until a kubelet has started with an accepted loss, the node is not healthy, and a further repair needs consent too.
	lossIsPending := slices.ContainsFunc(targets, func(name string) bool {
		return r.unitBefore != running && slices.Contains(n.lossy, r.before[name])
	})
	if lossIsPending && !r.allowLoss {
		return
	}
	n.counts["demanded repairs"] += len(broken)
	if len(broken) > 0 && r.code != 0 && !lossIsPending {
		n.t.Errorf("a repair of %v is possible, but fix exits %d", broken, r.code)
		return
	}
	for _, name := range broken {
		if !slices.Contains(r.changed, name) || (!r.reseal && !n.isHealthy(name, r.after[name])) {
			n.t.Errorf("a repair of %s is possible, but fix has not made it", name)
		}
	}
}

func (n *node) canRepair(r *run, name string) bool {
	isWholeNode := r.names == nil
	if !isWholeNode && !slices.Contains(r.names, name) {
		return false
	}
	f := r.before[name]
	how, isFaulty := n.faults[f]
	switch {
	case r.override.isOneManager():
		isChosen := (r.override == onlyCPU && name == cpuFile) || (r.override == onlyMemory && name == memoryFile)
		return isChosen && how.restorable && !r.reseal && n.isHealthy(name, how.from)
	case name == deviceFile && !n.podsRun: // no repair is needed
		return false
	case !isFaulty: // the file may only need adapting to the machine
		return isWholeNode && len(n.harmedBy(name, f)) == 0
	case how.edit == nil && !how.restorable: // the content is lost
		// Kubelet 1.34 needs a memory entry for a finished init container, and the fake node does not record its request.
		lacksEvidence := name == deviceFile || (name == memoryFile && n.release == "1.34")
		// Nor is anything known of the CPUs of a container that only a resealed edit of the memory file has invented.
		hasInventedContainer := strings.Contains(r.before[memoryFile].text, "sidecat")
		return isWholeNode && n.podsRun && !lacksEvidence && !hasInventedContainer
	case !n.isHealthy(name, how.from):
		return false
	case how.restorable:
		return !r.reseal
	case r.reseal:
		readable, used := halves(f)
		isAmbiguous := !maps.Equal(readable, used) && matches(f.text, `hecksum": ?0`) // nothing shows which half was edited
		return !isAmbiguous && (how.edit.effect == harmless || (how.edit.effect == risky && r.allowLoss))
	}
	return isWholeNode && n.podsRun && name == cpuFile && !n.reads(name, f)
}
