package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// daemonSetPod is the name of a pod that a drain leaves running.
const daemonSetPod = "agent-x7k2p"

var stateFiles = []string{fakenode.CPUFile, fakenode.MemoryFile, fakenode.DeviceFile, fakenode.AllocatedFile, fakenode.ActuatedFile, "dra_manager_state"}

// operator follows the actions in ckpt's JSON on a fake node. It shares no code with their simulation.
type operator struct {
	*fakenode.Node
	question    []string
	kubeletRuns bool
	launcher    *launcher      // nil: the node has none
	collected   *collection    // nil: the node is not from ckpt collect
	machine     map[string]any // for --machine
	// attached are the JSON files that the question names, by their paths.
	attached map[string]any
	// announced are the pods that may lose something; "": any.
	announced map[string]bool
	log       strings.Builder
}

func newOperator(n *fakenode.Node, question []string) *operator {
	return &operator{Node: n, question: question, attached: map[string]any{}, announced: map[string]bool{}}
}

// attach adds a flag to the question, whose file always has the current content of document.
func (o *operator) attach(flag string, document any) {
	path := o.T.TempDir() + "/attached.json"
	o.question, o.attached[path] = append(o.question, flag, path), document
}

// advice is the answer for the one release that is asked about.
type advice struct {
	Good, Simulated    bool
	Answer             string
	Causes, Fix, Costs []string
	Actions            []assess.Action
	// warnings are the codes of the findings for which --strict would fail.
	warnings []string
	starts   bool
}

// followAdvice asks and acts until the answer is no longer bad, or needs a person.
func (o *operator) followAdvice() {
	seen, promised := map[string]bool{}, false
	var warned []string
	for range 4 {
		said, isBad := o.verify()
		o.requireCompleteSteps(said)
		state := fmt.Sprint(o.Files, o.Config, o.Others, o.Offline, o.machine, o.Pods, o.wholeQuestion())
		switch {
		case promised && !isBad && !said.Good:
			o.T.Fatalf("simulated advice has ended in an unknown answer:\n%s", &o.log)
		case promised && !isBad:
			o.requireNoNewWarning(said, warned)
			return
		case !isBad:
			return
		case promised:
			o.T.Fatalf("simulated advice has not ended well:\n%s", &o.log)
		case seen[state]:
			o.T.Fatalf("the advice has led back to an earlier node:\n%s", &o.log)
		case slices.ContainsFunc(said.Actions, needsPerson):
			return
		case slices.ContainsFunc(said.Actions, needsPodList) && !slices.Contains(o.question, "--pods"):
			if o.collected == nil { // a made-up node has no API server
				return
			}
			o.attach("--pods", &o.collected.pods)
			o.followAdvice()
			return
		}
		seen[state], promised, warned = true, said.Simulated, said.warnings
		oldCPUPolicy, oldMemoryPolicy := o.policyIn(fakenode.CPUFile), o.policyIn(fakenode.MemoryFile)
		o.takeSteps(said)
		if strings.Contains(fmt.Sprint(said.Costs), "Talos deletes") && o.Others["sys/fs/cgroup/cgroup.controllers"] == "" {
			return // the loss was announced, and a node without cgroups cannot show that it is over
		}
		if !slices.ContainsFunc(withoutAlternatives(said.Actions), isPluginRestart) { // those steps leave the change to the next advice
			o.question = withoutFlag(o.question, "--set") // which the actions have applied
		}
		o.restartKubelet()
		if oldCPUPolicy == "none" && o.policyIn(fakenode.CPUFile) == "static" {
			o.kubeletRuns = false // a real kubelet would pin the running pods, which the fake node cannot do
		}
		if oldMemoryPolicy == "None" && o.policyIn(fakenode.MemoryFile) == "Static" && o.hasOneNUMANode() {
			warned = append(warned, "assignment-missing") // a real kubelet would add entries that the running pods already follow
		}
	}
	o.T.Fatalf("the advice does not come to an end:\n%s", &o.log)
}

func (o *operator) policyIn(file string) string {
	return kubelet.Judge(o.Files[file], kubelet.Options{FileName: file}).Policy
}

func (o *operator) hasOneNUMANode() bool {
	state, _, err := kubelet.ReadMemory(o.Files[fakenode.MemoryFile])
	return err == nil && len(state.MachineState) == 1
}

