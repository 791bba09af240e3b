package command

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/podresources"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const initWarning = "any restart of the kubelet may reject prod/db, whose init container is still running"

// A rejectedPod is a way in which a restart may reject prod/db.
type rejectedPod int

const (
	lateAndIdle   rejectedPod = iota // a late plugin; no container runs
	lateInInit                       // a late plugin; an init container runs
	lateBesideApp                    // a late plugin; an app container runs
	noWholeCores                     // full-pcpus-only; the container is between two restarts
	neverStarted                     // full-pcpus-only; the container waits for its image
)

// writeWithUnit writes a node with that pod to the directory host, and its pods to pods.json. The node has a unit, whose
// kubelet either works or has failed.
func (kind rejectedPod) writeWithUnit(t *testing.T, kubeletWorks bool) {
	n := newPodNode(t, podNeeds{extended: oneGPU})
	db := n.podObject(dbUID, n.db)
	switch kind {
	case lateInInit, lateBesideApp:
		n = withUnstartedTrainer(t)
		db = n.podObject(dbUID, podNeeds{})
		spec, trainer := db["spec"].(map[string]any), map[string]any{"name": "trainer", "resources": podNeeds{extended: oneGPU}.resources()}
		if kind == lateInInit {
			db = n.podObject(dbUID, podNeeds{role: "init"})
			db["spec"].(map[string]any)["containers"] = []any{trainer}
		} else {
			spec["containers"] = append(spec["containers"].([]any), trainer)
		}
	case noWholeCores, neverStarted:
		n = newPodNode(t, podNeeds{pinned: true})
		n.SMT, n.Config["reservedSystemCPUs"] = true, "0-1,4-14"
		n.Config["cpuManagerPolicyOptions"] = map[string]string{"full-pcpus-only": "true"}
		db = n.podObject(dbUID, n.db)
	}
	if kind == neverStarted {
		for name, text := range n.Others {
			if strings.Contains(name, dbUID+"/containers") || (strings.HasPrefix(name, "run/") && strings.Contains(text, dbUID)) {
				delete(n.Others, name)
			}
		}
		db = n.podObject(dbUID, podNeeds{pinned: true, phase: "Pending"})
	}
	t.Chdir(socketDir(t))
	n.Write("host")
	setContent(t, "pods.json", toJSON(map[string]any{"kind": "List", "items": []any{db, n.podObject(webUID, podNeeds{})}}))
	if kind != lateInInit && kind != lateBesideApp {
		setRunning(t, "host", dbUID, false)
	}
	fakeUnit(t, "failed failed")
	if kubeletWorks {
		fakeUnit(t, "active running")
		listenAsKubelet(t, dir)
		putScript(t, "on-stop", "rm "+dir+"*/kubelet.sock")
	}
	settleTime := repair.ActiveSettleTime
	repair.ActiveSettleTime = 0
	t.Cleanup(func() { repair.ActiveSettleTime = settleTime })
}

// damageCPUFile damages the CPU file below host in a way that ckpt fix can undo.
func damageCPUFile(t *testing.T) {
	setContent(t, dir+fakenode.CPUFile, contentOf(t, dir+fakenode.CPUFile)+"}")
}

func TestWhichRejectionsNeedConsent(t *testing.T) {
	for _, c := range effort.Few(4, []struct {
		title        string
		pod          rejectedPod
		kubeletWorks bool
		verify       int
		says         string
		needsConsent bool
	}{
		{"an init container runs", lateInInit, true, exitGood, initWarning, true},
		{"an init container runs, kubelet down", lateInInit, false, exitGood, initWarning, false},
		{"no container runs", lateAndIdle, true, exitGood, routineWarning, false},
		{"no container runs, kubelet down", lateAndIdle, false, exitGood, routineWarning, false},
		{"an app container runs", lateBesideApp, true, exitBad, "may stop prod/db", true},
		{"an app container runs, kubelet down", lateBesideApp, false, exitBad, "may stop prod/db", true},
		{"another reason", noWholeCores, true, exitBad, "prod/db will be rejected with SMTAlignmentError", true},
		{"another reason, kubelet down", noWholeCores, false, exitBad, "prod/db will be rejected with SMTAlignmentError", true},
		{"another reason before the first start", neverStarted, true, exitBad, "prod/db will be rejected with SMTAlignmentError", true},
		{"another reason before the first start, kubelet down", neverStarted, false, exitBad, "prod/db will be rejected", true},
	}) {
		t.Run(c.title, func(t *testing.T) {
			const node = " --root host --pods pods.json"
			c.pod.writeWithUnit(t, c.kubeletWorks)
			says(t, "verify"+node, c.verify, c.says)
			damageCPUFile(t)
			fix := "fix --yes" + node
			if c.needsConsent {
				says(t, fix, exitBad, "prod/db")
				wantVerbs(t, "")
				fix += " --allow-loss"
			}
			if _, said := runWithInput("", strings.Fields(fix)...); !strings.Contains(said, "prod/db") {
				t.Errorf("%s does not name the pod:\n%s", fix, said)
			}
			wantVerbs(t, map[bool]string{true: "stop start", false: "start"}[c.kubeletWorks])
		})
	}
}

