package command

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestFitsAlwaysSaysWhatToDo(t *testing.T) {
	for _, s := range effort.Few(4, fakenode.Situations) {
		t.Run(s.Title, func(t *testing.T) {
			t.Parallel()
			code, out, errs := runCkpt(s.CommandLine(s.Tree(t, runCkpt), "explain", "--fits", "cpu=2,memory=1Gi")...)
			needsStep := code == exitBad || code == exitUndecided
			if needsStep && !strings.Contains(out, "\n  next ") {
				t.Errorf("exit code %d, and no next step:\n%s", code, out+errs)
			}
		})
	}
}

// runningNode writes a healthy node with running containers, after applying change to it, and returns its directory.
func runningNode(t *testing.T, change func(*fakenode.Node)) string {
	n, dir := newFakeNode(t), t.TempDir()
	n.StartContainers()
	change(n)
	n.Write(dir)
	return dir
}

func TestFitsAdvisesMovingPodsOnlyIfThatHelps(t *testing.T) {
	const (
		move          = "move other pods away, change the pod's requests, or choose another node"
		changeRequest = "change the pod's requests, or choose another node"
		single        = " --set topologyManagerPolicy=single-numa-node"
		gpus          = "cpu=1,memory=1Gi," + gpuResource
	)
	healthy := runningNode(t, func(*fakenode.Node) {})
	smt := runningNode(t, func(n *fakenode.Node) {
		n.SMT, n.Config["cpuManagerPolicyOptions"] = true, map[string]string{"full-pcpus-only": "true"}
	})
	withGPUs, pluginStopped, kubeletStopped := gpuNode(t), gpuNode(t), gpuNode(t)
	serveGPUs(t, withGPUs, 8)
	serveGPUs(t, pluginStopped, 0)
	for _, c := range effort.Few(2, []struct{ title, dir, question, next string }{
		{"all CPUs that are not reserved", healthy, "cpu=14,memory=1Gi", move},
		{"one CPU more", healthy, "cpu=15,memory=1Gi", changeRequest},
		{"a whole NUMA node", healthy, "cpu=8,memory=1Gi" + single, move},
		{"more than a NUMA node", healthy, "cpu=9,memory=1Gi" + single, changeRequest},
		{"the memory of two NUMA nodes", healthy, "cpu=2,memory=60Gi", move},
		{"more memory than the machine has", healthy, "cpu=2,memory=200Gi", changeRequest},
		{"shared CPUs that other pods request", healthy, "cpu=13500m,memory=1Gi", move},
		{"more shared CPUs than are allocatable", healthy, "cpu=14500m,memory=1Gi", changeRequest},
		{"whole cores that are in use", smt, "cpu=8,memory=1Gi", move},
		{"half a core", smt, "cpu=1,memory=1Gi", changeRequest},
		{"too many pods", healthy, "cpu=1,memory=1Gi --set maxPods=3", "move other pods away, raise the kubelet's maxPods"},
		{"devices that are in use", withGPUs, gpus + "=8", move},
		{"more devices than the node has", withGPUs, gpus + "=9", changeRequest},
		{"no healthy device", pluginStopped, gpus + "=1", "check the device plugin for " + gpuResource},
		{"devices on unknown NUMA nodes", kubeletStopped, gpus + "=6" + single, changeRequest},
	}) {
		code, out, errs := runCkpt(slices.Concat([]string{"explain", "--root", c.dir, "--fits"}, strings.Fields(c.question))...)
		if code != exitBad || !strings.Contains(out, "\n  next   "+c.next) {
			t.Errorf("%s: exit code %d, want a rejection with the step %q:\n%s", c.title, code, c.next, out+errs)
		}
	}
}