// requireNoNewWarning fails unless verify --strict exits with 0, or fails only for warnings that were given beforehand.
// said is the present answer without --strict.
func (o *operator) requireNoNewWarning(said advice, warned []string) {
	o.inTree(o.kubeletRuns, func(dir string) {
		code, out, _ := runCkpt(append([]string{"verify", "--root", dir, "--strict"}, o.wholeQuestion()...)...)
		if strings.Contains(out, "is not pinned to NUMA nodes until") { // no step recreates a pod only to pin it
			warned = append(warned, "assignment-missing")
		}
		if strings.Contains(out, "which has no running app container") { // no step can end that risk
			warned = append(warned, "pod-rejected")
		}
		if o.awaitsTalos() { // the warning ends with the deletion
			warned = append(warned, "state-file-deleted")
		}
		isNew := func(warning string) bool { return !slices.Contains(warned, warning) }
		if code != exitGood && (said.warnings == nil || slices.ContainsFunc(said.warnings, isNew)) {
			o.T.Errorf("after the advice, verify --strict exits with %d and says\n%s\nwant no warning but %q:\n%s", code, out, warned, &o.log)
		}
	})
}

func needsPerson(a assess.Action) bool {
	isFlagEdit := a.Kind == assess.CorrectConfig && a.Flag != ""
	return (a.Kind == assess.CorrectConfig && !isFlagEdit) || (a.Kind == assess.Manual && a.Run == "" && !isStop(a) && !isDelivery(a))
}

func needsPodList(a assess.Action) bool { return strings.Contains(a.Run, "--pods -") }

func withoutFlag(args []string, flag string) (rest []string) {
	for pair := range slices.Chunk(args, 2) {
		if pair[0] != flag {
			rest = append(rest, pair...)
		}
	}
	return rest
}

// inTree writes the node and calls use. The directory's name is short, because it holds a socket.
func (o *operator) inTree(kubeletRuns bool, use func(dir string)) {
	dir, err := os.MkdirTemp("", "n")
	if err != nil {
		o.T.Fatal(err)
	}
	defer os.RemoveAll(dir)
	n := *o.Node
	if o.launcher != nil && kubeletRuns {
		n.Others = maps.Clone(n.Others)
		maps.Copy(n.Others, o.launcher.process)
	}
	n.Write(dir)
	for path, document := range o.attached {
		err = errors.Join(err, os.WriteFile(path, []byte(toJSON(document)), 0o644))
	}
	if o.collected != nil {
		err = errors.Join(err, o.collected.write(dir, o.Files, kubeletRuns))
	} else if kubeletRuns {
		_ = os.MkdirAll(dir+"/var/lib/kubelet/device-plugins", 0o755) // if that fails, so does Listen
		l, err := net.Listen("unix", dir+"/var/lib/kubelet/device-plugins/kubelet.sock")
		if err != nil {
			o.T.Fatal(err)
		}
		defer l.Close()
	}
	if err != nil {
		o.T.Fatal(err)
	}
	if o.awaitsTalos() {
		o.showPendingCheck(dir)
	}
	use(dir)
}

func (o *operator) verify() (said advice, isBad bool) {
	o.inTree(o.kubeletRuns, func(dir string) {
		code, out, errs := runCkpt(append([]string{"verify", "--root", dir, "-o", "json"}, o.wholeQuestion()...)...)
		var answer struct {
			Answers  []advice
			Kubelets []struct{ Starts bool }
			Findings []struct{ Code, Severity string }
		}
		if err := json.Unmarshal([]byte(strings.ReplaceAll(strings.ReplaceAll(out, " --root "+dir, ""), dir, "")), &answer); err != nil {
			o.T.Fatalf("verify %q prints %s%s, want JSON", o.question, out, errs)
		}
		said, isBad = answer.Answers[0], code == exitBad && len(answer.Answers) == 1
		said.starts = len(answer.Kubelets) > 0 && answer.Kubelets[0].Starts
		for _, f := range answer.Findings {
			if f.Severity == "warning" {
				said.warnings = append(said.warnings, f.Code)
			}
		}
		fmt.Fprintf(&o.log, "verify %q, kubelet runs: %t\n%s\n  causes %q\n  costs %q\n  fix %q\n",
			o.wholeQuestion(), o.kubeletRuns, said.Answer, said.Causes, said.Costs, said.Fix)
	})
	return said, isBad
}

