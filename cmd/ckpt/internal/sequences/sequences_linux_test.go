package sequences

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

var (
	firstSeed = flag.Int("first", 0, "the first seed")
	cases     = flag.Int("cases", 0, "the number of sequences; by default, it depends on the effort")
)

func TestMain(m *testing.M) {
	effort.RelaxGC()
	effort.UseTmpfs()
	repair.OwnRoot = root
	repair.HoldSignals()() // the runtime must start its signal handling outside of a synctest bubble
	m.Run()
}

func TestSequences(t *testing.T) {
	const enoughForAllEvents = 20
	count := cmp.Or(*cases, effort.Cases(60, 1))
	counts := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		playSequence(t, seed, counts, true /* varies */)
	}
	t.Logf("%d sequences: %v", count, counts)
	if *firstSeed != 0 || count < enoughForAllEvents { // a few chosen seeds need not have every event
		return
	}
	for _, event := range events {
		if counts[event] == 0 {
			t.Errorf("the sequences had no %s, so a law was not checked", event)
		}
	}
}

// events are what the laws count. A law about an event that never happens would pass without a check.
var events = []string{"runs", "writes", "changed assignments", "harmful starts", "kills", "undone writes", "reseals", "demanded repairs",
	"writes for other settings", "writes for one manager", "writes by a second name", "accepted starts after an undo",
	"endings with a stopped unit", "followed steps"}

func TestRareSequences(t *testing.T) {
	for _, seed := range effort.Few(1, []int{
		323,   // a second repair, after the kubelet has started with an accepted loss
		564,   // a file needs a rebuild only once the kubelet has stopped
		1487,  // an edited file with checksum 0 looks like one of another release
		41977, // a resumed undo writes a file, and leaves the kubelet stopped
	}) {
		playSequence(t, seed, map[string]int{}, false /* varies */)
	}
}

func playSequence(t *testing.T, seed int, counts map[string]int, varies bool) {
	t.Run(fmt.Sprint(seed), func(t *testing.T) {
		n := newNode(t, seed, counts, varies)
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.sometimes(3) {
			n.playMistake()
		}
		for range 3 {
			n.playIncident()
		}
		if n.sometimes(3) {
			n.playHeldUndo()
		}
	})
}

// playIncident breaks something, and lets an operator react.
func (n *node) playIncident() {
	name, edited := pick(n, targets...), n.oneIn(2)
	if edited {
		name = n.editFile()
	}
	if !edited || n.oneIn(4) {
		n.damage(name)
	}
	n.interfere()
	req := n.vary(n.chooseRequest(name, edited))
	r := n.fix(req)
	if r.code != 0 && !req.allowLoss && !req.boot && strings.Contains(r.output, "--allow-loss") && !n.oneIn(3) {
		req.allowLoss = true
		r = n.fix(req)
	}
	if r.code != 0 && n.oneIn(2) {
		n.fix(request{consent: flagYes})
	}
	for n.oneIn(3) {
		n.interfere()
		undo := request{undo: true, allowLoss: n.oneIn(4), consent: n.chooseConsent()}
		if n.oneIn(4) {
			undo.names = []string{pick(n, name, cpuFile)}
		}
		n.undo(undo)
	}
}

// playHeldUndo rebuilds a deleted file, and takes that back. A start without the file would harm running pods.
func (n *node) playHeldUndo() {
	n.t.Log("delete", cpuFile)
	n.spoil(cpuFile, file{}, fault{from: n.readFiles()[cpuFile]})
	n.fix(request{consent: flagYes})
	undo := request{undo: true, consent: flagYes}
	if n.sometimes(2) {
		undo.names = []string{cpuFile}
	}
	n.undo(undo)
}

// undo runs an undo, and usually follows its advice to add --allow-loss.
func (n *node) undo(q request) {
	q = n.vary(q)
	if r := n.fix(q); r.holdsStart() && n.varies && !n.sometimes(4) {
		q.allowLoss = true
		n.fix(q)
	}
}

// interfere sometimes lets one more thing happen on the node.
func (n *node) interfere() {
	switch n.random.IntN(20) {
	case 0, 1, 2:
		n.stopKubelet()
		n.startKubelet()
		n.t.Log("the operator restarts the kubelet:", n.unit)
	case 3:
		n.t.Log("the operator stops the kubelet")
		n.stopKubelet()
	case 4, 5:
		n.damage(pick(n, targets...))
	case 6:
		n.saveState(pick(n, targets...))
	case 7:
		n.shrinkMemory()
	}
	n.letTimePass()
}

// request is one form of ckpt fix.
type request struct {
	names                                       []string
	reseal, allowLoss, undo, boot, otherRelease bool
	asDirectory                                 bool // the node is the PATH argument
	consent                                     consent
	override                                    override
	bySecondName                                bool // the names are below secondDir
}

// override are flags that narrow the question, or replace a part of the node.
type override string

const (
	onlyCPU      override = "--only cpu"
	onlyMemory   override = "--only memory"
	sameConfig   override = "--config /same.yaml"
	otherConfig  override = "--config /other.yaml"
	otherFlags   override = "--kubelet-flags=--cpu-manager-policy=none"
	otherMachine override = "--machine " + root + "/machine.json"
)

func (o override) isOneManager() bool { return o == onlyCPU || o == onlyMemory }

// disagrees reports whether the flags describe another node than the one that systemd starts.
func (o override) disagrees() bool { return o == otherConfig || o == otherFlags || o == otherMachine }

// vary sometimes adds overriding flags to a request, or reaches its files by the directory's second name.
func (n *node) vary(q request) request {
	if !q.boot && n.sometimes(3) {
		all := []override{onlyCPU, onlyCPU, onlyMemory, sameConfig, otherConfig, otherFlags, otherMachine}
		q.override = all[n.variation.IntN(len(all))]
	}
	q.bySecondName = q.names != nil && n.sometimes(3)
	return q
}