func TestFitsUnknown(t *testing.T) {
	const small = "cpu=2,memory=1Gi"
	healthy := runningNode(t, func(*fakenode.Node) {})
	damaged := runningNode(t, func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil })
	withoutSys := runningNode(t, func(n *fakenode.Node) { n.NoSys = true })
	withoutRequests := runningNode(t, func(n *fakenode.Node) { delete(n.Files, fakenode.AllocatedFile); n.Others = nil })
	withGPUs := gpuNode(t)
	serveGPUs(t, withGPUs, 8)
	manifest := filepath.Join(t.TempDir(), "manifest.yaml")
	err := os.WriteFile(manifest, []byte(`{spec: {containers: [{name: a, resources: {limits: {cpu: 1, memory: 1Gi}}}]}}`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for _, c := range []struct{ title, dir, question string }{
		{"The kubelet does not start", damaged, small + " --root DIR"},
		{"The same in an archive", collected(t, damaged), small + " DIR"},
		{"A copy without /sys", withoutSys, small + " --kubelet 1.37 DIR"},
		{"The same with a manifest", withoutSys, "manifest.yaml DIR"},
		{"A setting that is not simulated", healthy, small + " --set evictionHard.nodefs.available=50% --root DIR"},
		{"No pod's requests are known", withoutRequests, small + " --root DIR"},
		{"An archive of a node whose kubelet was stopped", collected(t, gpuNode(t)), small + "," + gpuResource + "=1 DIR"},
		{"The releases disagree", withGPUs, small + "," + gpuResource + "=1 --kubelet 1.35,1.37 --root DIR"},
	} {
		args := []string{"explain", "--fits"}
		for word := range strings.FieldsSeq(c.question) {
			args = append(args, strings.NewReplacer("DIR", c.dir, "manifest.yaml", manifest).Replace(word))
		}
		code, out, errs := runCkpt(args...)
		if code != exitUndecided {
			t.Errorf("%s: exit code %d, want an unknown answer:\n%s", c.title, code, out+errs)
		}
		fmt.Fprintf(&got, "# %s\n$ ckpt explain --fits %s\n%s\n", c.title, c.question, strings.ReplaceAll(out+errs, c.dir, "DIR"))
	}
	golden(t, "testdata/fits-unknown.txt", got.String())
}

func TestFitsAsksForSpecsThatSettleTheAnswer(t *testing.T) {
	const trial = "../../../testdata/trials/91-003-1/" // kubelet 1.32 records no requests
	question := []string{"explain", "--fits", "cpu=100m,memory=200Mi", trial + "node.tar.gz"}
	command := "| ckpt " + strings.Join(question, " ") + " --pods -\n"
	if code, out, errs := runCkpt(question...); code != exitUndecided || !strings.Contains(out, command) {
		t.Errorf("exit code %d, want an unknown answer that asks for a list of pods:\n%s", code, out+errs)
	}
	if code, out, errs := runCkpt(append(question, "--pods", trial+"pods.json")...); code != 0 {
		t.Errorf("with the list, exit code %d, want the pod to be admitted:\n%s", code, out+errs)
	}

	manifest := `{spec: {containers: [{name: a, resources: {requests: {memory: 200Mi}}}]}}`
	if _, out := runWithInput(manifest, "explain", "--fits", "-", trial+"node.tar.gz"); !strings.Contains(out, "--pods pods.json") {
		t.Errorf("standard input is in use, so want the advice to save the list in a file:\n%s", out)
	}
}

func TestFitsNamesTheContainerInTheWay(t *testing.T) {
	const (
		small = `{"name":"proxy","image":"i","resources":{"limits":{"cpu":"1","memory":"1Gi"}}}`
		large = `{"name":"model","image":"i","resources":{"limits":{"cpu":"10","memory":"80Gi"}}}`
		pod   = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"new"},"spec":{"containers":[%s,%s]}}`
	)
	dir := runningNode(t, func(n *fakenode.Node) { n.Config["topologyManagerPolicy"] = "best-effort" })
	_, out := runWithInput(fmt.Sprintf(pod, small, large), "explain", "--root", dir, "--fits", "-")
	if !strings.Contains(out, "container proxy of the same pod uses NUMA") || !strings.Contains(out, "largest container comes first") {
		t.Errorf("want the small container as the cause, and another order as a way out:\n%s", out)
	}
	_, out = runWithInput(fmt.Sprintf(pod, large, small), "explain", "--root", dir, "--fits", "-")
	if strings.Contains(out, "same pod") || !strings.Contains(out, "would fit if the node had no other pods") {
		t.Errorf("want only other pods to be in the way of the large container:\n%s", out)
	}
}

// manifestWithSpec writes the manifest of a pod whose spec has these JSON members, and returns its path.
func manifestWithSpec(t *testing.T, members string) string {
	file := t.TempDir() + "/pod.json"
	setContent(t, file, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"new"},"spec":{`+members+`}}`)
	return file
}