// take carries out one action of some advice.
func (o *operator) take(a assess.Action, said advice) {
	words := strings.Fields(strings.ReplaceAll(a.Run, "/var/lib/kubelet/", ""))
	switch a.Kind {
	case assess.Drain:
		o.evict(func(uid string) bool { return !o.survivesDrain(uid) })
	case assess.StopPods, assess.RestartPods:
		o.evict(func(uid string) bool { return a.Pods == nil || hasUID(a.Pods, uid) })
	case assess.StartService, assess.RestartService:
		if o.Files != nil && !o.isIntact(fakenode.DeviceFile) {
			o.Files[fakenode.DeviceFile] = o.Recorded("device/1.13/v1-fresh") // a starting kubelet replaces a damaged device file
		}
		for _, pod := range a.Pods {
			o.announced[pod.UID] = true
		}
	case assess.RestartPlugin: // in the worst case, the kubelet has forgotten all entries
		o.Encode(fakenode.DeviceFile, &kubelet.DeviceState{RegisteredDevices: map[string][]string{"example.com/gpu": {"gpu-0"}}})
		if o.collected != nil {
			o.collected.Facts.DeviceFile = justRewritten(o.collected.Manifest)
		}
	case assess.SetConfig, assess.RemoveConfig, assess.CorrectConfig:
		o.edit(a)
		if l := o.launcher; l != nil && l.isTalos {
			l.isEdited = true
		}
	case assess.OnlineCPUs:
		cpus, _ := kubelet.ParseCPUs(words[len(words)-1])
		maps.DeleteFunc(o.Offline, func(cpu int, _ bool) bool { return slices.Contains(cpus, cpu) })
		if offline, ok := o.machine["offline"].([]any); ok {
			o.machine["offline"] = slices.DeleteFunc(offline, func(cpu any) bool { return slices.Contains(cpus, int(cpu.(float64))) })
		}
	case assess.RunFix:
		o.fix(a, said)
	case assess.DeleteFile:
		o.announced[""] = said.Costs != nil
		delete(o.Files, words[2])
	case assess.Manual:
		if isCheckOfDevices(a) { // a fake node has no plugin that could show which pods have to go
			o.evict(func(string) bool { return true })
		}
		if isCheck(a) {
			o.check(a, said)
			return
		}
		if isStop(a) || isReload(a) || isDelivery(a) {
			return
		}
		// The other manual command moves a directory away.
		maps.DeleteFunc(o.Files, func(name string, _ []byte) bool { return strings.HasPrefix(name, words[2]+"/") })
	case assess.RestoreFile:
		if a.Run == "" { // there is no copy
			o.evict(func(string) bool { return true })
		} else {
			o.Files[words[4]] = o.Files[words[3]]
		}
	}
}

func (o *operator) survivesDrain(uid string) bool {
	return strings.HasSuffix(o.Pods[uid], daemonSetPod) || (o.collected != nil && o.collected.survivesDrain(uid))
}

func hasUID(pods []assess.Pod, uid string) bool {
	return slices.ContainsFunc(pods, func(p assess.Pod) bool { return p.UID == uid })
}

// argsOf returns the arguments of ckpt in a printed line.
func (o *operator) argsOf(line string) []string {
	args, err := config.SplitShellWords(line)
	if err != nil {
		o.T.Fatalf("%s: %v", line, err)
	}
	args = args[slices.Index(args, "ckpt")+1:]
	o.requireRealFlags(args)
	if i := slices.Index(args, "-"); i >= 0 { // kubectl lists the pods again
		args[i] = o.question[slices.Index(o.question, "--pods")+1]
	}
	return args
}

