package command

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/manifest"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// TestAdviceEndsWellOnTrials is TestAdviceEndsWell for the real nodes that tools/cluster has collected.
func TestAdviceEndsWellOnTrials(t *testing.T) {
	knowRelease138(t)
	trials, _ := filepath.Glob("../../../testdata/trials/*")
	if len(trials) == 0 {
		t.Fatal("found no trials")
	}
	for _, dir := range effort.Sample(trials) {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			t.Parallel()
			trialOperator(t, dir, true).followAdvice()
		})
	}
	for seed := range effort.Times(len(trials)/4 + 1) {
		dir := trials[seed%len(trials)]
		t.Run(fmt.Sprint(filepath.Base(dir), " seed ", seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(uint64(seed), 6))
			o := trialOperator(t, dir, r.IntN(3) > 0)
			o.question = append(o.question, addRandomChanges(o.Node, r)...)
			o.followAdvice()
		})
	}
}

// TestAdviceEndsWellOnStarts is TestAdviceEndsWell for the machines, settings and files that real kubelets were started with.
func TestAdviceEndsWellOnStarts(t *testing.T) {
	starts := bytes.Split(bytes.TrimSpace(readAll(t, gunzip(t, "../../../testdata/start/extra.jsonl.gz"))), []byte("\n"))
	for seed := range effort.Times(25) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(uint64(seed), 7))
			var start struct {
				Kind            string
				Machine, Config map[string]any
				Content         map[string]string
			}
			decodeJSON(t, oneOf(r, starts), &start)
			n := &fakenode.Node{T: t, Name: "node-07", Release: "1.37", NoSys: true, Files: map[string][]byte{}, Config: start.Config}
			n.Config["apiVersion"], n.Config["kind"] = "kubelet.config.k8s.io/v1beta1", "KubeletConfiguration"
			if text, exists := start.Content["*"]; exists {
				n.Files[start.Kind+"_manager_state"] = []byte(text)
			}
			o := newOperator(n, addRandomChanges(n, r))
			o.machine = start.Machine
			o.attach("--machine", o.machine)
			o.followAdvice()
		})
	}
}

// A collection is what a collected node has besides its files.
type collection struct {
	manifest.Manifest
	// pods is the API server's list.
	pods struct {
		Kind  string            `json:"kind"`
		Items []json.RawMessage `json:"items"`
	}
}

// trialOperator loads the node of a trial, with the trial's question.
func trialOperator(t *testing.T, dir string, withPods bool) *operator {
	n := &fakenode.Node{T: t, NoSys: true, Files: map[string][]byte{}, Pods: map[string]string{}, Others: map[string]string{}}
	o := newOperator(n, nil)
	o.collected = new(collection)
	for archive := tar.NewReader(gunzip(t, dir+"/node.tar.gz")); ; {
		header, err := archive.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		o.addCollectedFile(header.Name, readAll(t, archive))
	}
	for uid := range n.Pods { // ckpt collect has looked for only one
		n.Others["var/lib/kubelet/pods/"+uid+"/"] = ""
	}
	facts := &o.collected.Facts
	facts.Launch.Process = nil // it has not read the files that the test writes
	n.Name, n.Release, o.kubeletRuns = facts.Launch.Hostname, facts.Launch.Version[1:5], facts.Listening

	var trial struct {
		Question struct {
			NextVersion string
			Set         map[string]any
		}
	}
	decodeJSON(t, readAll(t, openFile(t, dir+"/trial.json")), &trial)
	if next := trial.Question.NextVersion; next != "" {
		o.question = []string{"--kubelet", next}
	}
	for _, field := range slices.Sorted(maps.Keys(trial.Question.Set)) {
		o.question = append(o.question, "--set", field+"="+strings.Trim(toJSON(trial.Question.Set[field]), `"`))
	}
	decodeJSON(t, readAll(t, openFile(t, dir+"/pods.json")), &o.collected.pods)
	if withPods {
		o.attach("--pods", &o.collected.pods)
	}
	return o
}

// addCollectedFile puts a member of an archive where the operator looks for it.
func (o *operator) addCollectedFile(member string, blob []byte) {
	_, name, _ := strings.Cut(member, "/")
	stateFile := strings.TrimPrefix(name, "var/lib/kubelet/")
	pod, isLog := strings.CutPrefix(name, "var/log/pods/")
	switch {
	case name == "ckpt-collect.json":
		var err error
		if o.collected.Manifest, err = manifest.Decode(blob); err != nil {
			o.T.Fatal(err)
		}
	case stateFile == "config.yaml":
		o.Config = parseYAML(o.T, string(blob)).(map[string]any)
	case slices.Contains(stateFiles, stateFile):
		o.Files[stateFile] = blob
	case isLog && pod != "":
		at := strings.LastIndex(pod, "_")
		o.Pods[strings.TrimSuffix(pod[at+1:], "/")] = pod[:at]
	case name != "":
		o.Others[name] = string(blob)
	}
}