func TestEveryStopWaitsForAnInitContainer(t *testing.T) {
	const node, wait = " --root host --pods pods.json", "wait until the app containers"
	lateInInit.writeWithUnit(t, true /* kubeletWorks */)
	damageCPUFile(t)
	says(t, "verify"+node, exitBad, initWarning, "before you run ckpt fix, "+wait)
	says(t, "verify"+node+" "+namedCPUFile, exitBad, initWarning)
	says(t, "verify -o tsv"+node, exitBad, initWarning)
	for _, scope := range []string{"--dry-run", namedCPUFile, "--only cpu"} {
		says(t, "fix --yes"+node+" "+scope, exitBad, initWarning, wait, "add --allow-loss")
	}
	wantVerbs(t, "")
	says(t, "fix --yes --allow-loss"+node, exitGood, initWarning)
	wantVerbs(t, "stop start")
	says(t, "fix --undo --yes"+node, exitBad, initWarning, wait)
	wantVerbs(t, "")
}

func TestInitContainerThatStartsDuringTheQuestionNeedsConsent(t *testing.T) {
	lateInInit.writeWithUnit(t, true /* kubeletWorks */)
	damageCPUFile(t)
	setRunning(t, "host", dbUID, false)
	var out strings.Builder
	start := answerer(func() { setRunning(t, "host", dbUID, true) })
	Run(Env{Stdin: start, Stdout: &out, Stderr: &out, Interactive: true}, strings.Fields("fix --root host --pods pods.json"))
	if !strings.Contains(out.String(), "Continue?") || !strings.Contains(out.String(), initWarning) {
		t.Errorf("want a question, and then a refusal:\n%s", &out)
	}
	wantVerbs(t, "")
}

func TestManyNodesListOnlyRunningInitContainers(t *testing.T) {
	archives := t.TempDir()
	for name, pod := range map[string]rejectedPod{"idle": lateAndIdle, "init": lateInInit, "damaged": lateInInit} {
		t.Run(name, func(t *testing.T) {
			pod.writeWithUnit(t, true /* kubeletWorks */)
			if name == "damaged" {
				damageCPUFile(t)
			}
			says(t, "collect --root host --pods pods.json "+archives+"/"+name+".tar.gz", exitGood)
		})
	}
	t.Chdir(archives)
	says(t, "verify idle.tar.gz init.tar.gz", exitGood, "Both kubelets will start", "1 node has warnings", "(init.tar.gz):\n  problem  "+initWarning)
	says(t, "verify idle.tar.gz damaged.tar.gz", exitBad, "impact   "+initWarning)
	says(t, "verify idle.tar.gz init.tar.gz --strict", exitBad, "Both kubelets will start", "2 nodes have warnings")
	says(t, "verify idle.tar.gz init.tar.gz damaged.tar.gz", exitBad, "1 node has warnings. 1 node passed the check.")
	says(t, "verify -o tsv idle.tar.gz init.tar.gz", exitGood, "\tgood\t\t1.36\t\t\n", "\tgood\t\t1.36\t"+initWarning)
}

func TestTSVHasGonePluginAndRunningInitContainer(t *testing.T) {
	lateInInit.writeWithUnit(t, true /* kubeletWorks */)
	editDevices(t, dir+fakenode.DeviceFile, func(devices *kubelet.DeviceState) {
		for _, resource := range []string{"example.com/nic", "example.com/fpga", "example.com/tpu"} {
			entry := devices.PodDeviceEntries[0]
			entry.ResourceName = resource
			devices.PodDeviceEntries = append(devices.PodDeviceEntries, entry)
		}
	})
	says(t, "verify -o tsv --root host --pods pods.json", exitGood, "the device plugin for example.com/nic registers",
		" (+2 more); "+initWarning, pluginGoneHint+"; then before you restart the kubelet, wait until")
}

// Real kubelets rejected these pods, although no app container was running.
func TestRecordedRejectionsOfPodsThatDoNotRun(t *testing.T) {
	says(t, "verify testdata/container-died.tar.gz", exitBad, "/db will be rejected", "fix    on the node: sudo ckpt fix\n")
	says(t, "verify testdata/pod-scope-init.tar.gz", exitBad, "/index-bwwk5 will be rejected",
		"fix    before the kubelet is restarted, wait until the app containers of ")
}