// fix runs ckpt fix while the kubelet is stopped. It has to write, and may cost only what was announced.
func (o *operator) fix(a assess.Action, said advice) {
	o.inTree(false, func(dir string) {
		_, out, errs := runCkpt(append(o.argsOf(a.Command), "--root", dir, "--yes", "-o", "json")...)
		var result struct {
			Files []struct {
				Loses []struct{ Pod string }
			}
		}
		_ = json.Unmarshal([]byte(out), &result) // a refusal may print nothing, and shows in the next answer
		fmt.Fprintf(&o.log, "%s: %s\n", a.Command, errs)
		for _, f := range result.Files {
			for _, loser := range f.Loses {
				unnamed := said.Costs == nil || (a.Pods != nil && !hasUID(a.Pods, loser.Pod))
				if said.Simulated && a.AllowLoss && o.Pods[loser.Pod] != "" && unnamed {
					o.T.Errorf("pod %s loses something, want that announced:\n%s", loser.Pod, &o.log)
				}
			}
		}
		for _, name := range append([]string{rewrite.Log}, stateFiles...) {
			if blob, err := os.ReadFile(dir + "/var/lib/kubelet/" + name); err == nil {
				o.Files[name] = blob
			}
		}
	})
	for _, pod := range a.Pods {
		o.announced[pod.UID] = true
	}
	o.announced[""] = o.announced[""] || (said.Costs != nil && a.AllowLoss && a.Pods == nil)
}

// restartKubelet has the pods go whose loss was announced. What ckpt fix has logged is then over.
func (o *operator) restartKubelet() {
	if slices.Contains(slices.Collect(maps.Values(o.announced)), true) {
		o.evict(func(uid string) bool { return o.announced[""] || o.announced[uid] })
	}
	clear(o.announced)
	delete(o.Files, rewrite.Log)
}

// evict has a kubelet stop pods: their cgroups go, and their CPUs are free again.
func (o *operator) evict(leaves func(uid string) bool) {
	if o.Others == nil {
		o.Others = map[string]string{}
	}
	v := kubelet.Judge(o.Files[fakenode.CPUFile], kubelet.Options{FileName: fakenode.CPUFile})
	st, _ := v.Content.(*kubelet.CPUState)
	if v.State != kubelet.StateOK || st == nil {
		st = nil
	}
	uids := slices.AppendSeq([]string{fakenode.CachePod, fakenode.DPDKPod, fakenode.UPFPod}, maps.Keys(o.Pods))
	if o.collected != nil { // o.Pods lacks the pods that have no logs yet
		uids = append(uids, o.collected.listedPods(o.T)...)
	}
	if st != nil {
		uids = slices.AppendSeq(uids, maps.Keys(st.Entries))
	}
	o.rewriteOtherFiles(leaves)
	for _, uid := range slices.DeleteFunc(uids, func(uid string) bool { return !leaves(uid) }) {
		maps.DeleteFunc(o.Others, func(name, text string) bool { return strings.Contains(strings.ReplaceAll(name, "_", "-")+text, uid) })
		delete(o.Pods, uid)
		if o.collected != nil {
			o.collected.removePod(uid)
		}
		if st != nil && st.DefaultCPUSet != "" {
			shared := cpulist.Set(st.DefaultCPUSet)
			st.DefaultCPUSet = shared.Union(holdings.PodCPUs(st, uid)).String()
			delete(st.Entries, uid)
			delete(st.PodEntries, uid)
		}
	}
	if st != nil {
		if blob, err := kubelet.Encode(st, o.Release, map[string]bool{kubelet.GatePodLevelResourceManagers: len(st.PodEntries) > 0}); err == nil {
			o.Files[fakenode.CPUFile] = blob
		}
	}
	o.kubeletRuns = true
	if len(o.Pods) == 0 && o.collected == nil {
		maps.Copy(o.Others, map[string]string{"sys/fs/cgroup/cgroup.controllers": "cpuset cpu memory", "sys/fs/cgroup/cgroup.procs": "",
			"sys/fs/cgroup/kubepods.slice/cgroup.events": "populated 0\n"})
	}
}

// rewriteOtherFiles has a running kubelet drop the allocations of pods that have left. Their memory and
// devices stay in the files.
func (o *operator) rewriteOtherFiles(leaves func(uid string) bool) {
	for _, file := range []string{fakenode.AllocatedFile, fakenode.ActuatedFile} {
		if o.isIntact(file) {
			st := kubelet.Judge(o.Files[file], kubelet.Options{FileName: file}).Content.(*kubelet.AllocatedState)
			maps.DeleteFunc(st.Pods, func(uid string, _ kubelet.PodResources) bool { return leaves(uid) })
			o.Encode(file, st)
		}
	}
}

func (o *operator) isIntact(file string) bool {
	return kubelet.Judge(o.Files[file], kubelet.Options{FileName: file}).State == kubelet.StateOK
}