// write adds ckpt-collect.json to the node in dir, as ckpt collect would with these state files.
func (c *collection) write(dir string, files map[string][]byte, kubeletRuns bool) error {
	m := c.Manifest
	m.Facts.Listening = kubeletRuns
	for _, name := range stateFiles {
		list := &m.Index.Missing
		if _, exists := files[name]; exists {
			list = &m.Index.Whole
		}
		*list = slices.Sorted(slices.Values(append(slices.Clip(*list), "var/lib/kubelet/"+name)))
	}
	blob, err := manifest.Encode(m)
	if err != nil {
		return err
	}
	return os.WriteFile(dir+"/ckpt-collect.json", blob, 0o644)
}

// listedPods returns the UIDs of the API server's pods, without the mirrors of static pods.
func (c *collection) listedPods(t *testing.T) (uids []string) {
	for _, item := range c.pods.Items {
		var pod struct {
			Metadata struct {
				UID         string
				Annotations map[string]string
			}
		}
		decodeJSON(t, item, &pod)
		if pod.Metadata.Annotations["kubernetes.io/config.mirror"] == "" {
			uids = append(uids, pod.Metadata.UID)
		}
	}
	return uids
}

// survivesDrain reports whether the pod is static, or of a DaemonSet.
func (c *collection) survivesDrain(uid string) bool {
	isOfDaemonSet := slices.ContainsFunc(c.pods.Items, func(pod json.RawMessage) bool {
		return bytes.Contains(pod, []byte(uid)) && bytes.Contains(pod, []byte(`"DaemonSet"`))
	})
	return isOfDaemonSet || slices.ContainsFunc(c.Facts.StaticPods.Specs, func(s inventory.Spec) bool { return s.UID == uid })
}

// removePod removes a pod from the cgroups, the manifests and the API server.
func (c *collection) removePod(uid string) {
	seen, isIt := &c.Facts.Pods, func(p running.Pod) bool { return p.UID == uid }
	seen.Pods, seen.Shared = slices.DeleteFunc(seen.Pods, isIt), slices.DeleteFunc(seen.Shared, isIt)
	seen.NoCgroup = slices.DeleteFunc(seen.NoCgroup, func(other string) bool { return other == uid })
	seen.Busy = len(seen.Pods)+len(seen.Shared) > 0
	c.Facts.StaticPods.Specs = slices.DeleteFunc(c.Facts.StaticPods.Specs, func(s inventory.Spec) bool { return s.UID == uid })
	c.pods.Items = slices.DeleteFunc(c.pods.Items, func(pod json.RawMessage) bool { return bytes.Contains(pod, []byte(uid)) })
}

