package command

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// endingCommand matches a command that can end a pod, up to the end of its clause.
var endingCommand = regexp.MustCompile(`(kubectl (delete|drain)|crictl( --\S+ \S+)* (stop|rm)p?) [^;"\n]*`)

// ownedPod is the part of a listed pod that shows whether it comes back.
type ownedPod struct {
	Metadata struct {
		UID, Namespace, Name string
		OwnerReferences      []struct{ APIVersion, Kind, Name string }
	}
	Spec struct{ RestartPolicy string }
}

func (p ownedPod) comesBack() bool {
	owners := p.Metadata.OwnerReferences
	if len(owners) == 0 || p.Spec.RestartPolicy != "Always" || !slices.Contains([]string{"", "v1", "apps/v1"}, owners[0].APIVersion) {
		return false
	}
	return slices.Contains([]string{"ReplicaSet", "StatefulSet", "DaemonSet", "ReplicationController"}, owners[0].Kind)
}

// checkStepInWords checks that a step without a command leaves the decision to the operator, unless all its pods come back.
func checkStepInWords(t *testing.T, a assess.Action, listed []ownedPod) {
	t.Helper()
	isAtStake := func(pod assess.Pod) bool {
		return !pod.Static && !slices.ContainsFunc(listed, func(p ownedPod) bool { return p.Metadata.UID == pod.UID && p.comesBack() })
	}
	if a.IfRejected || (len(a.Pods) > 0 && !slices.ContainsFunc(a.Pods, isAtStake)) {
		return
	}
	if !leavesDecision.MatchString(a.Text) {
		t.Errorf("the step %q ends pods that may not come back, want it to say so", a.Text)
	}
}

var leavesDecision = regexp.MustCompile(`decide whether to .*; .*(may not come back|nothing replaces|loses its work)`)

var runtimeEndpoint = regexp.MustCompile(` --runtime-endpoint \S+`)

func (p ownedPod) isOnlyTargetOf(command string) bool {
	command = runtimeEndpoint.ReplaceAllString(command, "")
	return command == "kubectl delete pod -n "+p.Metadata.Namespace+" "+p.Metadata.Name ||
		command == "crictl --timeout 2m stopp $(sudo crictl pods -q --label io.kubernetes.pod.uid="+p.Metadata.UID+")"
}

// checkEndingCommands checks the rule of docs/safety.md on the text and the JSON of an answer. podsFile is the value of
// --pods, or "". It returns the number of running pods that a command other than a drain ends.
func checkEndingCommands(t *testing.T, args []string, podsFile string) int {
	t.Helper()
	var listed struct{ Items []ownedPod }
	if podsFile != "" {
		decodeJSON(t, readAll(t, openFile(t, podsFile)), &listed)
		args = slices.Concat(args, []string{"--pods", podsFile})
	}
	_, text, _ := runCkpt(args...)
	_, asJSON, errs := runCkpt(slices.Concat(args, []string{"-o", "jsonl"})...)
	if asJSON == "" {
		t.Fatalf("%q has no answer: %s", args, errs)
	}
	var result struct{ Answers []advice }
	decodeJSON(t, []byte(asJSON), &result)
	var typed []string
	for _, answer := range result.Answers {
		for _, a := range answer.Actions {
			if a.Kind == assess.Drain || a.Kind == assess.RestartPods {
				typed = append(typed, endingCommand.FindString(a.Text))
			}
			if a.Kind == assess.RestartPods {
				checkStepInWords(t, a, listed.Items)
			}
		}
	}
	endedByOwner := map[string]string{}
	for _, command := range endingCommand.FindAllString(text+asJSON, -1) {
		if !slices.Contains(typed, command) || strings.Contains(command, "--force") {
			t.Errorf("%q advises %q, want a typed action without --force", args, command)
		}
		if strings.HasPrefix(command, "kubectl drain") || strings.Contains(command, "status.phase=Failed") {
			continue
		}
		i := slices.IndexFunc(listed.Items, func(p ownedPod) bool { return p.isOnlyTargetOf(command) })
		if i < 0 || !listed.Items[i].comesBack() {
			t.Errorf("%q advises %q, want a command only for one pod that is known to come back", args, command)
			continue
		}
		pod := listed.Items[i].Metadata
		owner := fmt.Sprint(pod.Namespace, pod.OwnerReferences)
		if other, exists := endedByOwner[owner]; exists && other != pod.Name {
			t.Errorf("%q ends the replicas %s and %s, want at most one", args, other, pod.Name)
		}
		endedByOwner[owner] = pod.Name
	}
	return len(endedByOwner)
}

// workloads are the ways in which the pods of a fake node may be managed. POD stands for the name of each pod.
var workloads = map[string]struct{ owners, restartPolicy string }{
	"servers":  {`{"kind":"StatefulSet","name":"POD","controller":true}`, "Always"},
	"replicas": {`{"kind":"StatefulSet","name":"db","controller":true}`, "Always"},
	"jobs":     {`{"kind":"Job","name":"POD","controller":true}`, "Never"},
	"bare":     {"", "Always"},
	"custom":   {`{"apiVersion":"ray.io/v1","kind":"RayCluster","name":"POD","controller":true}`, "Always"},
	"namesake": {`{"apiVersion":"example.com/v1","kind":"StatefulSet","name":"POD","controller":true}`, "Always"},
	"rollout":  {`{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-POD","controller":true}`, "Always"},
}