func TestLatePluginHidesNoOtherRejection(t *testing.T) {
	lateAndIdle.writeWithUnit(t, true /* kubeletWorks */)
	says(t, "verify --root host --pods pods.json --set maxPods=2", exitGood, routineWarning)
	says(t, "verify --root host --pods pods.json --set maxPods=1", exitBad, "prod/db and prod/web may be rejected with OutOfpods")
}

// The kubelet answers 10 calls at once, and then 100 a second.
func TestManyInitContainersStayWithinTheRateLimit(t *testing.T) {
	n := withUnstartedTrainer(t)
	devices := kubelet.Judge(n.Files[fakenode.DeviceFile], kubelet.Options{}).Content.(*kubelet.DeviceState)
	for i := range 24 {
		uid, entry := fmt.Sprintf("f0000000-0000-4000-8000-%012d", i), devices.PodDeviceEntries[0]
		n.Pods[uid], entry.PodUID, entry.DeviceIDs = fmt.Sprint("prod_job-", i), uid, kubelet.DevicesPerNUMA{0: {fmt.Sprint("shared-", i)}}
		devices.PodDeviceEntries = append(devices.PodDeviceEntries, entry)
		devices.RegisteredDevices[gpuResource] = append(devices.RegisteredDevices[gpuResource], fmt.Sprint("shared-", i))
		n.EditAllocated(func(pods map[string]kubelet.PodResources) { pods[uid] = pods[dbUID] })
		n.addCgroups(uid, podNeeds{})
	}
	n.Encode(fakenode.DeviceFile, devices)
	root := n.write(false)[1]

	var mu sync.Mutex
	tokens, filled := 10.0, time.Now()
	server := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		tokens, filled = min(10, tokens+100*time.Since(filled).Seconds()), time.Now()
		if tokens < 1 {
			w.Header().Set("Grpc-Status", "8") // ResourceExhausted
			return
		}
		tokens--
		if !strings.HasSuffix(r.URL.Path, "/Get") {
			w.Header().Set("Grpc-Status", "12") // Unimplemented
			return
		}
		request, _ := io.ReadAll(r.Body)
		const header = 5 // of a gRPC message; the pod's name follows in field 1, as in the response
		name := request[header : header+2+int(request[header+1])]
		pod := protoField(1, append(name, protoField(3, protoField(1, []byte("trainer")))...))
		w.Header().Set("Grpc-Status", "0")
		w.Write(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(pod))), pod...))
	})}
	server.Protocols.SetUnencryptedHTTP2(true)
	go server.Serve(listenAt(t, root+"/var/lib/kubelet/"+podresources.Socket))
	defer server.Close()
	wantVerify(t, root, exitGood, "whose init containers are still running")
}

// Before 1.33, no file shows what the pods request.
func TestCrashedPluginDoesNotHideALostFileOnAnOldNode(t *testing.T) {
	n := newPodNode(t, podNeeds{extended: oneGPU})
	n.Release, n.kubeletRuns = "1.32", true
	for _, file := range []string{fakenode.DeviceFile, fakenode.AllocatedFile, fakenode.ActuatedFile, claimFile} {
		delete(n.Files, file)
	}
	delete(n.Others, gpuSocket)
	n.Others["var/lib/kubelet/device-plugins/"] = ""
	root := n.write(false)[1]
	wantVerify(t, root, exitGood, "will start")
	listenAt(t, root+"/"+gpuSocket).Close()
	wantVerify(t, root, exitUndecided, "devices in use may be given to other pods")
}

func TestFixWaitsForAnInitContainerThatHasJustStarted(t *testing.T) {
	lateInInit.writeWithUnit(t, true /* kubeletWorks */)
	serveContainers(t, "host", "trainer")
	damageCPUFile(t)
	setModTime(t, dir+"pods/"+dbUID, time.Now().Add(time.Hour)) // it stays new however long the test takes
	records, _ := filepath.Glob("host/run/containers/storage/overlay-containers/*/userdata/config.json")
	for _, record := range records {
		if strings.Contains(contentOf(t, record), dbUID) {
			setModTime(t, record, time.Now().Add(time.Hour))
		}
	}
	var out strings.Builder
	var initContainer sync.WaitGroup
	initContainer.Go(func() {
		time.Sleep(400 * time.Millisecond)
		setRunning(t, "host", dbUID, false)
	})
	code := Run(Env{Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, settleTime: time.Minute}, strings.Fields("fix --yes --root host"))
	initContainer.Wait()
	if code != exitGood {
		t.Errorf("fix exits with %d, want a repair once the init container has ended:\n%s", code, &out)
	}
}