func openFile(t *testing.T, name string) io.Reader {
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func gunzip(t *testing.T, name string) io.Reader {
	z, err := gzip.NewReader(openFile(t, name))
	if err != nil {
		t.Fatal(err)
	}
	return z
}

func readAll(t *testing.T, r io.Reader) []byte {
	blob, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return blob
}

func decodeJSON(t *testing.T, text []byte, into any) {
	if err := json.Unmarshal(text, into); err != nil {
		t.Fatal(err)
	}
}

// In these trials on a real cluster, a pod lost something at the kubelet's next start.
func TestRecordedLossesAreForeseen(t *testing.T) {
	for trial, want := range map[string]struct {
		code int
		text string
	}{
		// The CPU file lacks a container that is four seconds old.
		"7599-049-3": {exitBad, "pinned-3a-6447fb8797-55rbt has exclusive CPUs that cpu_manager_state does not list"},
		// The free GPUs on NUMA node 1 let another pod take the memory there.
		"7599-018-1": {exitBad, "memory-crashes-1a-6944d89467-zt5xp may be rejected"},
		// After a reboot with fewer CPUs, the pods fit only without their overhead.
		"7599-106-1": {exitUndecided, "pods can now use only 5 CPUs"},
		// A new static pod fits only without the overhead of a BestEffort pod.
		"8117-120-1": {exitUndecided, "a new or edited static pod needs room"},
	} {
		says(t, "verify ../../../testdata/trials/"+trial+"/node.tar.gz", want.code, want.text)
	}
}

// On these real nodes, a running pod needs the memory of both NUMA nodes. The kubelet rejected it after ckpt fix had adapted the
// file to the Static policy, and had made an entry for a waiting pod.
func TestEntriesForWaitingPodsDoNotHideARejection(t *testing.T) {
	const trials = "verify ../../../testdata/trials/"
	says(t, trials+"9061-004-1/node.tar.gz", exitBad, "undo the change")
	says(t, trials+`9061-105-1/node.tar.gz --set memoryManagerPolicy=Static --set reservedMemory=[{"limits":{"memory":"1Gi"},"numaNode":0}]`,
		exitBad, "awkward-1a will be rejected", "kubectl drain")
}

// On this real node, both static policies are switched on while a pod runs its init container. The repair makes entries for that
// pod, and leaves those of the running pods to the kubelet.
func TestAnswerBetweenPolicySwitchAndStart(t *testing.T) {
	o := trialOperator(t, "../../../testdata/trials/9061-105-1", true)
	o.followAdvice()
	o.collected.Facts.Pods.At = o.collected.Facts.Pods.At.Add(time.Hour) // ckpt ignores mismatches just after a file has changed

	const noCPUEntry, unpinned = "has no entry in cpu_manager_state", "node-4/static-node-4 is not pinned to NUMA nodes"
	for _, podList := range [][]string{o.question, nil} {
		for _, kubeletRuns := range []bool{false, true} {
			o.inTree(kubeletRuns, func(dir string) {
				_, out, _ := runCkpt(append([]string{"verify", "--root", dir}, podList...)...)
				if strings.Contains(out, noCPUEntry) != kubeletRuns {
					t.Errorf("verify %q says\n%swant %q only if the kubelet runs (%t)", podList, out, noCPUEntry, kubeletRuns)
				}
				if strings.Contains(out, "but is assigned NUMA node") {
					t.Errorf("verify %q says\n%swant no warning about the init container's entry of zero bytes", podList, out)
				}
				if !strings.Contains(out, unpinned) {
					t.Errorf("verify %q says\n%swant %q", podList, out, unpinned)
				}
			})
		}
	}
}

func TestEmptyListOfPodsFitsADrainedNode(t *testing.T) {
	o := trialOperator(t, "../../../testdata/trials/91-001-1", true)
	o.Config["maxPods"], o.Files["dra_manager_state"] = 2, []byte(`{"Data":"{`)
	o.followAdvice()
	if log := o.log.String(); !strings.Contains(log, "kubectl drain") || strings.Contains(log, "--allow-loss") {
		t.Errorf("want a drain, and no --allow-loss:\n%s", log)
	}
}

func TestLostAllocationsNeedADrainOnlyForAPendingResize(t *testing.T) {
	knowRelease138(t)
	for trial, hasPendingResize := range map[string]bool{"5055-119-1": false, "5-009-3": true} {
		for _, damage := range []string{"emptied", "deleted"} {
			t.Run(trial+" "+damage, func(t *testing.T) {
				o := trialOperator(t, "../../../testdata/trials/"+trial, true)
				o.Files[fakenode.AllocatedFile] = []byte{}
				if damage == "deleted" {
					delete(o.Files, fakenode.AllocatedFile)
				}
				o.inTree(true, func(dir string) {
					verify := []string{"verify", "--root", dir}
					code, out, _ := runCkpt(verify...)
					if code != exitBad || !strings.Contains(out, "--pods -") || strings.Contains(out, "kubectl drain") {
						t.Errorf("verify exits with %d, want 1, a request for the list of pods, and no drain:\n%s", code, out)
					}
					_, out, _ = runCkpt(append(verify, o.question...)...)
					if strings.Contains(out, "kubectl drain") != hasPendingResize {
						t.Errorf("verify --pods says\n%swant a drain only if a resize is pending (%t)", out, hasPendingResize)
					}
				})
			})
		}
	}
}

// This real node has lost its CPU file. Once the file is back, the option full-pcpus-only makes the kubelet reject a pod.
func TestRejectionAfterRepairIsNotClaimedForTheUnchangedNode(t *testing.T) {
	const verify = "verify ../../../testdata/wrong-answers/9631-090-1/node.tar.gz"
	says(t, verify, exitBad, "will start, but may move pods to other CPUs.",
		"afterwards, node-2/cores-crashes-1a-774d9885d-7njrc will be rejected",
		"remove full-pcpus-only, and remove cpuManagerPolicyOptions too", "; then on the node: sudo ckpt fix")
}

// After a reboot with fewer CPUs, the real kubelet rejected exactly these pods. Another order would also reject init-0.
func TestAgeOfPodsDecidesWhichAreRejected(t *testing.T) {
	const trial = "../../../testdata/trials/9631-078-1"
	says(t, "verify "+trial+"/node.tar.gz --pods "+trial+"/pods.json", exitBad,
		"may reject node-4/init-2-6d5884d65f-5nlzk, node-4/plain-1-l45kx and node-4/plain-1a-mlrz6.")
}

// On this real node, a pending resize does not fit. The rebuilt allocation prevents the rejection, so no drain is needed.
func TestRebuiltAllocationsPreventARejection(t *testing.T) {
	for _, damage := range []string{"outdated", "emptied", "deleted"} {
		t.Run(damage, func(t *testing.T) {
			o := trialOperator(t, "../../../testdata/trials/4409-028-1", true)
			switch damage {
			case "emptied":
				o.Files[fakenode.AllocatedFile] = []byte{}
			case "deleted":
				delete(o.Files, fakenode.AllocatedFile)
			}
			o.inTree(true, func(dir string) {
				flags := " --root " + dir + " " + strings.Join(o.question, " ")
				says(t, "verify"+flags, exitBad, "ckpt fix")
				says(t, "fix --dry-run"+flags, exitBad, "rebuild the entries", "running pods keep their CPUs")
			})
		})
	}
}