func TestFitsSaysWhyWholeCPUsAreShared(t *testing.T) {
	const whole, reason = `{"name":"app","resources":{"limits":{"cpu":"2","memory":"1Gi"}}}`, "not Guaranteed, because "
	root := runningNode(t, func(*fakenode.Node) {})
	for _, c := range []struct{ spec, flags, want string }{
		{`"initContainers":[{"name":"setup"}],"containers":[` + whole + `]`, "", "container setup has no cpu limit"},
		{`"containers":[{"name":"app","resources":{"requests":{"cpu":"1"},"limits":{"cpu":"2","memory":"1Gi"}}}]`, "",
			"container app has a cpu request of 1 and a limit of 2"},
		{`"containers":[` + whole + `]`, "", ""},
		{`"containers":[{"name":"app","resources":{"requests":{"cpu":"100m"}}}]`, "", ""},
		{`"initContainers":[{"name":"setup"}],"containers":[` + whole + `]`, " --set cpuManagerPolicy=none", ""},
	} {
		manifest := manifestWithSpec(t, c.spec)
		code, out, errs := runCkpt(strings.Fields("explain --root " + root + " --fits " + manifest + c.flags)...)
		if code != exitGood || strings.Contains(out, reason+c.want) != (c.want != "") {
			t.Errorf("%s%s: exit code %d, want 0 and the reason %q:\n%s", c.spec, c.flags, code, c.want, out+errs)
		}
	}
}

func TestFitsNotesThatHugePagesMayBeTooNew(t *testing.T) {
	const (
		note      = "the kubelet counts such hugepages only after it restarts"
		small     = "cpu=1,memory=1Gi"
		hugepages = `"resources":{"limits":{"cpu":"1","memory":"1Gi","hugepages-2Mi":"2Mi"}}`
	)
	n := newFakeNode(t)
	n.StartContainers()
	running, stopped := socketDir(t), t.TempDir()
	n.Write(running)
	n.Write(stopped)
	listenAsKubelet(t, running+"/var/lib/kubelet")
	for _, c := range []struct {
		title, root, pod string
		wantCode         int
		wantNote         bool
	}{
		{"small pages", running, small + ",hugepages-2Mi=1Gi", exitGood, true},
		{"large pages", running, small + ",hugepages-1Gi=1Gi", exitGood, true},
		{"an init container", running,
			manifestWithSpec(t, `"initContainers":[{"name":"a",`+hugepages+`}],"containers":[{"name":"b"}]`), exitGood, true},
		{"pod-level resources", running, manifestWithSpec(t, hugepages+`,"containers":[{"name":"a"}]`), exitGood, true},
		{"only memory", running, small, exitGood, false},
		{"zero hugepages", running, small + ",hugepages-2Mi=0", exitGood, false},
		{"a rejected pod", running, small + ",hugepages-2Mi=100Gi", exitBad, false},
		{"a stopped kubelet", stopped, small + ",hugepages-2Mi=1Gi", exitGood, false},
	} {
		for _, format := range []string{"text", "json"} {
			code, out, errs := runCkpt("explain", "--root", c.root, "--fits", c.pod, "-o", format)
			if code != c.wantCode || strings.Contains(out, note) != c.wantNote {
				t.Errorf("%s, as %s: exit code %d, want %d; want the note: %t\n%s", c.title, format, code, c.wantCode, c.wantNote, out+errs)
			}
		}
	}
}

// An API server 1.34 refuses 512 and 3Mi of hugepages-2Mi, and half a GPU. It accepts 0 hugepages, and 1000m of a GPU.
func TestFitsRefusesPartsOfPagesAndDevices(t *testing.T) {
	const notWholePages, notWhole = "is in bytes, and must be a multiple of the page size, 2Mi", "must be a whole number"
	dir := runningNode(t, func(*fakenode.Node) {})
	for _, c := range []struct{ resource, amount, refusal string }{
		{"hugepages-2Mi", "512", notWholePages},
		{"hugepages-2Mi", "3Mi", notWholePages},
		{"hugepages-2MB", "4Mi", "has no valid page size"},
		{"hugepages-0", "4Mi", "has no valid page size"},
		{gpuResource, "0.5", notWhole},
		{gpuResource, "1500m", notWhole},
		{"hugepages-2Mi", "0", ""},
		{"hugepages-2Mi", "1.5Gi", ""},
		{gpuResource, "1000m", ""},
		{"kubernetes.io/batch-cpu", "500m", ""},
	} {
		manifest := manifestWithSpec(t, `"containers":[{"name":"c","resources":{"limits":{"cpu":"1","`+c.resource+`":"`+c.amount+`"}}}]`)
		for _, pod := range []string{"cpu=1,memory=1Gi," + c.resource + "=" + c.amount, manifest} {
			code, out, errs := runCkpt("explain", dir, "--fits", pod)
			isRefused, wantsRefusal := code == exitUsage, c.refusal != ""
			namesCause := strings.Contains(errs, c.resource) && strings.Contains(errs, c.refusal)
			if isRefused != wantsRefusal || (isRefused && !namesCause) {
				t.Errorf("%s=%s in %s: exit code %d, want the refusal %q:\n%s%s", c.resource, c.amount, pod, code, c.refusal, out, errs)
			}
		}
	}
}