// writeWorkload writes a list of the usual pods of a fake node, and returns its path.
func writeWorkload(t *testing.T, workload string) string {
	const pod = `{"kind":"Pod","metadata":{"namespace":"prod","name":"POD","uid":%q,"ownerReferences":[%s],
		"labels":{"pod-template-hash":"POD"}},
		"spec":{"nodeName":"node-07","restartPolicy":%q,"containers":[{"name":"app"},{"name":"sidecar"}]}}`
	var items []string
	for uid, name := range newFakeNode(t).Pods {
		item := fmt.Sprintf(pod, uid, workloads[workload].owners, workloads[workload].restartPolicy)
		items = append(items, strings.ReplaceAll(item, "POD", strings.TrimPrefix(name, "prod_")))
	}
	path := filepath.Join(t.TempDir(), workload+".json")
	if err := os.WriteFile(path, []byte(`{"kind":"List","items":[`+strings.Join(items, ",")+`]}`), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestEndingCommandsOnFakeNodes(t *testing.T) {
	podsFiles := []string{""}
	for workload := range workloads {
		podsFiles = append(podsFiles, writeWorkload(t, workload))
	}
	for _, s := range effort.Few(1, fakenode.Situations) {
		t.Run(s.Title, func(t *testing.T) {
			t.Parallel()
			args := s.CommandLine(s.Tree(t, runCkpt), "verify")
			for _, podsFile := range podsFiles {
				checkEndingCommands(t, args, podsFile)
			}
		})
	}
}

func TestEndingCommandsOnRecordings(t *testing.T) {
	knowRelease138(t)
	for _, pattern := range []string{"../../../testdata/trials/*/", "../../../testdata/incidents/", "testdata/", "testdata/*/"} {
		archives, _ := filepath.Glob(pattern + "*.tar.gz")
		if len(archives) == 0 {
			t.Fatalf("found no archives in %s", pattern)
		}
		for _, archive := range effort.Few(1, archives) {
			t.Run(archive, func(t *testing.T) {
				t.Parallel()
				dir, args := filepath.Dir(archive), []string{"verify", archive}
				if strings.Contains(pattern, "trials") && filepath.Base(archive) == "node.tar.gz" {
					args = append(args, trialOperator(t, dir, false).question...)
				}
				podsFiles, _ := filepath.Glob(dir + "/*pods.json")
				for _, podsFile := range append(podsFiles, "") {
					checkEndingCommands(t, args, podsFile)
				}
			})
		}
	}
}

func TestEndingCommandsAreOnlyForPodsThatComeBack(t *testing.T) {
	for fault, change := range effort.FewOf(1, map[string]func(*fakenode.Node){
		"shared CPUs": fakenode.AssignCPUsTwice,
		"lost claims": func(n *fakenode.Node) { delete(n.Files, "dra_manager_state") },
	}) {
		dir := fakenode.Situation{Make: change}.Tree(t, runCkpt)
		for workload := range workloads {
			ended := checkEndingCommands(t, []string{"verify", "--root", dir}, writeWorkload(t, workload))
			if want := workload == "servers"; (ended > 0) != want {
				t.Errorf("%s, %s: commands end %d pods, want any: %t", fault, workload, ended, want)
			}
		}
	}
}

func TestDeletionSaysWhatItCosts(t *testing.T) {
	dir := fakenode.Situation{Make: fakenode.AssignCPUsTwice}.Tree(t, runCkpt)
	_, out, _ := runCkpt("verify", "--root", dir, "--pods", writeWorkload(t, "servers"))
	if !strings.Contains(out, "disruption budget") || !strings.Contains(out, "emptyDir") {
		t.Errorf("want a note on disruption budgets and emptyDir volumes:\n%s", out)
	}
}

func TestRefusedConversionHasTypedSteps(t *testing.T) {
	_, out, _ := runCkpt("verify", "-o", "jsonl", "--kubelet", "1.35", "../../../examples/format-v2/memory_manager_state")
	var said advice
	decodeJSON(t, []byte(out), &said)
	var got []string
	for _, a := range said.Actions {
		got = append(got, string(a.Kind)+": "+a.Run)
	}
	want := []string{
		"drain: kubectl drain NODE --ignore-daemonsets --delete-emptydir-data",
		"run-fix: sudo ckpt fix --kubelet 1.35", "start-service: ", "uncordon: kubectl uncordon NODE",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the steps are %q, want %q", got, want)
	}
}

func TestDrainDoesNotBeginWithHarmfulStart(t *testing.T) {
	lacksMemoryFile := func(n *fakenode.Node) {
		n.StartContainers()
		delete(n.Files, fakenode.MemoryFile)
	}
	dir := fakenode.Situation{Make: lacksMemoryFile}.Tree(t, runCkpt)
	_, out, _ := runCkpt("verify", "--root", dir, "--set", "cpuManagerPolicy=none")
	if strings.Contains(out, "start the installed kubelet") || !strings.Contains(out, "run ckpt verify without the change") {
		t.Errorf("want a repair before the start:\n%s", out)
	}
}

// A log does not show whether a pod comes back, or whether the kubelet works.
func TestAdviceOnLogsEndsNoRunningPod(t *testing.T) {
	answers := map[string]string{}
	for _, topic := range message.Topics() {
		for _, entry := range topic.Entries {
			answers[entry.ID] = fmt.Sprintf("%s\n%s\n%s", entry.Cause, entry.Next, topic.Next)
		}
	}
	for _, line := range []string{emptyState, denial, noDriver, rejection} {
		_, answers[line] = runWithInput(line, "explain", "-", "--root", t.TempDir())
	}
	for subject, text := range answers {
		for _, command := range endingCommand.FindAllString(text, -1) {
			if !strings.Contains(command, "status.phase=Failed") {
				t.Errorf("%s: the advice has %q", subject, command)
			}
		}
	}
}