type consent string

const (
	flagYes  consent = "--yes"
	dryRun   consent = "--yes --dry-run"
	typesYes consent = "y"
	typesNo  consent = "n"
	unasked  consent = ""
)

func (q request) isConfirmed() bool { return q.consent == flagYes || q.consent == typesYes || q.boot }

func (n *node) chooseConsent() consent {
	if n.oneIn(10) {
		return pick(n, dryRun, typesNo, unasked)
	}
	return pick(n, flagYes, flagYes, flagYes, typesYes)
}

func (n *node) chooseRequest(name string, edited bool) request {
	if n.oneIn(30) || (!n.podsRun && n.oneIn(3)) {
		return request{boot: true}
	}
	q := request{allowLoss: n.oneIn(5), consent: n.chooseConsent()}
	q.reseal = (edited && n.oneIn(2)) || n.oneIn(30)
	q.otherRelease = !q.reseal && n.release == "1.37" && n.oneIn(15)
	if !q.reseal && n.oneIn(2) {
		q.asDirectory = n.oneIn(4)
		return q
	}
	q.names = []string{name}
	if n.oneIn(4) {
		q.names = slices.Compact([]string{pick(n, targets...), name})
	}
	return q
}

func (q request) args() []string {
	line := "fix --root " + root
	if q.asDirectory {
		line = "fix " + root
	}
	addIf := func(wanted bool, flag string) {
		if wanted {
			line += " " + flag
		}
	}
	addIf(q.reseal, "--reseal")
	addIf(q.allowLoss, "--allow-loss")
	addIf(q.undo, "--undo")
	addIf(q.boot, "--boot")
	addIf(q.otherRelease, "--kubelet 1.36")
	addIf(q.consent == flagYes || q.consent == dryRun, string(q.consent))
	addIf(q.override != "", string(q.override))
	dir := stateDir
	if q.bySecondName {
		dir = secondDir
	}
	for _, name := range q.names {
		line += " " + dir + name
	}
	return strings.Fields(line)
}

// run is what the test has seen of one run of ckpt fix.
type run struct {
	request
	kill    killPoint
	resumes *run // the killed run that this one repeats
	// acceptsHeldStart is set for the undo with --allow-loss that an earlier undo has advised.
	acceptsHeldStart bool

	code          int
	output        string
	plan          string // the output up to the first stop, write or start
	unitBefore    unitState
	before, after files
	changed       []string // state files
	// These are nil if there was no such moment.
	atStop, atStart, atKill files
}

func (r *run) killed() bool  { return r.atKill != nil }
func (r *run) stopped() bool { return r.atStop != nil }
func (r *run) started() bool { return r.atStart != nil }
func (r *run) acted() bool   { return r.stopped() || r.started() || len(r.changed) > 0 }

// holdsStart reports whether the run was an undo that has left the kubelet stopped because of a risk.
func (r *run) holdsStart() bool {
	return r.undo && r.isConfirmed() && strings.Contains(r.plan, "the kubelet stays stopped")
}

// fix runs ckpt fix and checks the laws. It sometimes kills the command, and then runs it again.
func (n *node) fix(q request) *run {
	r := &run{request: q}
	if n.oneIn(5) {
		r.kill = pick(n, beforeStop, afterStop, duringWrite, beforeStart)
	}
	n.execute(r)
	if r.killed() {
		n.letTimePass()
		r = &run{request: q, resumes: r}
		n.execute(r)
	}
	n.letTimePass()
	return r
}

// Write receives the output of ckpt.
func (n *node) Write(p []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.current
	if r.killed() {
		return len(p), nil
	}
	// What ckpt prints after it has written a file is no longer part of the plan.
	if r.plan == "" && len(changedStateFiles(r.before, n.readFiles())) > 0 {
		r.plan = r.output
	}
	r.output += string(p)
	return len(p), nil
}

func (n *node) execute(r *run) {
	n.current, r.unitBefore, r.before = r, n.unit, n.readFiles()
	r.acceptsHeldStart = n.acceptsHeldStart(r)
	n.t.Logf("$ ckpt %s  # %s", strings.Join(r.args(), " "), n.unit)
	env := command.Env{Stdin: strings.NewReader(string(r.consent) + "\n"), Stdout: n, Stderr: n,
		Interactive: r.consent == typesYes || r.consent == typesNo}
	// Waiting takes no time in the bubble. Its clock is put ahead, so that no file counts as just written.
	later := time.Now().Add(time.Hour)
	n.mu.Unlock()
	synctest.Test(n.t, func(*testing.T) {
		time.Sleep(time.Until(later))
		r.code = command.Run(env, r.args())
	})
	n.mu.Lock()
	if r.plan == "" {
		r.plan = r.output
	}
	if r.killed() {
		n.t.Logf("%skilled %s", r.output, r.kill)
		n.rewindToKill(r)
	} else {
		n.t.Logf("%sexit code %d", r.output, r.code)
	}
	r.after = n.readFiles()
	r.changed = changedStateFiles(r.before, r.after)
	n.checkLaws(r)
	if n.t.Failed() {
		n.t.FailNow()
	}
}

func (n *node) rewindToKill(r *run) {
	if written := changedStateFiles(r.before, r.atKill); r.kill == duringWrite && len(written) > 0 {
		last := pick(n, written...) // ckpt promises no order
		r.atKill[last] = r.before[last]
	}
	for _, name := range differingKeys(n.readFiles(), r.atKill) {
		n.write(name, r.atKill[name])
	}
}
